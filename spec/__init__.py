"""The specification language: parsing and type checking of spec text into an immutable `Protocol`.

The modules beside this file define the data that every stage shares, above all the `syntax` tree, the typed `protocol`
and `diagnostics`. Text passes through `parsing`, `typechecking` and `linting`, and `typechecking.typecheck` runs all
three. `analysis` answers questions about a `Protocol`, `lowering` rewrites it, and `formatting` prints it.
"""
