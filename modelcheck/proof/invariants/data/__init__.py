"""Find an invariant for the properties of an election's application data, over the runs that are sorted by term.

In such a run, a deposed leader takes no further step, so clauses have to describe only the latest term. There are too
many clauses to track, so each is generalized from a counterexample to induction (CTI).

| Stage | Modules |
|---|---|
| Encode small clusters as circuits | `world` |
| Guess how runs can be sorted | `order`, `notices` |
| Choose the atoms | `messages`, `columns`, `lists`, `comparisons`, `facts`, `atoms`, `quorum_atoms`, `frames` |
| Evaluate them on random walks | `engine`, `samples`, `tables` |
| Find and read CTIs | `instances`, `queries`, `counterexamples` |
| Learn clauses | `clause`, `learner`, `search` |
| Pass on the result, or what stands in its way | `proposal`, `obstacle` |
| Give the same hints for a file of clauses | `hypotheses` |
"""
