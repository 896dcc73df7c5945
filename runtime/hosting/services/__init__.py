"""The optional services that `runtime.hosting.running` runs beside a node: member administration and hosted locks."""
