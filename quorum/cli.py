"""The command line: runs a command and turns errors into exit codes.

Only the module of the requested command is imported, so that `--help` is fast.
"""

import argparse
import atexit
import contextlib
import difflib
import gc
import importlib
import os
import shlex
import signal
import sys
import threading
from collections.abc import Iterator, Sequence
from types import FrameType, ModuleType
from typing import Any, NoReturn

from quorum.commands.help import HELP_ALL, arrange, subcommands
from quorum.errors import MOST_COMPARED, InputError, NeedsOption, QuorumError, RowError, explanation, unknown
from quorum.terminal import inert, inert_stdout

# name -> (module in quorum.commands, help); `JOBS` groups them in `quorum --help`
COMMANDS = {
    "demo": ("demo", "report on sample data that ships with Quorum, and try the server"),
    "solve": ("solve", "answer a question with many samples and a vote"),
    "report": ("report", "measure how much voting and reranking improve accuracy on your samples"),
    "rerank": ("rerank", "choose the best answer for each problem in your samples"),
    "compare": ("compare", "compare models or runs on the same problems"),
    "plan": ("plan", "find the cheapest number of samples and strategy for an accuracy"),
    "sample": ("sample", "sample solutions of many problems from a model"),
    "score": ("score", "score samples with an evaluator"),
    "grade": ("grade", "grade every sample, or run programs with their unit tests"),
    "import": ("import_", "convert samples from another tool"),
    "export": ("export", "turn samples into training data, or convert them for another tool"),
    "data": ("data", "write problems: generated ones, GSM8K, MATH, or your own file"),
    "serve": ("serve", "answer questions over HTTP, with a web page"),
    "train": ("train", "train a generator or an evaluator"),
    "calibrate": ("calibrate", "turn an evaluator's scores into probabilities"),
    "env": ("env", "show versions, devices and missing packages"),
}
JOBS = {
    "solve": ("demo", "solve", "serve"),
    "measure": ("report", "compare", "plan", "grade"),
    "rerank": ("sample", "score", "rerank"),
    "train": ("train", "calibrate", "data"),
    "files and setup": ("import", "export", "env"),
}
EXAMPLES = """examples:
  quorum demo
  quorum report samples.jsonl -o report
  quorum solve --generator local "What is 17 times 23?"

Run `quorum COMMAND --help` for the common options of a command.
"""


def main(argv: Sequence[str] | None = None) -> int:
    """Run one command.

    Returns:
        0 done, 1 failed, 2 bad usage or bad input, 130 interrupted.

    Raises:
        SystemExit: for help and bad usage, and with 128 + the number of a signal that ends the process. Unfinished
            files are removed first.
    """
    arguments = list(sys.argv[1:] if argv is None else argv)
    if "OMP_NUM_THREADS" not in os.environ:
        os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # NumPy's; its matrices are too small here to share
    with _orderly_end(), inert_stdout(), _fewer_collections(arguments):
        return _run(arguments)


def _run(arguments: list[str]) -> int:
    try:
        code = _dispatch(arguments)
        sys.stdout.flush()
    except BrokenPipeError:  # the reader of our output has closed it, as `| head` does
        _discard_stdout()
        return 0
    except InputError as error:
        if isinstance(error, NeedsOption | RowError) and error.arguments:
            _fail(error, 2)
            print(inert(f"\n   quorum {shlex.join([*arguments, *error.arguments])}"), file=sys.stderr)
            return 2
        if not hasattr(error, "advice"):
            return _fail(error, 2)
        from quorum.commands.files import choose_reading  # slow to import

        chosen = choose_reading(error, arguments)
        return _run(chosen) if chosen else 2
    except QuorumError as error:
        return _fail(error, 1)
    except KeyboardInterrupt as error:
        has_output = any(argument.startswith(("-o", "--output")) for argument in arguments)
        can_resume = has_output and getattr(error, "can_resume", arguments[0] == "train")  # see `ShardedFile`
        aim = "resume" if can_resume else "start again"
        print(inert(f"interrupted. To {aim}, run: quorum {shlex.join(arguments)}"), file=sys.stderr)
        return 130
    except ImportError as error:
        trains_a_model = arguments[:1] == ["train"] and arguments[1:2] != ["reranker"]
        text = explanation(error, needed_extra="train" if trains_a_model else None)
        if text is None:
            raise
        return _fail(text, 1)
    except UnicodeEncodeError as error:
        if error.encoding in ("utf-8", "utf8"):
            raise
        return _fail(_unwritable(error), 1)
    except OSError as error:
        return _fail(_failed_access(error), 1)
    return code


@contextlib.contextmanager
def _fewer_collections(arguments: Sequence[str]) -> Iterator[None]:
    """A report keeps most objects that it makes, so searching them for garbage again and again is wasted time."""
    thresholds = gc.get_threshold()
    if arguments and arguments[0] in ("report", "compare", "plan", "demo"):
        gc.set_threshold(100_000)
        atexit.register(gc.freeze)  # also at the end
    try:
        yield
    finally:
        gc.set_threshold(*thresholds)


