"""The optional services that `runtime.at_work` runs beside a node: member administration and hosted locks."""
