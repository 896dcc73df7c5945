"""Find out whether a node can be generated from a spec."""

from oneleader.spec.protocol import Protocol


def find_generation_obstacle(protocol: Protocol) -> str | None:
    """Return why no node can be generated from a spec, or None if the generator accepts it."""
    # Most proofs never need the generator, which is slow to import.
    from oneleader.codegen.python.expressions import UnsupportedConstructError
    from oneleader.codegen.python.module import generate_modules

    try:
        generate_modules(protocol, ".runtime")
    except UnsupportedConstructError as problem:
        return f"code generation does not support {problem}"
    return None
