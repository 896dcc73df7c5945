"""Execute the models of the runtime's layers on concrete nodes."""

from collections import namedtuple
from itertools import combinations, product

from oneleader.modelcheck.proof.trusted.runtime_models.bootstrap import Bootstrap
from oneleader.modelcheck.proof.trusted.runtime_models.formulas import FiniteUniverse
from oneleader.modelcheck.proof.trusted.runtime_models.lease import Lease
from oneleader.modelcheck.proof.trusted.runtime_models.membership import MembershipChange
from oneleader.modelcheck.proof.trusted.runtime_models.reconfiguration import Reconfiguration
from oneleader.modelcheck.proof.trusted.runtime_models.rejoin import Rejoin


class DisabledStepError(Exception):
    pass


class Run:
    """A run that is written as a script, such as `elect a1; tick 4`. A method `do_NAME` takes each line's steps."""

    def __init__(self, model):
        self.model, self.state = model, model.initial()
        assert all(model.axioms().values())

    def take(self, step, *arguments):
        is_enabled, self.state = getattr(self.model, step)(self.state, *arguments)
        if not is_enabled:
            raise DisabledStepError(step)

    def play(self, script):
        """Take the steps, and return the claims that are false afterwards."""
        for line in script.split(";"):
            name, *words = line.split()
            arguments = [int(word) if word.isdecimal() else word for word in words]
            if hasattr(self, f"do_{name}"):
                getattr(self, f"do_{name}")(*arguments)
            else:
                self.take(name, *arguments)
        return self.list_false_claims()

    def list_false_claims(self):
        return [name for name, holds in self.model.claims(self.state).items() if not holds]


def list_subsets(nodes, size):
    return ["".join(subset) for subset in combinations(nodes, size)]


def find_common(nodes, others):
    return next((node for node in nodes if node in others), nodes[0])


Ask = namedtuple("Ask", "session sent_at")
Grant = namedtuple("Grant", "ask grantor duration")


class LeaseRun(Run):
    """Nodes a, b and c with exact clocks. The session `b2` belongs to b and has the token 2. A block stops in 1."""

    def __init__(self, flaw=""):
        self.asks, self.grants = [], []
        sessions = [f"{node}{token}" for node in "abc" for token in (1, 2, 3)]
        sorts = {"Node": "abc", "Quorum": list_subsets("abc", 2), "Session": sessions}
        fixed = {
            "ratio": lambda: 1,
            "member": lambda node, quorum: node in quorum,
            "common": find_common,
            "owner": lambda session: session[0],
            "token": lambda session: int(session[1]),
            "stop": lambda _: 1,
            "asker": lambda ask: ask.session,
            "sent_at": lambda ask: ask.sent_at,
            "answers": lambda grant: grant.ask,
            "grantor": lambda grant: grant.grantor,
            "duration": lambda grant: grant.duration,
            "first_longest": lambda _: 4,
            "any_session": lambda: "c3",
            "any_quorum": lambda: "ab",
            "any_grant": lambda: Grant(Ask("c3", 0), "c", 0),
        }
        super().__init__(Lease(FiniteUniverse({**sorts, "Ask": self.asks, "Grant": self.grants}), fixed, flaw))

    def do_elect(self, session, quorum):
        """Begin a session, and obtain grants for 4 from a quorum."""
        self.asks.append(ask := Ask(session, self.state.clock(session[0])))
        self.take("begin", session)
        self.take("ask", ask)
        for node in quorum:
            self.grants.append(Grant(ask, node, 4))
            self.take("grant", self.grants[-1])

    def do_act(self, session, end):
        grants = [grant for grant in self.grants if grant.ask.session == session]
        for grant in grants:
            self.take("count", grant, end)
        self.take("confirm", session, "".join(grant.grantor for grant in grants), end)
        self.take("enter", session)

    def do_tick(self, elapsed, elapsed_at_a=None):
        self.take("tick", lambda node: elapsed_at_a if node == "a" and elapsed_at_a else elapsed)


