"""Packages of `production_register` and of the guide's edit, and a test cluster of either."""

import asyncio
import contextlib
import importlib

from oneleader.codegen.python.template_values import RuntimeSupport
from oneleader.spec.recipe import apply_diff
from tests.docs.markdown import blocks_of
from tests.paths import ROOT
from tests.runtime.node.application.package_support import write_package

SPEC = ROOT / "spec/protocols/production_register.elect"
GUIDE = ROOT / "docs/how-to/keep-a-checkpoint.md"
SUPPORT = RuntimeSupport("", ("term", "voted_for"), restored=("stored",))
ENTRY = ("stored_term", "stored_version", "stored_value")


def add_second_number():
    (diff,) = blocks_of("diff", (GUIDE,))
    return apply_diff(SPEC.read_text(encoding="utf-8"), diff.text)


def read_guide_file(name):
    return GUIDE.read_text(encoding="utf-8").partition(f" file={name}\n")[2].partition("```")[0]


def write_packages(directory):
    (edit := directory / "my.elect").write_text(add_second_number())
    write_package(SPEC, directory / "register_elector", SUPPORT)
    write_package(edit, directory / "pair_elector", SUPPORT)
    write_package(ROOT / "docs/examples/log_store/freshest.elect", directory / "log_elector")


def run_with_leader(scenario, package="register_elector", size=3, settings=None):
    """Call `scenario` with a cluster that node1 leads, and with its elections."""
    election_type = importlib.import_module(package).AsyncElection
    cluster_type = importlib.import_module(f"{package}.testing").AsyncCluster

    async def run():
        async with cluster_type(size, settings, timeout=120) as cluster, contextlib.AsyncExitStack() as stack:
            nodes = [await stack.enter_async_context(election_type(cluster.config(name))) for name in cluster.names]
            await cluster.elect("node1")
            await cluster.advance(0.1)
            await scenario(cluster, *nodes)

    asyncio.run(run())


def read(election):
    outputs = election.snapshot().outputs
    return outputs.committed_version, outputs.committed_value
