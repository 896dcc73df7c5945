"""Whether a cluster can change to another spec while it runs."""

import pytest

from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.search.recovery.bounded import add_verified_lemmas
from oneleader.modelcheck.render.upgrade.as_text import report
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.modelcheck.upgrades.check import Upgrade, check_upgrade, get_violated_property
from oneleader.modelcheck.upgrades.mixed_cluster import SOMEBODY_CAN_LEAD, World, build_mixed_cluster
from oneleader.modelcheck.upgrades.transitions import UpgradeMode
from oneleader.spec.analysis.upgrade import parse_initializers
from oneleader.spec.protocol import Protocol
from tests.compiler import needs_compiler
from tests.modelcheck.upgrades.specs import ASKS_FIRST, CHOICES, PLEAS, VOTES, protocol

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled"), needs_compiler]


def run_upgrade_check(
    old: str, new: str, *begin: str, within: str = "3 nodes, term <= 1", back: bool = False
) -> Upgrade:
    one, other = protocol(old), protocol(new)
    return check_upgrade(
        one, other, World(within=within, begun=parse_initializers(begin, one, other)), Options(), back=back, freely=back
    )


def format_report(found: Upgrade) -> str:
    return "\n".join(part for part in report(found, "old", "new") if isinstance(part, str))


def test_renaming_durable_vote_makes_upgrade_unsafe() -> None:
    found = run_upgrade_check(VOTES, CHOICES)
    assert found.answer is Answer.VIOLATED
    assert get_violated_property(found.rolling) == "one_leader_per_token"
    assert found.rolling.trace is not None and is_behaviour(found.rolling.trace)
    assert found.stopped is not None and found.stopped.answer is Answer.VIOLATED
    assert "unsafe for a rolling upgrade" in format_report(found)
    assert "--begin 'choice = ...'" in format_report(found)


def test_initializers_make_renamed_vote_safe() -> None:
    found = run_upgrade_check(VOTES, CHOICES, "choice = voted_for", "voted_for = choice", back=True)
    assert found.answer is Answer.HOLDS
    assert found.back is not None and found.freely is not None
    assert "safe for a rolling upgrade and rollback, within the bounds" in format_report(found)


def test_report_warns_if_old_nodes_cannot_confirm_leader() -> None:
    confirmed = VOTES.replace("message vote", "message alive(term: nat)\nmessage heard(term: nat)\nmessage vote")
    confirmed = confirmed.replace(
        "leader if leads with token term",
        "on alive(t) from sender:\n    send heard(t) to sender\n\non heard(t) from sender:\n    pass\n\n"
        "leader if leads with token term, confirmed by heard from a quorum within election",
    )
    confirmed = confirmed.replace("        leads := true\n", "        leads := true\n        broadcast alive(term)\n")
    assert "until a quorum runs new, because old does not send heard" in format_report(
        run_upgrade_check(VOTES, confirmed)
    )


def test_changed_message_meaning_requires_full_restart() -> None:
    found = run_upgrade_check(VOTES, ASKS_FIRST)
    assert get_violated_property(found.rolling) == "one_leader_per_token"
    assert found.stopped is not None and found.stopped.answer is Answer.HOLDS
    assert "2. stop all nodes" in format_report(found)


def test_incompatible_messages_prevent_election() -> None:
    found = run_upgrade_check(VOTES, PLEAS)
    assert get_violated_property(found.rolling) == SOMEBODY_CAN_LEAD
    assert "no leader can be elected" in format_report(found)


def test_spec_violated_without_upgrade_is_named() -> None:
    forgetful = VOTES.replace("durable voted_for", "voted_for")
    found = run_upgrade_check(VOTES, forgetful)
    assert found.violated_alone is found.new and found.stopped is None
    assert "new is violated even without an upgrade" in format_report(found)


def states(of: Protocol) -> int:
    outcome = run_check(of, of.checks[0], Options()).explorations[0].outcome
    assert outcome is not None
    return outcome.states


@pytest.mark.parametrize("mode", [UpgradeMode.ONCE, UpgradeMode.FREELY])
def test_upgrade_to_same_spec_keeps_state_count(mode: UpgradeMode) -> None:
    spec = protocol(VOTES)
    assert states(build_mixed_cluster(spec, spec, World(), mode).protocol) == states(spec)


def test_equivalent_specs_add_only_version_assignment_states() -> None:
    """Each of three nodes runs either: up to symmetry, there are four to eight times as many states."""
    old, new = protocol(VOTES), protocol(VOTES.replace("on start:\n", "on start:\n    assert size(node) > 0\n"))
    assert (
        4 * states(old)
        <= states(build_mixed_cluster(old, new, World(), UpgradeMode.FREELY).protocol)
        <= 8 * states(old)
    )


TWO_KINDS = """protocol kinds
process client:
    fresh: bool = false
    leads: bool = false
process service:
    fresh: bool = false
message ask() from client to service
network: reliable
faults: restart
on start at service:
    fresh := true
action acquire at client if not leads and not fresh:
    leads := true
on ask() from c:
    assert not fresh
leader at client if leads with token 1
check c: 1 client, 1 service
"""


def test_upgrade_with_unchanged_process_type_finds_violation() -> None:
    new = TWO_KINDS.replace("fresh: bool = false\n    leads", "fresh: bool = true\n    leads")
    new = new.replace("and not fresh:", "and fresh:\n    broadcast ask()")
    found = check_upgrade(protocol(TWO_KINDS), protocol(new), World(), Options(), back=False, freely=False)
    assert found.answer is Answer.VIOLATED


USED = """protocol used
process node:
    durable members: set of node = founders
    durable used: bool = false
    leads: bool = false
action stand if self in members and not leads:
    used := true
    leads := true
leader if leads with token 1
check c: 2 nodes, 1 founders
"""


def test_full_restart_that_prevents_election_is_violation() -> None:
    new = USED.replace("not leads:\n    used := true", "not leads and not used:\n    used := false")
    found = check_upgrade(protocol(USED), protocol(new), World(), Options(), back=False, freely=False, stop=True)
    assert get_violated_property(found.rolling) == "somebody_can_lead"


def test_recovery_proof_assumes_only_invariants_that_hold_in_the_mixed_cluster() -> None:
    old = protocol(VOTES + "\ninvariant untrue: term == 0\n")
    new = protocol(VOTES + "\ninvariant leaders_have_a_term: leads implies term > 0\n")
    cluster = build_mixed_cluster(old, new, World(within="3 nodes, term <= 1"), UpgradeMode.ONCE)
    (model,) = build_models(cluster.protocol, cluster.check, Options())
    extended = add_verified_lemmas(model, cluster.lemmas, DEFAULT_RUN)
    assert len(cluster.lemmas.properties) == len(model.protocol.properties) + 2
    assert [claim.name for claim in extended.protocol.properties] == [SOMEBODY_CAN_LEAD, "lemma_0"]
