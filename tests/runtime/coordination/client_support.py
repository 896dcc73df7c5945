"""Specs and helpers that `test_client.py` shares with other test modules."""

from tests.runtime.coordination.standins.http import Asked, Said, Standin


class Answering(Standin):
    """Says the same to all."""

    def __init__(self, said: Said) -> None:
        self.said = said
        super().__init__()

    def answer(self, asked: Asked) -> Said:
        return self.said
