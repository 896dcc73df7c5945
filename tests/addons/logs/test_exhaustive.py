"""On small random logs, the verdict equals that of a search over all global states of the reference semantics."""

import random
from functools import cache

import pytest

from oneleader import api
from oneleader.addons.logs.moves import build_model
from oneleader.addons.logs.search import Search
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.semantics.reference import attempt_all_steps, take_initial_step
from tests.support.profiles import examples

pytestmark = pytest.mark.slow

NODES = 3
MAX_TERM = 2
SPEC = """
protocol tiny

process node:
    durable term: nat = 0
    durable voted_for: node? = none
    role: follower | candidate | leader = follower

message ask(term: nat)
message vote(term: nat)

network: loss, duplication, reordering
faults: restart

input stand() if role != leader:
    term := term + 1
    role := candidate
    voted_for := self
    broadcast ask(term)

on ask(t) from other if t > term:
    term := t
    role := follower
    voted_for := other
    send vote(t) to other

on vote(t) from other if role == candidate and t == term:
    role := leader

leader if role == leader with token term

check quick: 3 nodes, term <= 2
"""
RULES = r"""
[[line]]
match = '^(?P<role>candidate|leader) (?P<t>\d+)'
state = { role = "$role", term = "$t" }
[[line]]
match = '^voted (?P<t>\d+) (?P<peer>\d)'
sends = "vote($t) to $peer"
state = { term = "$t" }
[[line]]
match = '^got (?P<t>\d+) (?P<peer>\d)'
receives = "vote($t) from $peer"
[[line]]
match = '^restart'
restart = true
"""
CRASH_RULES = r"""
[[line]]
match = '^unsynced (?P<t>\d+) (?P<peer>\d)'
sends = "vote($t) to $peer"
state = { term = "$t" }
before_sync = true
[[line]]
match = '^boot (?P<t>\d+)'
restart = true
state = { term = "$t" }
"""
UNDATED_RULE = r"""
[[line]]
match = '^granted (?P<t>\d+) (?P<peer>\d)'
sends = "vote($t) to $peer"
"""
OBLIGATIONS = (
    [],
    ["role=leader"],
    ["term"],
    ["term", "send vote"],
    ["receive vote"],
    ["term with role=candidate"],
    ["term", "send vote", "term with role=candidate"],
    ["term", "send vote", "receive vote", "role=leader"],
)


@cache
def explore():
    """Return the steps from each state: the node, the lines that it can write, its obligations and the next state."""
    model = build_model(api.parse(SPEC), NODES)
    states = [take_initial_step(model).state]
    numbers = {states[0]: 0}
    steps = []
    for state in states:
        steps.append([])
        for successor in attempt_all_steps(model, state):
            node, packet = successor.step.process.number, successor.step.packet
            old_term, _, old_role = state.processes[0][node].values
            term, _, role = successor.state.processes[0][node].values
            if term > MAX_TERM:
                continue
            votes = [("voted", term, sent.receiver.number) for sent in successor.sent if sent.message == "vote"]
            got = [("got", *packet.arguments, packet.sender.number)] if packet and packet.message == "vote" else []
            lines = {("restart",)} if successor.step.kind is StepKind.RESTART else {(role, term), *votes, *got}
            is_elected = role == "leader" != old_role
            conditions = {
                "term": term > old_term,
                "term with role=candidate": term > old_term and role == "candidate",
                "send vote": votes,
                "role=leader": is_elected,
                "receive vote": is_elected,
            }
            after = successor.state._replace(led=frozenset())
            if numbers.setdefault(after, len(states)) == len(states):
                states.append(after)
            steps[-1].append((node, lines, {name for name, holds in conditions.items() if holds}, numbers[after]))
    return states, steps


