"""Move a node to a higher term in which it votes for no other node, as rejoining and `tokens-above` do."""

from collections.abc import Mapping
from typing import Any, Final

import msgspec

from oneleader.runtime.protocol.process import Rejoining
from oneleader.runtime.replica.replica import Replica, TakenStep

STEP_NAME: Final = "rejoin"
"""The name of the start step in a trace for which rejoining or `tokens-above` has set the term and the vote."""


class Abstainer:
    """Sets one replica's term and vote, never to a term below `lowest_term`."""

    def __init__(self, replica: Replica, variables: Rejoining, lowest_term: int) -> None:
        self.lowest_term = lowest_term
        self._replica, self._variables = replica, variables
        self._unrecorded: list[tuple[Any, Any]] = []
        """The states before and after each abstention whose start step has not been recorded."""

    def get_term(self) -> int:
        term: int = getattr(self._replica.state, self._variables.term)
        return term

    def skip_to(self, floor: int) -> None:
        """Abstain if the term is below `floor` or `lowest_term`."""
        if self.get_term() < max(floor, self.lowest_term):
            self.abstain(floor)

    def shift(self, floor: int) -> None:
        """Move a founder's initial state to a term above `floor` and `lowest_term`, and change nothing else."""
        if term := max(floor, self.lowest_term):
            self.resume(dict.fromkeys((self._variables.term, *self._variables.copies), self.get_term() + term + 1))

    def advance(self, term: int) -> None:
        """Move to `term` if that is higher. The node has not voted there, so most specs can leave its vote open."""
        variables, process = self._variables, self._replica.process
        if self.get_term() >= term:
            return
        if variables.vote is None or not process.shifts_terms:
            self.abstain(term)
        else:
            no_vote = getattr(process.initial(self._replica.everyone), variables.vote)
            self.resume({variables.vote: no_vote} | dict.fromkeys((variables.term, *variables.copies), term))

    def abstain(self, term: int, restored: Mapping[str, Any] | None = None) -> None:
        """Restart the replica in `term`, with a vote for itself and the `restored` values, all in one write."""
        variables, term = self._variables, max(term, self.lowest_term)
        durable = dict(restored or {})
        if variables.vote is None:
            term += 1  # Nothing keeps a node from leading in the term in which it starts.
        else:
            durable[variables.vote] = self._replica.me
        self.resume(durable | dict.fromkeys((variables.term, *variables.copies), term))

    def resume(self, durable: Mapping[str, Any]) -> None:
        """Restart the replica with these values of durable variables."""
        if self._replica.failure is None:
            self._unrecorded.append((self._replica.state, msgspec.structs.replace(self._replica.state, **durable)))
        self._replica.resume(durable)

    def annotate(self, took: TakenStep) -> TakenStep:
        """Return the record of a step, with the state that it started from if an abstention has changed that."""
        if took.event == "start" and self._unrecorded and took.before is self._unrecorded[0][0]:
            return took._replace(name=STEP_NAME, arguments=(self._unrecorded.pop(0)[1],))
        return took
