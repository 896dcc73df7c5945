"""Pass a spec to every command and function that gives a verdict on it."""

import os
from functools import partial
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.base.store import earlier_runs
from oneleader.modelcheck.evidence.table import EXIT_STATUS, Answer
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
    """Return the status of every entry point. `nodes` keeps the proofs and the comparison small.

    Each starts without stored results, because it would otherwise replay the run of an earlier one.
    """
    statuses = {}
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        patch.setattr(os, "execve", lambda *_: None)  # `run` would replace this process with the node.
        Path("spec.elect").write_text(text)
        Path("node.toml").write_text("")
        for name, enter in _list_entry_points(text, nodes).items():
            patch.setattr(earlier_runs, "cache_directory", partial(Path, folder, "results", name))
            statuses[name] = enter()
    return statuses


def _list_entry_points(text, nodes):
    size = () if nodes is None else ("--nodes", str(nodes))
    return {
        "check": partial(run_command, "check", "spec.elect"),
        "api.check": partial(call, api.check),
        "prove": partial(run_command, "prove", "spec.elect", *size),
        "report": partial(run_command, "report", "spec.elect", "--out", "report.html", *size),
        "compare": partial(run_command, "compare", "spec.elect", "--trials", "20", "--samples", "2", *size),
        "generate": partial(run_command, "generate", "spec.elect", "--out", "elector"),
        "api.generate": partial(call, api.generate, "package"),
        "bundle": partial(run_command, "bundle", "spec.elect", "--out", "dist"),
        "explorer": partial(_check_in_explorer, text),
        "run": partial(run_command, "run", "node.toml", "--spec", "spec.elect", "--", "true"),
    }


def _check_in_explorer(text):
    return EXIT_STATUS[Answer(check_spec(Settings(name="spec.elect", text=text), lambda _: None).answer)]
