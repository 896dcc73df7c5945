"""The `--with-deployment` option. Users edit the deployment files, so they are never overwritten."""

from functools import partial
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


def require_deployment_folder(folder: Path | None, protocol: Protocol, wheel: Wheel) -> None:
    """Exit with status 2 if `folder` is unusable, or has a file that differs whatever the proofs will show.

    They decide only some comments, so a file that differs only in comments is left to `plan_deployment`.
    """
    if folder is None:
        return
    if not folder.is_dir() and (folder.exists() or not folder.parent.is_dir()):
        fail(f"--with-deployment: {folder} is not a directory and cannot be created")
    for path, text in _render_files(folder, protocol, wheel, NodeRules(None, "")).items():
        require_output(path, kinds.DEPLOYMENT, partial(_predict_content, path, text.encode()))


def _predict_content(path: Path, rendered: bytes) -> bytes:
    def list_settings(content: bytes) -> list[bytes]:
        return [line for line in content.splitlines() if line and not line.lstrip().startswith(b"#")]

    existing = path.read_bytes()
    return existing if list_settings(existing) == list_settings(rendered) else rendered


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
    files = _render_files(folder, protocol, wheel, find_node_rules(protocol, support))
    for path, text in files.items():
        require_output(path, kinds.DEPLOYMENT, text.encode)
    return files


def _render_files(folder: Path, protocol: Protocol, wheel: Wheel, rules: NodeRules) -> dict[Path, str]:
    sizes = tuple(group.count for group in list_groups(protocol, wheel.name))
    examples = dict(find_given_values(protocol, sizes) or ()) if protocol.assumptions else None
    return {folder / file.name: file.text for file in render_deployment(protocol, wheel, rules, examples)}
