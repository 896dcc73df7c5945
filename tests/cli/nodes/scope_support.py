"""Tiny elections whose safety depends on the size, on a restart or on a slow message, and nodes to configure."""

from oneleader.codegen.python.in_memory import load_modules
from oneleader.runtime.configuration.reading import ConfigError, load_settings


def write_vote(quorum="2 * size(s) > size(node)", *, is_durable=True, is_timed=False, faults="restart", more=""):
    """Each node votes once, and the winner of a quorum never steps down."""
    return f"""protocol vote
process node:
    {"durable " if is_durable else ""}voted: bool = false
    votes: set of node = {{}}
    leads: bool = false
    timer wait: 1 s .. 2 s
message ask()
message vote()
network: loss
faults: {faults}
{"timed: tick 1 s, free wait" if is_timed else ""}
define quorum(s: set of node): {quorum}
on start:
    reset wait
on timeout wait if not voted:
    voted := true
    votes := {{self}}
    broadcast ask()
on ask() from rival if not voted:
    voted := true
    send vote() to rival
on vote() from voter if self in votes:
    votes := votes + {{voter}}
    if quorum(votes):
        leads := true
leader if leads with token 1
{more}
check quick: 3 nodes, channel <= 1
"""


def write_grant(*, is_durable=True, faults="restart of worker"):
    """A server grants the leadership once."""
    return f"""protocol grant
process server:
    {"durable " if is_durable else ""}is_granted: bool = false
process worker:
    leads: bool = false
    timer wait: 1 s
message ask()
message grant()
network: loss
faults: {faults}
on start at worker:
    reset wait
on timeout wait:
    broadcast ask()
on ask() from asker if not is_granted:
    is_granted := true
    send grant() to asker
on grant() from granter:
    leads := true
leader if leads with token 1
check quick: 1 server, 2 workers, channel <= 1
"""


def write_lease(*, counts_from_request, more=""):
    """A server grants two leases of 4 s. A worker asks once, and uses its lease for 1 s."""
    return f"""protocol two_leases
process server:
    durable last: nat = 0
    durable is_free: bool = true
    timer lease: 4 s
process worker:
    durable has_asked: bool = false
    is_waiting: bool = false
    leads: bool = false
    token: nat = 0
    timer wait: 1 s
    timer deadline: 1 s
message ask()
message grant(token: nat)
network: loss
faults: restart
timed: tick 1 s, delay 1 s, free wait
on start at server:
    reset lease
on timeout lease:
    is_free := true
on start at worker:
    reset wait
on timeout wait if not has_asked:
    has_asked := true
    is_waiting := true
    {"reset deadline" if counts_from_request else "pass"}
    broadcast ask()
on ask() from asker if is_free and last < 2:
    is_free := false
    last := last + 1
    reset lease
    send grant(last) to asker
on grant(t) from granter if is_waiting:
    is_waiting := false
    leads := true
    token := t
    {"pass" if counts_from_request else "reset deadline"}
on timeout deadline:
    leads := false
    is_waiting := false
leader if leads with token token, until deadline
{more}
check quick: 1 server, 2 workers, last <= 2, channel <= 1
"""


def write_repeated_lease(accepts, *, is_old_server):
    """A worker asks again and again, and counts from its last request. It takes a grant if that meets `accepts`."""
    return f"""protocol repeated
process server:
    durable last: nat = 0
    is_free: bool = false
    timer lease: 3 s
process worker:
    durable round: nat = 0
    is_waiting: bool = false
    leads: bool = false
    token: nat = 0
    timer deadline: 1 s
    timer idle: 1 s
message ask(round: nat)
message grant(token: nat, round: nat, is_old: bool)
network: loss
faults: restart
timed: tick 1 s, delay 1 s, free idle
on start at server:
    reset lease
on timeout lease:
    is_free := true
on start at worker:
    reset idle
on timeout deadline:
    leads := false
    is_waiting := false
    reset idle
on timeout idle:
    round := round + 1
    is_waiting := true
    reset deadline
    broadcast ask(round)
on ask(r) from asker if is_free:
    is_free := false
    last := last + 1
    reset lease
    send grant(last, r, {str(is_old_server).lower()}) to asker
on grant(t, r, is_old) from granter if is_waiting and ({accepts}):
    is_waiting := false
    leads := true
    token := t
leader if leads with token token, until deadline
check quick: 1 server, 2 workers, last <= 2, round <= 2, channel <= 1
"""


def write_token_invariants(name):
    """Return why each token of a built-in model belongs to one client, which gets its tokens in order."""
    reply, client, server, counter, is_active = {
        "client_go": ("updated", "client", "api_server", "version", "leading or working"),
        "kubernetes_lease": ("updated", "client", "api_server", "version", "leading"),
        "patroni": ("written", "member", "store", "revision", "leads or armed(promotion)"),
    }[name]

    def is_issued(token):
        return f"{token} <= s.{counter} and ({token} == s.{counter} implies s.holder in {{none, c}})"

    return f"""
invariant issued:
    (forall {reply}(t) from s to c: t > 0 and {is_issued("t")})
    and (forall c in {client}: forall s in {server}: c.token > 0 implies {is_issued("c.token")})
    and forall c led with t: forall s in {server}: t > 0 and {is_issued("t")}
invariant unique:
    (forall {reply}(t) from s to c: forall {reply}(u) from r to d: t == u implies c == d)
    and (forall {reply}(t) from s to c: forall d in {client}: d.token == t implies c == d)
    and (forall c, d in {client}: c.token > 0 and c.token == d.token implies c == d)
    and (forall c led with t: forall {reply}(u) from s to d: t == u implies c == d)
    and forall c led with t: forall d in {client}: d.token == t implies c == d
invariant in_order:
    (forall {reply}(t) from s to c before {reply}(u): t <= u)
    and (forall {reply}(t) from s to c: c.token <= t)
    and (forall c led with t: forall {reply}(u) from s to d: c == d implies t <= u)
    and forall c led with t: c.token == 0 or t <= c.token
invariant has_token at {client}: {is_active} implies token > 0
invariant has_counted at {server}: holder != none implies {counter} > 0
"""


def explain_refusal(protocol, package, counts, node, **keys):
    """Return why a node of the package in a directory refuses a cluster, or an empty string if it would start."""
    names = [f"{kind.name}{n + 1}" for kind, count in zip(protocol.kinds, counts, strict=True) for n in range(count)]
    members = {name: f"127.0.0.1:{7000 + port}" for port, name in enumerate(names)}
    with load_modules(protocol, {path.name: path.read_text() for path in package.glob("*.py")}) as modules:
        kinds = {kind: module.PROCESS for kind, module in modules.items()}
        try:
            load_settings({"cluster": "test", "state": "/nowhere/state", "members": members, **keys}, kinds, node)
        except ConfigError as problem:
            return str(problem)
    return ""
