"""The server of a converted model as a child process. Run as a module, this file is the child."""

import asyncio
import os
import threading
import traceback
from pathlib import Path

from quorum.errors import QuorumError
from quorum.models.local.checkpoint import read_template
from quorum.models.local.process import Parent, ServerProcess


class OpenVinoServer(ServerProcess):
    """A folder of `write_openvino` on OpenVINO GenAI. It is warm once `start` returns.

    Args:
        context: tokens of all running samples together.
    """

    def __init__(self, folder: Path, *, name: str, context: int) -> None:
        self._folder, self.chat_template = folder, read_template(folder)
        super().__init__(__name__, name, {"folder": os.path.abspath(folder), "context": context})

    def failure(self, log: str) -> QuorumError:
        said = " ".join(log.split())[-400:].rstrip(".")
        return QuorumError(f"OpenVINO cannot run {self._folder}: {said}. If the folder is damaged, delete it.")


async def _serve(parent: Parent) -> None:
    """An error in a step leaves the pipeline broken. It ends this process, and the parent starts another."""
    from aiohttp import web

    from quorum.models.openvino.model import Model
    from quorum.models.openvino.routes import create_app

    settings = parent.settings
    model = Model(Path(settings["folder"]), context=settings["context"], num_threads=settings["num_threads"])
    async with asyncio.TaskGroup() as group:
        group.create_task(model.batch.run())
        await model.warm_up()
        app = create_app(model, name=settings["name"], key=settings["key"])
        runner = web.AppRunner(app, handler_cancellation=True, access_log=None)  # a closed stream cancels its sample
        await runner.setup()
        await web.TCPSite(runner, "127.0.0.1", settings["port"]).start()
        parent.tell_ready(f"http://127.0.0.1:{runner.addresses[0][1]}")


def _end_with(parent: Parent) -> None:
    parent.wait_for_end()
    os._exit(0)


def _main() -> None:
    parent = Parent()
    threading.Thread(target=_end_with, args=[parent], daemon=True).start()
    try:
        asyncio.run(_serve(parent))
    except BaseException:
        traceback.print_exc()
        os._exit(1)  # an orderly exit would wait for the thread that reads standard input


if __name__ == "__main__":
    _main()
