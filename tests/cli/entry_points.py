"""Pass a spec to every command and function that gives a verdict on it."""

import os
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.search.verdict import EXIT_STATUS, Answer
from oneleader.tools.explorer.settings import Settings
from oneleader.tools.explorer.verdict import check_spec
from tests.support.commands import run_cli


def run_command(*arguments):
    return run_cli(*arguments).returncode


def call(function, *arguments, **options):
    try:
        result = function(api.load("spec.elect"), *arguments, **options)
    except api.UnsafeSpecError:
        return 1
    except api.InputError:
        return 2
    return getattr(result, "exit_status", 0)


def collect_statuses(text, folder, *, nodes=None):
    """Return the status of every entry point. `nodes` keeps the proofs and the comparison small."""
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        patch.setattr(os, "execve", lambda *_: None)  # `run` would replace this process with the node.
        return _collect_statuses(text, nodes)


def _collect_statuses(text, nodes):
    Path("spec.elect").write_text(text)
    Path("node.toml").write_text("")
    size = () if nodes is None else ("--nodes", str(nodes))
    return {
        "check": run_command("check", "spec.elect"),
        "api.check": call(api.check),
        "prove": run_command("prove", "spec.elect", *size),
        "report": run_command("report", "spec.elect", "--out", "report.html", *size),
        "compare": run_command("compare", "spec.elect", "--trials", "20", "--samples", "2", *size),
        "generate": run_command("generate", "spec.elect", "--out", "elector"),
        "api.generate": call(api.generate, "package"),
        "bundle": run_command("bundle", "spec.elect", "--out", "dist"),
        "explorer": EXIT_STATUS[Answer(check_spec(Settings(name="spec.elect", text=text), lambda _: None).answer)],
        "run": run_command("run", "node.toml", "--spec", "spec.elect", "--", "true"),
    }
