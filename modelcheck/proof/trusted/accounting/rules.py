"""List the rules that the models of the runtime and of membership change impose on each step of a spec."""

from collections.abc import Collection, Iterable, Iterator

from oneleader.modelcheck.proof.trusted.accounting.outline import StepOutline
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import walk_with_callees

ELECTION = ("term-grows", "token-is-term", "vote-is-kept", "vote-is-stored", "votes-are-current", "leader-has-quorum")
MEMBERSHIP = (
    *ELECTION,
    *("stamp-is-reached", "change-has-cause", "heartbeat-has-stamp", "reply-has-stamp", "replies-are-current"),
    *("commit-has-quorum", "request-has-stamp", "vote-respects-stamp"),
)
LEASED_MEMBERSHIP = (*MEMBERSHIP, "leader-is-stamped", "change-is-current", "leader-sends-heartbeat", "reply-is-latest")
FOUNDING = ("founders-agree", "nodes-start-idle")


def list_lease_rules(spec: ir.Protocol, step: StepOutline) -> Iterator[str]:
    """Yield the rules on the order of tokens. Some apply to each message that a node may acknowledge."""
    assert spec.leader is not None and spec.leader.confirmed_by is not None
    yield from ("token-grows", "token-is-term")
    events = (handler.event for handler in spec.handlers if handler.point == step.point)
    received = [event.message for event in events if isinstance(event, ir.OnMessage)]
    for handler in spec.handlers:
        sent = (node.message for node in walk_with_callees(spec, handler) if isinstance(node, ir.Send | ir.Broadcast))
        if isinstance(handler.event, ir.OnMessage) and spec.leader.confirmed_by.message in sent:
            yield from (f"{handler.event.message}-{rule}" for rule in ("carries-token", "keeps-token"))
            if handler.event.message in received:
                yield "token-is-taken"


def find_unproved_models(models: Iterable[str], names: Collection[str]) -> Iterator[str]:
    """Yield each model for which the named scripts lack the initial state, the steps or the claims."""
    for model in models:
        if not all(any(name.startswith(f"{model}-{part}") for name in names) for part in ("initial", "step", "claims")):
            yield f"the model `{model}`"
