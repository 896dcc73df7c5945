"""The `--with-deployment` option. Users edit the deployment files, so they are never overwritten."""

from __future__ import annotations

from pathlib import Path

from oneleader.cli.output.console import fail, require_output
from oneleader.codegen.deployment.files import list_groups, render_deployment
from oneleader.codegen.python.template_values import RuntimeSupport
from oneleader.codegen.python.wheel import Wheel
from oneleader.modelcheck.semantics.initial_states import find_given_values
from oneleader.outputs import kinds
from oneleader.spec.protocol import Protocol


def require_deployment_folder(folder: Path | None) -> None:
    """Exit with status 2 if the value of the option is unusable."""
    if folder is not None and not folder.is_dir() and (folder.exists() or not folder.parent.is_dir()):
        fail(f"--with-deployment: {folder} is not a directory and cannot be created")


def plan_deployment(folder: Path | None, protocol: Protocol, wheel: Wheel, support: RuntimeSupport) -> dict[Path, str]:
    """Return the deployment files by path, if any are wanted. Exit with status 2 if a file in `folder` differs."""
    if folder is None:
        return {}
    sizes = tuple(group.count for group in list_groups(protocol, wheel.name))
    examples = dict(find_given_values(protocol, sizes) or ()) if protocol.assumptions else None
    files = {folder / file.name: file.text for file in render_deployment(protocol, wheel, support, examples)}
    for path, text in files.items():
        require_output(path, kinds.DEPLOYMENT, text.encode)
    return files
