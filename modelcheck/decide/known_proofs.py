"""Keep what the prover has established about a spec under its own network and faults, for all later commands."""

from collections.abc import Sequence
from dataclasses import replace

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.known_runs import RunFilter, iter_runs, may_have_runs
from oneleader.modelcheck.evidence.facts import Method, Open, Proved, identify_question, state_run
from oneleader.modelcheck.evidence.ledger import Ledger
from oneleader.modelcheck.search.reuse import recall, remember
from oneleader.spec.protocol import Protocol

type ProofFact = Proved | Open


def keep_proofs(protocol: Protocol, facts: Sequence[ProofFact], run: RunContext) -> None:
    """Store facts that have passed the checks of a verdict. Each replaces an earlier one about the same question."""
    new = (_share_faults(fact, protocol) for fact in facts)
    by_question = {identify_question(fact): fact for fact in (*_load(protocol, run), *new)}
    remember(("facts", protocol), tuple(by_question.values()), run, protocol.faults)


def _share_faults(fact: ProofFact, protocol: Protocol) -> ProofFact:
    """Refer to the spec's own faults. A copy would store their lines, which a new comment moves."""
    faults = tuple(fault for fault in protocol.faults if fault in fact.scope.faults)
    return replace(fact, scope=replace(fact.scope, faults=faults))


def recall_attempts(protocol: Protocol, run: RunContext) -> list[ProofFact]:
    """Return the stored proofs and the final failures. There are none if a known run contradicts a proof."""
    facts = _load(protocol, run)
    if (names := {fact.name for fact in facts if isinstance(fact, Proved)}) and may_have_runs(protocol, run):
        runs = (state_run(trace, Method.REPLAY) for trace in iter_runs(protocol, run, RunFilter(names=names)))
        if Ledger(protocol, (*facts, *runs)).contradictions:
            return []
    return list(facts)


def recall_proofs(protocol: Protocol, run: RunContext) -> list[Proved]:
    return [fact for fact in recall_attempts(protocol, run) if isinstance(fact, Proved)]


def _load(protocol: Protocol, run: RunContext) -> tuple[ProofFact, ...]:
    return recall(("facts", protocol), run, protocol.faults) or ()
