"""Work that outlives a process: the checkpoints of `--resume`, and the results that later commands reuse."""
