"""Load a generated package from memory, for tests and simulation."""

import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from itertools import count
from types import ModuleType

from oneleader.codegen.python.module import map_python_names
from oneleader.codegen.python.predecessor import FILE as PREDECESSOR
from oneleader.spec.protocol import Protocol

_number = count()


@contextmanager
def load_modules(protocol: Protocol, texts: Mapping[str, str]) -> Iterator[dict[str, ModuleType]]:
    """Execute the modules in `texts`, yield the module of each process type, and unload them afterwards."""
    package = f"emitted_{next(_number)}"
    files = {kind: names["module"] for kind, names in map_python_names(protocol).items()}
    before = set(sys.modules)
    try:
        modules: dict[str, ModuleType] = {}
        order = sorted(texts, key=lambda name: (name != "__init__.py", name != "messages.py", name != PREDECESSOR))
        for name in order:
            if name in ("__main__.py", "testing.py") and name not in files.values():  # These only run nodes.
                continue
            qualified_name = package if name == "__init__.py" else f"{package}.{name.removesuffix('.py')}"
            module = modules[name] = ModuleType(qualified_name)
            module.__package__ = package
            if name == "__init__.py":
                module.__path__ = []
            sys.modules[qualified_name] = module
            if name != "__init__.py":  # Its exports would import the modules that are not loaded yet.
                exec(compile(texts[name], f"<{qualified_name}>", "exec", dont_inherit=True), module.__dict__)
        yield {kind: modules[file] for kind, file in files.items()}
    finally:
        for name in set(sys.modules) - before:
            if name.split(".")[0] == package:
                del sys.modules[name]
