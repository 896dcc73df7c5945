"""Prove elections that count votes in an integer, as in `votes := votes + 1`.

A proof for any number of processes cannot count, so `rewrite` turns each counter that `analysis` finds into the set of
the senders that it has counted. The counter is the size of that set as long as no sender is counted twice. `prove`
therefore combines two ordinary proofs:

- The counting lemma states that no sender is counted twice. It is proved on the requested network, because it usually
  depends on messages not being duplicated. `candidates` supplies its clauses.
- The spec with sets has the safety properties. This proof may assume a weaker network.

If the lemma is false for a counter, each test of that counter is given an arbitrary outcome instead. That only adds
behaviours, so it is enough for a counter on which safety does not depend.
"""
