"""Format the results of `prove`, `recheck` and `bmc`. The modules for `recheck` import no search."""