@contextlib.contextmanager
def _orderly_end() -> Iterator[None]:
    """Turn signals that end the process into SystemExit, so that unfinished files and workers are cleaned up.

    Ignored signals stay ignored, as under nohup. Python only lets the main thread do this.
    """
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    ours = [number for number in (signal.SIGTERM, signal.SIGHUP) if signal.getsignal(number) == signal.SIG_DFL]
    for number in ours:
        signal.signal(number, _end)
    try:
        yield
    finally:
        for number in ours:
            signal.signal(number, signal.SIG_DFL)


def _end(number: int, frame: FrameType | None) -> None:
    signal.signal(number, signal.SIG_IGN)  # a second one must not stop the cleanup
    raise SystemExit(128 + number)


class _Version(argparse.Action):
    """Prints the version. Looking it up takes as long as printing all other help, so it only happens on request."""

    def __call__(self, parser: argparse.ArgumentParser, *_: object) -> NoReturn:
        from importlib.metadata import version

        print(f"quorum {version('quorum-math')}")
        parser.exit()


class _Parser(argparse.ArgumentParser):
    """Reports wrong usage in one line, with the option that was meant."""

    def error(self, message: str) -> NoReturn:
        end = "" if message.endswith("?") else "."
        self.exit(2, inert(f"{self.prog}: {message}{end} See `{self.prog} --help`.\n"))

    def parse_known_args(self, args: Any = None, namespace: Any = None) -> tuple[argparse.Namespace, list[str]]:  # type: ignore[override]
        found, others = super().parse_known_args(args, namespace)
        if others:
            options = [other.partition("=")[0][:MOST_COMPARED] for other in others if other.startswith("-")]
            near = [
                near[0]
                for option in options
                if (near := difflib.get_close_matches(option, self._option_string_actions, n=1))
            ]
            self.error(f"unrecognized arguments: {shlex.join(others)}" + (f". Did you mean {near[0]}?" if near else ""))
        return found, others


def _dispatch(arguments: list[str]) -> int:
    if arguments and arguments[0] not in COMMANDS and not arguments[0].startswith("-"):
        raise unknown("command", arguments[0], COMMANDS)
    command = arguments[0] if arguments and arguments[0] in COMMANDS else None
    parser = _Parser(
        prog="quorum",
        description="\n\n".join(["Verify and rerank sampled solutions of math problems.", *map(_job_help, JOBS)]),
        usage="quorum COMMAND [options]",
        epilog=EXAMPLES,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("--version", action=_Version, nargs=0, help="print the version and exit")
    subparsers = parser.add_subparsers(dest="command", metavar="COMMAND", prog="quorum", help=argparse.SUPPRESS)
    for name, (_, text) in COMMANDS.items():
        subparser = subparsers.add_parser(
            name,
            description=f"{text[0].upper()}{text[1:]}.",
            formatter_class=argparse.RawDescriptionHelpFormatter,
        )
        if name == command:
            module = add_command_arguments(subparser, name)
            arrange(subparser, name, shows_all=HELP_ALL in arguments)
            if hasattr(module, "EXAMPLES"):
                examples = "\n  ".join(["examples:", *module.EXAMPLES])
                subparser.epilog = f"{subparser.epilog}\n\n{examples}" if subparser.epilog else examples
            subparser.set_defaults(run=module.run)
    args = parser.parse_args(arguments)
    if command is None:
        parser.print_help()
        return 0
    return _run_protected(args)


def add_command_arguments(parser: argparse.ArgumentParser, command: str) -> ModuleType:
    """Add all arguments of a command, and return its module."""
    module = importlib.import_module(f"quorum.commands.{COMMANDS[command][0]}")
    module.add_arguments(parser)
    _add_overwrite(parser)
    return module


def _add_overwrite(parser: argparse.ArgumentParser) -> None:
    """Give `--overwrite` to every command with an output, and note the command's name for the records."""
    parser.set_defaults(full_name=parser.prog.removeprefix("quorum "))
    flags = parser._option_string_actions
    if "--output" in flags and "--overwrite" not in flags:
        parser.add_argument("--overwrite", action="store_true", help="replace files that this command did not write")
    for subparser in subcommands(parser).values():
        _add_overwrite(subparser)


def _run_protected(args: argparse.Namespace) -> int:
    from quorum.runs.outputs import protected

    remedy = "Name another output, or replace it with --overwrite."
    with protected(args.full_name, overwrite=getattr(args, "overwrite", False), remedy=remedy):
        code: int = args.run(args)
    return code


def _job_help(job: str) -> str:
    return "\n  ".join([f"{job}:", *(f"{name:<11}{COMMANDS[name][1]}" for name in JOBS[job])])


def _fail(error: Exception | str, code: int) -> int:
    print(inert(f"quorum: {error}"), file=sys.stderr)
    return code


def _unwritable(error: UnicodeEncodeError) -> str:
    return (
        f"the output encoding {error.encoding} has no {error.object[error.start]!a}. Set PYTHONIOENCODING=utf-8, or "
        "write to a file with -o."
    )


def _failed_access(error: OSError) -> str:
    """A message about the failed access. If it was to standard output, Python must not flush that again at exit."""
    try:
        sys.stdout.flush()
    except OSError:
        _discard_stdout()
    place = "input or output" if error.filename is None else error.filename
    return f"{place}: {error.strerror or error}. Check the disk and the permissions."


def _discard_stdout() -> None:
    os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
