"""Read a node's configuration file."""

from oneleader.runtime.configuration.reading import read_settings

__all__ = ["read_settings"]
