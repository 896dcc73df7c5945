"""Small specs that get stuck with realistic timing, and a way to test them without a search."""

from oneleader import api
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs.timely_runs import iter_timely_results
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope, plan_timely_runs
from tests.recipes.recipes_support import edit_production

# A primary that no longer serves keeps its standby from taking over.
WATCHDOG = """\
protocol watchdog
process primary:
    jammed: bool = false
    timer beat: 100 ms
process standby:
    active: bool = false
    timer silence: 300 ms .. 500 ms
message alive() from primary to standby
on start at primary: reset beat
on start at standby: reset silence
on timeout beat:
    broadcast alive()
    reset beat
input jam() at primary if not jammed: jammed := true
on alive() from sender if not active: reset silence
on timeout silence: active := true
recovers somebody_serves: (exists p in primary: not p.jammed) or exists s in standby: s.active
check quick: 1 primary, 1 standby
"""
FIXED_WATCHDOG = WATCHDOG.replace("    broadcast alive()", "    if not jammed:\n        broadcast alive()")

# Each node takes over from a silent leader, without asking anybody.
USURPERS = """\
protocol usurpers
process node:
    durable term: nat = 0
    leads: bool = false
    timer election: 300 ms .. 500 ms
    timer beat: 100 ms
message heartbeat(term: nat)
on start: reset election
on timeout election if not leads:
    term := term + 1
    leads := true
    broadcast heartbeat(term)
    reset beat
on timeout beat if leads:
    broadcast heartbeat(term)
    reset beat
on heartbeat(t) from sender if t >= term:
    term := t
    leads := false
    reset election
stays a_leader_stays with a quorum within 100 ms: leads
check quick: 3 nodes, term <= 2
"""

# The lowest node that is up leads. The next one takes over after a silence of 1 s.
SUCCESSION = """\
protocol succession
process node ordered:
    leads: bool = false
    timer beat: 100 ms
    timer silence: 1 s
message alive()
network: loss
on start: reset silence
on timeout silence:
    leads := true
    reset beat
on timeout beat if leads:
    broadcast alive()
    reset beat
on alive() from sender if not leads or sender < self:
    leads := false
    reset silence
recovers somebody_leads with one node: exists n in node: n.leads
check quick: 2 nodes, channel <= 2
"""
# A node that has been told to rest ignores the silence for 20 s.
SLOW_SUCCESSION = SUCCESSION.replace(
    "    timer beat", "    rests: bool = false\n    timer rest: 20 s\n    timer beat"
).replace(
    "on timeout silence:",
    "input nap() if not leads:\n    rests := true\n    reset rest\n"
    "on timeout rest:\n    rests := false\n    reset silence\n"
    "on timeout silence if not rests:",
)

# A worker that has obtained the lease waits for a grace period, in which its predecessor stops.
GRACE = """\
protocol grace
process db:
    durable owner: worker? = none
    timer session: 1 s
process worker:
    active: bool = false
    waiting: bool = false
    timer poll: 100 ms
    timer grace: 2 s
message beat() from worker to db
message granted(yours: bool) from db to worker
network: loss
on start at worker: reset poll
on timeout poll:
    broadcast beat()
    reset poll
on beat() from w:
    if owner in {none, w}:
        owner := w
        reset session
    send granted(owner == w) to w
on timeout session: owner := none
on granted(yours) from d if not yours:
    active := false
    waiting := false
    stop grace
on granted(yours) from d if not active and not waiting:
    waiting := true
    reset grace
on timeout grace:
    waiting := false
    active := true
recovers failover with one worker: exists w in worker: w.active
check small: 2 workers, 1 db
"""
# The next node loads 400 pages before it leads, one message at a time. It would never ask again for a lost one.
LOADING_SUCCESSION = (
    SUCCESSION.replace("network: loss", "network: reliable")
    .replace("    timer beat", "    timer limit: 30 s\n    timer beat")
    .replace(
        "on timeout silence:\n    leads := true\n    reset beat\n",
        """\
message page(number: int 0..400)
on timeout silence:
    send page(0) to self
    reset limit
on timeout limit: pass
on page(number) from sender if number < 400: send page(number + 1) to self
on page(number) from sender:
    leads := true
    stop limit
    reset beat
""",
    )
)


def run_timely(text):
    """Return the results in the declared sizes."""
    protocol = api.parse(text)
    scope = WalkScope(tuple(sizes for check in protocol.checks for row in check.rows for sizes in row.sizes))
    targets = plan_timely_runs(protocol, protocol.checks, scope, Options())
    return [result for result, _ in iter_timely_results(protocol, targets, Options())]


# The leader sends `take_over` to every follower. With five nodes, the old leader's vote is not enough for any of them.
DRAINING = f"""{edit_production()}
input drain() if role == leader and backers != {{self}}:
    broadcast take_over(term)
    become_follower(term)
"""
