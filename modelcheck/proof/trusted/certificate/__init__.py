"""Define the contents of a proof certificate, and verify one without the search that produced it.

`layout` names the files, `manifest` reads the claims, and `recheck` is the entry point. The writer is not trusted, and
is in `explain`.
"""
