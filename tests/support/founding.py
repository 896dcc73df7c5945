"""Create the state files of a cluster that has small tokens, so that a test need not start all of its members."""

from pathlib import Path

import msgspec

from oneleader.runtime.cluster import admission
from oneleader.runtime.configuration.reading import load_settings
from oneleader.runtime.node.lifecycle.state_file import open_state
from oneleader.runtime.protocol.notes import Founding


def found(settings, process):
    """Give a node that has no state file that of a founder which has taken no step yet, and return `settings`."""
    if not (path := Path(settings.config.state)).exists():
        with open_state(settings, process, path) as storage:
            storage.store({admission.ROW: msgspec.msgpack.encode(Founding(()))})
    return settings


def found_members(config, processes, *names):
    for name in names:
        settings = load_settings(config, processes, name)
        found(settings, processes[settings.me.kind])
