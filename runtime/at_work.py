"""Run a node with everything that its configuration asks for."""

from oneleader.runtime.hosting.running import run_node

__all__ = ["run_node"]
