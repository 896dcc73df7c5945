"""The manual's procedure for changing the number of nodes of a spec with fixed members."""

import asyncio

import pytest

from oneleader import AsyncElection
from oneleader.codegen.python.package import generate_package
from oneleader.codegen.python.template_values import RuntimeSupport
from oneleader.spec.typechecking.typecheck import load
from oneleader.tools.simulate.runs import load_processes
from tests.paths import ROOT
from tests.runtime.cluster.admission_support import list_first, wipe
from tests.runtime.replica.lease.cluster_support import open_cluster

pytestmark = pytest.mark.slow

MARGIN = 1_000_000


@pytest.mark.parametrize(
    ("name", "rejoins"), [("production", True), ("priority", True), ("prevote", True), ("raft", True), ("raft", False)]
)
def test_cluster_grows_and_shrinks_by_starting_over(name, rejoins, tmp_path):
    protocol, _ = load(ROOT / "spec" / "protocols" / f"{name}.elect")
    # Other tests prove that these specs allow rejoining.
    support = RuntimeSupport("", ("term", "voted_for") if rejoins else None)
    modules = generate_package(protocol, "oneleader.runtime", None, support)

    async def main(election_class):
        async with open_cluster(tmp_path, 5, election_class=election_class, bootstrap="disposable") as cluster:
            floor = 0
            for size in (1, 3, 5, 3, 1):
                members = list_first(cluster, size)
                settings = {"members": members, "exclusive": name != "prevote", "tokens-above": floor}
                if name == "priority":
                    settings["given"] = {"priority": dict.fromkeys(members, 1)}
                await asyncio.gather(*(cluster.start(member, **settings) for member in members))
                _, token = await cluster.wait_for_leader()
                assert token > floor
                floor = token + MARGIN if rejoins else 0
                await wipe(cluster, tmp_path, *members)

    with load_processes(protocol, {module.name: module.text for module in modules}) as processes:
        asyncio.run(main(type("Election", (AsyncElection,), {"processes": processes})))