class RejoinRun(Run):
    def __init__(self, flaw="", nodes="abcde"):
        self.half, quorums = (len(nodes) + 1) // 2, list_subsets(nodes, len(nodes) // 2 + 1)
        sorts = {"Node": nodes, "Quorum": quorums, "Half": list_subsets(nodes, self.half), "Int": range(3)}
        fixed = dict.fromkeys(("member", "in_half"), lambda node, nodes: node in nodes)
        fixed |= {"common": find_common, "meeting": find_common, "any_quorum": lambda: quorums[0]}
        super().__init__(Rejoin(FiniteUniverse(sorts), fixed, flaw))

    def do_collect(self, candidate, voters):
        for voter in voters:
            self.take("adopt", voter, self.state.term(candidate))
            self.take("vote", voter, candidate)
            self.take("count", candidate, voter, self.state.incarnation(voter))

    def do_ask(self, node, peers):
        for peer in peers:
            self.take("report", peer, node)
            self.take("receive_report", node, peer, self.state.term(peer))

    def do_rejoin(self, node, first, second):
        self.play(f"ask {node} {first}; start_round_2 {node} {first}; ask {node} {second}; finish {node} {second}")


class BootstrapRun(Run):
    """The last node has a wrong clock, which shows the right time unless a script says otherwise."""

    def __init__(self, flaw="", nodes="abc", tolerance=1):
        self.nodes = nodes
        fixed = {"is_wrong": lambda node: node == nodes[-1], "tolerance": lambda: tolerance}
        super().__init__(Bootstrap(FiniteUniverse({"Node": nodes, "Int": range(12)}), fixed, flaw))

    def do_meet(self, node, peers):
        for peer in peers:
            self.take("hear", node, peer, self.state.birth(peer))

    def do_ask(self, node, peers, time=None):
        time = self.state.now() if time is None else time
        for peer in peers:
            self.take("report", peer, self.state.nonce(node), time)
            self.take("confirm", node, peer, self.state.nonce(node), time)

    def do_conclude(self, node, absent):
        """Found the cluster at the earliest time that the node has collected."""
        peers = [peer for peer in self.nodes if peer not in (node, absent)]
        floor = min(self.state.time(node, peer) for peer in peers)
        self.take("found", node, absent, self.state.now(), floor, node, peers[0])


Configuration = namedtuple("Configuration", "members version")
Quorum = namedtuple("Quorum", "nodes configuration")
Session = namedtuple("Session", "owner token base source")


