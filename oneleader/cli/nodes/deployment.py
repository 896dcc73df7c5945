"""The `--with-deployment` option. Users edit the deployment files, so they are never overwritten."""

from __future__ import annotations

from pathlib import Path

from oneleader.cli.output.console import fail, require_output
from oneleader.codegen.deployment.files import list_groups, render_deployment
from oneleader.codegen.python.wheel import Wheel
from oneleader.modelcheck.semantics.initial_states import find_given_values
from oneleader.outputs import kinds
from oneleader.spec.protocol import Protocol


def plan_deployment(folder: Path, protocol: Protocol, wheel: Wheel) -> dict[Path, str]:
    """Return the deployment files by path. Exit with status 2 if `folder` is unusable or a file there differs."""
    if not folder.is_dir() and (folder.exists() or not folder.parent.is_dir()):
        fail(f"--with-deployment: {folder} is not a directory and cannot be created")
    sizes = tuple(group.count for group in list_groups(protocol, wheel.name))
    examples = dict(find_given_values(protocol, sizes) or ()) if protocol.assumptions else None
    files = {folder / file.name: file.text for file in render_deployment(protocol, wheel, examples)}
    for path, text in files.items():
        require_output(path, kinds.DEPLOYMENT, text.encode)
    return files
