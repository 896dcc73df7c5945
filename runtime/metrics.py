"""Add a node's metrics to a Prometheus registry."""

from oneleader.runtime.hosting.metrics import NodeCollector

__all__ = ["NodeCollector"]
