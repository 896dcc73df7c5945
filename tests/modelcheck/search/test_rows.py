"""What a row of a check leaves out, of faults and of what the network does."""

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.spec.protocol import Network
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

BEATS = """protocol beats
process boss:
    done: bool = false
process worker:
    free: bool = false
    timer patience: 1 s
message beat() from boss to worker
network: duplication, reordering
action tell at boss if not done:
    done := true
    broadcast beat()
on start at worker: reset patience
on beat() from b:
    free := false
    reset patience
on timeout patience at worker: free := true
stays free_for_good at worker: free
check may_come_again: 1 boss, 1 worker
check comes_once: 1 boss, 1 worker, channel <= 2, without duplication
"""


def test_old_message_repeats_only_with_duplication() -> None:
    protocol = check(Source("beats", BEATS))[0]
    answers = {one.name: run_check(protocol, one, Options()).answer for one in protocol.checks}
    assert answers == {"may_come_again": Answer.VIOLATED, "comes_once": Answer.HOLDS}


def test_network_option_overrides_every_configuration() -> None:
    protocol = check(Source("beats", BEATS))[0]
    lossy = Network(loss=True, duplication=True, reordering=True)
    assert [one.network for one in build_models(protocol, protocol.checks[1], Options(network=lossy))] == [lossy]
    (plain,) = build_models(protocol, protocol.checks[1], Options())
    assert plain.network == Network(loss=False, duplication=False, reordering=True)
