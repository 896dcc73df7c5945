"""Ctrl-C ends a proof, wherever it comes."""

import os
import signal
from pathlib import Path
from threading import Timer

import pytest

from oneleader.cli import prove
from oneleader.cli.options.proving import ProveOptions
from oneleader.modelcheck.proof.solvers import open_z3_pool, z3_answers
from oneleader.modelcheck.search import checks

HOLES = 30
PIGEONS = [f"pigeon{number}" for number in range(HOLES + 1)]
ENDLESS = "".join(f"(declare-const {one} Int)(assert (< 0 {one} {HOLES + 1}))" for one in PIGEONS)
ENDLESS += f"(assert (distinct {' '.join(PIGEONS)}))(check-sat)"


@pytest.mark.slow
def test_ctrl_c_interrupts_z3_query() -> None:
    def ask() -> None:
        with open_z3_pool(1) as pool:
            Timer(0.5, os.kill, (os.getpid(), signal.SIGINT)).start()
            pool.submit(z3_answers, ENDLESS, 60).result()

    with pytest.raises(KeyboardInterrupt):
        ask()


def test_ctrl_c_during_model_checking_aborts_prove(monkeypatch: pytest.MonkeyPatch) -> None:
    def pressed(*_: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(checks, "prepare_engine", pressed)
    monkeypatch.setattr("oneleader.api.proving.require_solvers", lambda: pytest.fail("it goes on"))
    with pytest.raises(KeyboardInterrupt):
        prove.run(ProveOptions(Path("raft"), quiet=True))
