"""Python in the loop: the model calls an interpreter while it writes. It is a generator, so any method can use it."""

import os
from collections.abc import Iterator, Sequence
from concurrent.futures import Future
from dataclasses import replace
from functools import cache

from quorum.errors import InputError
from quorum.generator.calls.protocols import Fenced, protocol_for
from quorum.generator.calls.transcript import Transcript
from quorum.generator.calls.turns import BAD_CALL, Call
from quorum.models import Completion, Request, SamplingParams
from quorum.models.base_sampler import BaseSampler, SamplerWrapper
from quorum.models.caller import CALLER
from quorum.models.remote.event_loop import event_loop, run, submit
from quorum.models.remote.sample_tasks import Draw, in_tasks
from quorum.programs.interpreter import Interpreter, Interpreters


class WithPython(SamplerWrapper):
    """A generator whose samples each have an interpreter. Call `check_interpreter` first.

    On a server, samples advance independently. Other engines write one turn of all samples at a time, and their code
    runs meanwhile.
    """

    inner: BaseSampler
    batches_greedy = False

    def __init__(self, sampler: BaseSampler) -> None:
        self.inner, self.protocol = sampler, protocol_for(sampler.name)

    @property
    def name(self) -> str:
        return f"{self.inner.name} with Python"

    @property
    def has_slots(self) -> bool:
        return self.draws_in_tasks

    def sample(self, requests: Sequence[Request], params: SamplingParams) -> Iterator[Completion]:
        """See `Sampler`. `max_tokens` limits each turn, and no turn starts once the sample has that many."""
        if self.draws_in_tasks:
            yield from in_tasks(self, requests, params)
            return
        places = [(number, sample) for number, request in enumerate(requests) for sample in range(len(request.seeds))]
        size = _interpreters().num_seats
        for start in range(0, len(places), size):
            yield from self._turn_by_turn(places[start : start + size], requests, params)

    def draw(self, request: Request, sample: int, params: SamplingParams) -> Draw:
        return _PythonDraw(self, request, sample, params)

    def _turn_by_turn(
        self, places: Sequence[tuple[int, int]], requests: Sequence[Request], params: SamplingParams
    ) -> Iterator[Completion]:
        protocol = self.protocol
        transcripts = [
            Transcript(protocol, protocol.first(requests[number], params), sample, params.max_tokens)
            for number, sample in places
        ]
        interpreters = [
            Interpreter(_interpreters(), transcript.request.seeds[0], caller=CALLER.get()) for transcript in transcripts
        ]
        writing = list(range(len(places)))
        running: dict[int, Future[list[str]]] = {}
        try:
            run(_interpreters().reserve(interpreters))
            while writing:
                asked, running = [transcripts[i].request for i in writing], {}
                own = protocol.params(params, is_first=not transcripts[writing[0]].parts, uses_http=False)
                for part in self.inner.sample(asked, own):
                    i = writing[part.request]
                    if calls := transcripts[i].add(part):
                        running[i] = submit(_outputs(interpreters[i], calls))
                    else:
                        yield replace(transcripts[i].completion, request=places[i][0], sample=places[i][1])
                for i, outputs in running.items():
                    transcripts[i].answer(outputs.result())
                writing = sorted(running)
        finally:
            for outputs in running.values():
                outputs.cancel()
            for interpreter in interpreters:
                event_loop().call_soon_threadsafe(interpreter.close)


class _PythonDraw:
    """One sample on a server; see `Draw`. Cancelling it ends its interpreter."""

    def __init__(self, generator: WithPython, request: Request, sample: int, params: SamplingParams) -> None:
        self._generator, self._request, self._sample, self._params = generator, request, sample, params
        self._transcript: Transcript | None = None
        self._turn: Draw | None = None

    @property
    def is_open(self) -> bool:
        return self._turn is not None and self._turn.is_open

    async def complete(self) -> Completion:
        interpreter = Interpreter(_interpreters(), self._request.seeds[self._sample], caller=CALLER.get())
        try:
            await _interpreters().reserve([interpreter])
            protocol, part = await self._first_turn()
            first = protocol.first(self._request, self._params)
            transcript = self._transcript = Transcript(protocol, first, self._sample, self._params.max_tokens)
            params = protocol.params(self._params, is_first=False, uses_http=True)
            while calls := transcript.add(part):
                self._turn = None
                transcript.answer(await _outputs(interpreter, calls))
                part = await self._ask(transcript.request, 0, params)
            self._turn = None
            return transcript.completion
        finally:
            interpreter.close()

    async def _first_turn(self) -> tuple[Fenced, Completion]:
        """If the server refuses the protocol, all samples go on with the next one."""
        while True:
            protocol = self._generator.protocol
            params = protocol.params(self._params, is_first=True, uses_http=True)
            try:
                part = await self._ask(protocol.first(self._request, self._params), self._sample, params)
                instead = protocol.instead(part.error or "")
            except InputError as error:
                if (instead := protocol.instead(str(error))) is None:
                    raise
            if instead is None:
                return protocol, part
            if self._generator.protocol is protocol:
                self._generator.protocol = instead

    async def _ask(self, request: Request, sample: int, params: SamplingParams) -> Completion:
        self._turn = self._generator.inner.draw(request, sample, params)
        return await self._turn.complete()

    def cancelled(self) -> Completion:
        earlier = self._transcript.parts if self._transcript else []
        last = self._turn.cancelled() if self._turn else Completion(0, 0, "", 0, 0, "cancelled")
        return replace(
            last,
            num_tokens=last.num_tokens + sum(part.num_tokens for part in earlier),
            num_reread_tokens=sum(part.num_prompt_tokens for part in earlier[1:]),
        )


async def _outputs(interpreter: Interpreter, calls: Sequence[Call]) -> list[str]:
    return [await interpreter.run(call.code) if call.is_readable else BAD_CALL for call in calls]


def _interpreters() -> Interpreters:
    return _of_process(os.getpid())


@cache
def _of_process(pid: int) -> Interpreters:
    return Interpreters()