def is_explained(logs, always_logged, requests=()):
    """Any step may be hidden before the first line of a log, after its last line, or if it need not be logged.

    `requests` are the term, sender and receiver of each `ask` that the run has to send.
    """
    states, steps = explore()
    covers = {
        "candidate": {"term", "role=leader", "term with role=candidate"},
        "leader": {"term", "role=leader", "term with role=candidate"},
        "voted": {"term", "send vote"},
        "got": {"receive vote"},
        "restart": set(),
    }
    pending = [(0, (0,) * NODES)]
    seen = set(pending)
    while pending:
        state, positions = pending.pop()
        if all(position == len(log) for position, log in zip(positions, logs, strict=True)):
            asks = (packet for packet in states[state].packets if packet.message == "ask")
            if {(*ask.arguments, ask.sender.number, ask.receiver.number) for ask in asks}.issuperset(requests):
                return True
        moves = []
        for node, log in enumerate(logs):
            term, _, role = states[state].processes[0][node].values
            if log[positions[node] : positions[node] + 1] == [(role, term)]:
                moves.append((state, node, positions[node] + 1))
        for node, lines, obligations, after in steps[state]:
            log, position = logs[node], positions[node]
            if ("restart",) in lines:
                if position in (0, len(log)):
                    moves.append((after, node, position))
                if log[position : position + 1] == [("restart",)]:
                    moves.append((after, node, position + 1))
                continue
            unmet = obligations.intersection(always_logged)
            for end in range(position, len(log) + 1):
                is_interrupted = end > position and log[end : end + 1] == [("restart",)]
                # The line of a received message comes first, so it cannot be the one that is cut off.
                is_cut_off = (end == len(log) or is_interrupted) and (end == position or "receive vote" not in unmet)
                if not unmet or position == 0 or is_cut_off:
                    moves.append((after, node, end))
                if end == len(log) or log[end] not in lines:
                    break
                unmet = unmet - covers[log[end][0]]
        for after, node, position in moves:
            successor = after, (*positions[:node], position, *positions[node + 1 :])
            if successor not in seen:
                seen.add(successor)
                pending.append(successor)
    return False


@pytest.fixture(autouse=True)
def _trust_the_map(monkeypatch):
    """Take the map literally, as the oracle does, although these short logs often lack a required kind of line."""
    monkeypatch.setattr("oneleader.addons.logs.validate.list_lenient_readings", lambda *_: [])


def make_logs(rng):
    """Log a random run, and then perhaps add, remove and swap some lines."""
    _, steps = explore()
    logs, state = [[] for _ in range(NODES)], 0
    for _ in range(rng.randrange(4, 14)):
        changes = [step for step in steps[state] if step[3] != state]
        node, lines, _, state = rng.choice([step for step in changes if step[2]] * 3 + changes or steps[state])
        logs[node] += sorted(line for line in lines if line[0] != "follower")
    for _ in range(rng.choice([0, 1, 1, 2, 3])):
        node = rng.randrange(NODES)
        log, term, peer = logs[node], rng.randint(1, MAX_TERM), (node + rng.randint(1, NODES - 1)) % NODES
        line = rng.choice([("candidate", term), ("leader", term), ("voted", term, peer), ("got", term, peer)])
        removed = log.pop(rng.randrange(len(log))) if log and rng.random() < 0.5 else None
        if removed is None or rng.random() < 0.5:
            log.insert(rng.randint(0, len(log)), removed or line)
    return logs


def validate(folder, logs, always_logged, rules=RULES):
    (folder / "map.toml").write_text(f"always_logged = {always_logged}\n{rules}")
    for node, log in enumerate(logs):
        (folder / f"{node}.log").write_text("".join(" ".join(map(str, line)) + "\n" for line in log))
    files = [f"{node}={folder}/{node}.log" for node, log in enumerate(logs) if log]
    return api.validate_logs(api.parse(SPEC), folder / "map.toml", files, nodes=NODES)


@pytest.mark.exhaustive_cases("0", "1")
@pytest.mark.parametrize("seed", range(3))
def test_verdict_equals_exhaustive_search(seed, tmp_path):
    rng = random.Random(seed)
    answers = []
    while len(answers) < max(30, examples(60)):
        logs, always_logged = make_logs(rng), rng.choice(OBLIGATIONS)
        if any(logs):
            answers.append(validate(tmp_path, logs, always_logged).answer)
            expected = "explained" if is_explained(logs, always_logged) else "not explained"
            assert answers[-1] == expected, (logs, always_logged)
    assert min(answers.count("explained"), answers.count("not explained")) >= len(answers) // 6


def test_win_without_the_line_of_its_vote_is_rejected(tmp_path):
    logs = [[("candidate", 1), ("leader", 1)], [], []]
    assert not is_explained(logs, ["receive vote"])
    assert validate(tmp_path, logs, ["receive vote"]).answer == "not explained"


@pytest.mark.exhaustive_cases("lower term after a restart")
@pytest.mark.parametrize("is_forgotten", [False, True], ids=["last line", "lower term after a restart"])
def test_undone_vote_needs_its_request(is_forgotten, tmp_path):
    """Node 0 logs a vote that it never stores. The vote has no effect, but some node must have asked for it."""
    rng = random.Random(0)
    answers = []
    while len(answers) < 30:
        (_, *others), always_logged = make_logs(rng), ["term", "term with role=candidate"]
        term, peer = rng.randint(1, MAX_TERM), rng.randint(1, NODES - 1)
        own = [("boot", 0), ("unsynced", term, peer), *([("boot", 0)] if is_forgotten else [])]
        answers.append(validate(tmp_path, [own, *others], always_logged, RULES + CRASH_RULES).answer)
        expected = is_explained([[], *others], always_logged, [(term, peer, 0)])
        assert answers[-1] == ("explained" if expected else "not explained"), (own, others)
    assert min(answers.count("explained"), answers.count("not explained")) >= 3