class ReconfigurationRun(Run):
    """Nodes a to e, of which a, b and c found the cluster. A node stands for its latest session."""

    def __init__(self, flaw=""):
        genesis = Session("", 0, Configuration("abc", 0), None)
        self.sorts = {"Node": "abcde", "Session": [genesis], "Configuration": [], "Quorum": []}
        self.sessions = {}
        self._declare(genesis.base)
        fixed = {
            "member": lambda node, quorum: node in quorum.nodes,
            "quorum_of": lambda quorum: quorum.configuration,
            "near": lambda one, other: len({*one.members} ^ {*other.members}) <= 1,
            "common": lambda one, other: find_common(one.nodes, other.nodes),
            "version": lambda configuration: configuration.version,
            "token": lambda session: session.token,
            "base": lambda session: session.base,
            "source": lambda session: session.source or genesis,
            "genesis": lambda: genesis,
            "any_quorum": lambda: self.sorts["Quorum"][0],
        }
        super().__init__(Reconfiguration(FiniteUniverse(self.sorts), fixed, flaw))

    def _declare(self, configuration):
        majorities = list_subsets(configuration.members, len(configuration.members) // 2 + 1)
        self.sorts["Configuration"].append(configuration)
        self.sorts["Quorum"] += (Quorum(nodes, configuration) for nodes in majorities)

    def _find_quorum(self, nodes, configuration):
        assert Quorum(nodes, configuration) in self.sorts["Quorum"]
        return Quorum(nodes, configuration)

    def do_elect(self, node, token, voters):
        session = self.sessions[node] = Session(node, token, self.state.held(node), self.state.held_from(node))
        self.sorts["Session"].append(session)
        self.take("stand", node, session)
        for voter in voters:
            self.take("vote", voter, session)
        self.take("win", session, self._find_quorum(voters, session.base))

    def do_publish(self, leader, nodes):
        for node in nodes:
            self.take("adopt", node, self.sessions[leader], self.state.current(self.sessions[leader]))
            self.take("acknowledge", node)

    def do_grant(self, leader, nodes):
        for node in nodes:
            self.take("grant", node, self.sessions[leader])

    def do_change(self, leader, members, quorum):
        old = self.state.current(self.sessions[leader])
        self._declare(new := Configuration(members, old.version + 1))
        self.take("change", self.sessions[leader], new, *[self._find_quorum(quorum, old)] * 2)


Members = namedtuple("Members", "nodes origin")
Publication = namedtuple("Publication", "author version configuration")
Candidacy = namedtuple("Candidacy", "owner token base")


class MembershipRun(Run):
    """Nodes a to f, of which a to d found the cluster. A node stands for its latest session."""

    def __init__(self, flaw=""):
        first = Publication(Candidacy("", 0, None), 0, Members("abcd", None))
        self.sorts = {"Node": "abcdef", "Int": range(4), "Session": [first.author], "Publication": [first]}
        self.sorts |= {"Configuration": [], "Quorum": []}
        self.sessions = {}
        self._declare(first.configuration)
        fixed = {
            "member": lambda node, quorum: node in quorum.nodes,
            "quorum_of": lambda quorum: quorum.configuration,
            "near": lambda one, other: len({*one.nodes} ^ {*other.nodes}) <= 1,
            "common": lambda one, other: find_common(one.nodes, other.nodes),
            "token": lambda session: session.token,
            "base": lambda session: session.base or first,
            "author": lambda publication: publication.author,
            "version": lambda publication: publication.version,
            "configuration": lambda publication: publication.configuration,
            "origin": lambda configuration: configuration.origin or first,
            "first": lambda: first,
            "any_quorum": lambda: self.sorts["Quorum"][0],
        }
        super().__init__(MembershipChange(FiniteUniverse(self.sorts), fixed, flaw))

    def list_false_claims(self):
        """Test the conclusion of the induction, because its steps may all hold in a flawed run."""
        pairs = product(self.sorts["Session"], repeat=2)
        return [pair for pair in pairs if not self.model.state_uniqueness(self.state, *pair).holds]

    def _declare(self, members):
        self.sorts["Configuration"].append(members)
        self.sorts["Quorum"] += (
            Quorum(nodes, members) for nodes in list_subsets(members.nodes, len(members.nodes) // 2 + 1)
        )

    def _find_quorum(self, nodes, publication):
        assert Quorum(nodes, publication.configuration) in self.sorts["Quorum"]
        return Quorum(nodes, publication.configuration)

    def do_elect(self, node, token, voters):
        session = self.sessions[node] = Candidacy(node, token, self.state.held(node))
        self.sorts["Session"].append(session)
        self.take("stand", node, session)
        for voter in voters:
            self.take("vote", voter, session)
        self.take("win", session, self._find_quorum(voters, session.base))

    def do_restamp(self, leader):
        session = self.sessions[leader]
        self.sorts["Publication"].append(session.base._replace(author=session))
        self.take("restamp", session, self.sorts["Publication"][-1])

    def do_publish(self, leader, nodes):
        for node in nodes:
            self.take("adopt", node, self.state.current(self.sessions[leader]))

    def do_commit(self, leader, nodes):
        self.do_publish(leader, nodes)
        for node in nodes:
            self.take("acknowledge", node, self.state.held(node).version)

    def do_change(self, leader, nodes, quorum):
        session = self.sessions[leader]
        old = self.state.current(session)
        self._declare(members := Members(nodes, old))
        self.sorts["Publication"].append(new := Publication(session, old.version + 1, members))
        self.take("change", session, new, self._find_quorum(quorum, old))
