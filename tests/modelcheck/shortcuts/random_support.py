"""Draw small specs to which the shortcuts apply, and whose verdict often depends on a bound."""


def draw_gossip(rng):
    """Return a spec with one safety property. Its network decides between flooding and slicing."""
    guards = ("true", "r > round", "r == round", "r == 0", "r == 3", "mark", "not mark")
    effects = ("mark := true", "mark := r == 3", "round := r", "heard := true", "heard := mark")
    claims = (
        "safety claim: exists n in node: not n.mark or n.round < 3",
        "safety claim: heard implies round > 0",
        "safety claim: round <= 3",
        "invariant claim: not (mark and heard)",
        "step claim: next(round) >= round",
        "reachable claim: mark and heard",
    )
    network, channel = rng.choice((("", ""), ("", ""), ("network: loss", ", channel <= 1")))
    return f"""protocol gossip
process node:
    durable round: nat = 0
    mark: bool = false
    heard: bool = false
message hello(round: nat)
message reply(round: nat)
{network}
{rng.choice(("", "faults: restart up to 1"))}
action greet:
    round := round + 1
    if round != 2: broadcast hello(round)
on hello(r) from peer if {rng.choice(guards)}:
    {rng.choice(effects)}
    send reply(r) to peer
on reply(r) from peer if {rng.choice(guards)}: {rng.choice(effects)}
{rng.choice(claims)}
check quick: 2 nodes, round <= 3{channel}
"""


def draw_leader(rng):
    """Return a spec with a `stays` property, in which an input starts timers and messages that may use up the terms."""
    guards = ("true", "true", "leads", "not leads", "term < 2", "term > 0")
    effects = ("term := term + 1", "term := term + 1", "leads := true", "leads := false", "stop patience", "pass")

    def draw(*choices):
        return f"if {rng.choice(guards)}: {rng.choice(choices)}"

    return f"""protocol drawn
process node:
    term: nat = 0
    leads: bool = true
    is_stirred: bool = false
    timer beat: {rng.choice(("20 ms", "20 ms .. 30 ms"))}
    timer patience: {rng.choice(("10 ms", "20 ms", "25 ms", "30 ms"))}
message echo()
input stir() if not is_stirred:
    is_stirred := true
    reset beat
    {draw(*effects)}
on timeout beat:
    send echo() to self
    {draw(*effects, "reset patience", "reset patience")}
    {draw("reset beat")}
on echo() from peer:
    {draw("reset patience", "stop patience")}
    {draw(*effects)}
on timeout patience:
    {draw("leads := false", "leads := not leads")}
    {draw("term := term + 1")}
    {draw("reset beat", "reset patience")}
stays keeps with a quorum within 10 ms: leads
check quick: 1 node, term <= 1
"""
