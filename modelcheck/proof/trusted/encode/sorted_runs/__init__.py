"""Prove an invariant over only those runs whose steps are sorted by term. `docs/maintainers/sorted-runs.md` says why
that is sound, and numbers the conditions to which these modules refer.

- `order` says how runs are sorted. It is a guess, which a certificate records.
- `keys` finds the number by which each step is sorted, and refuses an order that does not fit the spec.
- `conditions` builds the obligations that justify the order.
- `rule` restricts the induction to the sorted runs.
"""