@pytest.mark.parametrize(("receipts", "answer"), [([("got", 1, 0)], "not explained"), ([], "explained")])
def test_undone_vote_cannot_answer_a_request_that_follows_the_crash(receipts, answer, tmp_path):
    """Node 0 votes in term 1 after its crash. If node 1 receives that vote, its request of term 2 comes too late."""
    logs = [
        [("boot", 0), ("unsynced", 2, 1), ("restart",), ("granted", 1, 1)],
        [("boot", 0), ("candidate", 1), *receipts, ("candidate", 2)],
        [],
    ]
    assert validate(tmp_path, logs, ["term", "send vote"], RULES + CRASH_RULES + UNDATED_RULE).answer == answer


@pytest.mark.parametrize(("third_log", "answer"), [([("candidate", 1)], "not explained"), ([], "explained")])
def test_undone_vote_needs_its_request_before_the_crash_in_the_same_run(third_log, answer, tmp_path):
    """Node 1 wins term 1 before it asks in term 2. Unless node 2 voted for it, that needs node 0's later vote."""
    logs = [
        [("boot", 0), ("unsynced", 2, 1), ("restart",), ("granted", 1, 1)],
        [("candidate", 1), ("leader", 1), ("restart",), ("candidate", 2)],
        third_log,
    ]
    assert validate(tmp_path, logs, ["send vote"], RULES + CRASH_RULES + UNDATED_RULE).answer == answer


@pytest.mark.parametrize("always_logged", [[], ["send vote"]], ids=["nothing", "votes"])
def test_line_without_a_term_may_be_much_older_than_the_next_line(always_logged, tmp_path):
    logs = [[], [("candidate", 3)], [("granted", 1, 1), ("candidate", 40)]]
    assert validate(tmp_path, logs, always_logged, RULES + UNDATED_RULE).answer == "explained"


def test_file_that_begins_with_an_undone_line_is_not_rejected_for_its_order(tmp_path):
    (tmp_path / "map.toml").write_text(RULES + CRASH_RULES)
    texts = {"earlier.log": "unsynced 6 1\nboot 3\n", "later.log": "candidate 4\ncandidate 5\n"}
    texts["joined.log"] = "".join(texts.values())
    for name, text in texts.items():
        (tmp_path / name).write_text(text)

    def decide(*names):
        files = [f"0={tmp_path / name}" for name in names]
        return api.validate_logs(api.parse(SPEC), tmp_path / "map.toml", files, nodes=NODES).answer

    assert (decide("earlier.log", "later.log"), decide("joined.log")) == ("unknown", "explained")


def test_log_in_which_no_line_states_the_term_is_explained(tmp_path):
    terms = range(1, 21)
    wins = [line for term in terms for line in (("candidate", term), ("got", term, 1), ("leader", term), ("restart",))]
    logs = [wins, [("granted", term, 0) for term in terms], []]
    assert validate(tmp_path, logs, ["send vote"], RULES + UNDATED_RULE).answer == "explained"


@pytest.mark.parametrize(
    "logs",
    [
        [[("leader", 2)], [("leader", 2)], []],
        [[("voted", 2, 1), ("restart",), ("voted", 2, 2)], [], []],
        [[("candidate", 2), ("got", 2, 2)], [("candidate", 2), ("got", 2, 2)], []],
        [[("candidate", 2), ("restart",), ("candidate", 1)], [], []],
    ],
    ids=["two leaders", "two votes", "two received votes", "falling term"],
)
def test_direct_contradiction_needs_no_search(logs, tmp_path, monkeypatch):
    monkeypatch.setattr(Search, "explain", lambda _: pytest.fail("the search has run"))
    assert not is_explained(logs, [])
    assert validate(tmp_path, logs, []).answer == "not explained"


def test_contradiction_that_the_spec_allows_is_explained(tmp_path):
    (tmp_path / "map.toml").write_text(RULES)
    files = [tmp_path / "a.log", tmp_path / "b.log"]
    for file in files:
        file.write_text("leader 1\n")
    forgetful = api.parse(SPEC.replace("if t > term:", "if t >= term:"))
    assert api.validate_logs(forgetful, tmp_path / "map.toml", files, nodes=NODES).answer == "explained"
