"""Assemble the files of the Python package for a protocol."""

from oneleader.codegen.python.canonical import format_module
from oneleader.codegen.python.interface import has_register, render_inputs, render_outputs
from oneleader.codegen.python.module import Module, generate_modules
from oneleader.codegen.python.names import EXPORTS, REGISTER_EXPORTS, module_name
from oneleader.codegen.python.predecessor import generate_predecessor_module
from oneleader.codegen.python.quoting import escape_docstring, fill_docstring, source_name
from oneleader.codegen.python.template_values import UNCHECKED, RuntimeSupport
from oneleader.spec.analysis.upgrade import SpecChange
from oneleader.spec.protocol import Protocol

Follows = tuple[SpecChange, bool]
"""How a spec takes over the state of its predecessor, and whether nodes of both may run at the same time."""


INPUTS_SUMMARY = "The inputs of the spec. Each returns whether its guard was true, once its step is on disk."
MAX_DOCSTRING_COLUMNS = 117
"""The maximum length of a line that follows the opening quotes of a docstring."""


def generate_package(
    protocol: Protocol,
    runtime: str = "oneleader.runtime",
    follows: Follows | None = None,
    support: RuntimeSupport = UNCHECKED,
) -> tuple[Module, ...]:
    """Return the formatted modules of a package, which import the runtime from the package `runtime`.

    Raises:
        UnsupportedConstructError: The spec uses an unsupported construct.
    """
    predecessors = (
        () if follows is None else (generate_predecessor_module(follows[0], runtime, side_by_side=follows[1]),)
    )
    modules = (
        Module("__init__.py", _render_init(protocol, runtime)),
        Module("__main__.py", _render_main(protocol, runtime)),
        *(
            []
            if "testing" in _list_processes(protocol)[0]
            else [Module("testing.py", _render_testing(protocol, runtime))]
        ),
        *generate_modules(protocol, runtime, follows=follows is not None, support=support),
        *predecessors,
    )
    first_party = [runtime.split(".")[0]] if not runtime.startswith(".") else []
    return tuple(Module(module.name, format_module(module.text, first_party)) for module in modules)


def _render_init(protocol: Protocol, runtime: str) -> str:
    description = f": {escape_docstring(protocol.description).rstrip()}" if protocol.description else ""
    summary = fill_docstring(protocol.name + description, MAX_DOCSTRING_COLUMNS)
    modules, listed = _list_processes(protocol)
    errors = REGISTER_EXPORTS if has_register(protocol) else ()
    error_import = f"from {runtime}.protocol.register.errors import {', '.join(errors)}" if errors else ""
    return f'''"""{summary}

Generated from {source_name(protocol)} by Oneleader."""

from collections.abc import Mapping, Set
from dataclasses import dataclass
from typing import Any, Literal

from . import {", ".join(modules)}
from {runtime}.protocol.process import Process
from {runtime}.configuration.reading import ConfigError
from {runtime}.hosting.election import BaseAsyncElection, BaseAsyncInputs, BaseElection, BaseInputs
from {runtime}.node.api import Node, NodeFailedError, NotParticipatingError, Snapshot
{error_import}
from {runtime}.node.term import Term
from {runtime}.hosting.threads import Leading

__all__ = [{", ".join(f'"{name}"' for name in sorted((*EXPORTS, *errors)))}]

_PROCESSES: dict[str, Process[Any, Any]] = {{{listed}}}


@dataclass(frozen=True, kw_only=True)
class Outputs:
    """The variables that the spec marks with `output`. A process appears as its name."""{render_outputs(protocol)}


class AsyncInputs(BaseAsyncInputs):
    """{INPUTS_SUMMARY}"""{render_inputs(protocol, is_async=True)}


class Inputs(BaseInputs):
    """{INPUTS_SUMMARY}"""{render_inputs(protocol, is_async=False)}


class AsyncElection(BaseAsyncElection[AsyncInputs, Outputs]):
    """Run a node in the current event loop, configured by a TOML file, a mapping or environment variables."""

    processes = _PROCESSES
    inputs_type = AsyncInputs
    outputs_type = Outputs


class Election(BaseElection[Inputs, Outputs]):
    """Run a node in a background thread, configured by a TOML file, a mapping or environment variables."""

    processes = _PROCESSES
    inputs_type = Inputs
    outputs_type = Outputs
'''


def _list_processes(protocol: Protocol) -> tuple[list[str], str]:
    """Return the modules of the process types, and the entries of a dictionary with the `PROCESS` of each."""
    modules = [module_name(kind.name) for kind in protocol.kinds]
    entries = (f'"{kind.name}": {module}.PROCESS' for kind, module in zip(protocol.kinds, modules, strict=True))
    return modules, ", ".join(entries)


def _render_main(protocol: Protocol, runtime: str) -> str:
    modules, listed = _list_processes(protocol)
    return f'''"""Run a node of {protocol.name}: python -m PACKAGE node.toml

Generated from {source_name(protocol)} by Oneleader."""

import sys

from . import {", ".join(modules)}
from {runtime}.cli.main import main


def run() -> int:
    """Run the command line and return its exit status."""
    return main({{{listed}}})


if __name__ == "__main__":
    sys.exit(run())
'''


def _render_testing(protocol: Protocol, runtime: str) -> str:
    return f'''"""Clusters for testing a service that uses this package. They need no ports or files.

Generated from {source_name(protocol)} by Oneleader."""

from . import _PROCESSES
from {runtime}.testing.cluster import BaseAsyncCluster, BaseCluster


class AsyncCluster(BaseAsyncCluster):
    """Real nodes on a simulated network, for a service that shares the event loop of its test."""

    processes = _PROCESSES


class Cluster(BaseCluster):
    """Real nodes on a simulated network, for a service that runs in other threads than its test."""

    processes = _PROCESSES
'''
