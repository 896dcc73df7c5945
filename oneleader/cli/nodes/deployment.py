"""The `--with-deployment` option. Users edit the deployment files, so they are never overwritten."""

from __future__ import annotations

from pathlib import Path

from oneleader.cli.output.console import fail, require_output
from oneleader.codegen.deployment.files import NodeRules, list_groups, render_deployment
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.package import generate_package
from oneleader.codegen.python.template_values import RuntimeSupport
from oneleader.codegen.python.wheel import Wheel
from oneleader.modelcheck.semantics.initial_states import find_given_values
from oneleader.outputs import kinds
from oneleader.runtime.configuration.exclusion import explain_overlap
from oneleader.runtime.configuration.first_start import choose_first_start
from oneleader.runtime.configuration.schema import Config
from oneleader.spec.protocol import Protocol


def require_deployment_folder(folder: Path | None) -> None:
    """Exit with status 2 if the value of the option is unusable."""
    if folder is not None and not folder.is_dir() and (folder.exists() or not folder.parent.is_dir()):
        fail(f"--with-deployment: {folder} is not a directory and cannot be created")


def find_node_rules(protocol: Protocol, support: RuntimeSupport) -> NodeRules:
    """Apply the node's own rules to the generated code, so that the files cannot disagree with it."""
    sizes = {group.kind: group.count for group in list_groups(protocol, protocol.name)}
    files = {module.name: module.text for module in generate_package(protocol, support=support)}
    with load_modules(protocol, files) as modules:
        processes = {kind: module.PROCESS for kind, module in modules.items()}
        founders = tuple(f"{kind}1" for kind, process in processes.items() if process.founders)
        config = choose_first_start(Config(protocol.name, "", "", founders=founders), processes)
        return NodeRules(config.bootstrap, explain_overlap(processes, sizes))


def plan_deployment(folder: Path | None, protocol: Protocol, wheel: Wheel, support: RuntimeSupport) -> dict[Path, str]:
    """Return the deployment files by path, if any are wanted. Exit with status 2 if a file in `folder` differs."""
    if folder is None:
        return {}
    sizes = tuple(group.count for group in list_groups(protocol, wheel.name))
    examples = dict(find_given_values(protocol, sizes) or ()) if protocol.assumptions else None
    files = {
        folder / file.name: file.text
        for file in render_deployment(protocol, wheel, find_node_rules(protocol, support), examples)
    }
    for path, text in files.items():
        require_output(path, kinds.DEPLOYMENT, text.encode)
    return files
