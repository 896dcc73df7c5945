"""Encode a small cluster as one circuit, which serves the SAT solver, the random walks and the atoms alike.

No proof trusts this encoding. It has few numbers and few messages, and ignores partitions and the limits of faults.

| Module | Job |
|---|---|
| `gates` | The circuit, and the values of a spec as its literals |
| `domain` | The processes and the numbers of a cluster |
| `sorting` | Which messages a state holds |
| `state`, `step` | Expressions and statements |
| `cluster` | The initial state and the steps |
| `claims` | The properties |
| `solver` | SAT queries |
"""
