"""Specs and helpers that `test_mutants.py` shares with other test modules."""

import sys
from collections.abc import Mapping
from pathlib import Path
from types import ModuleType

import pytest


def of_modules(text: str, folder: Path, modules: Mapping[str, ModuleType]) -> ModuleType:
    """The test as a module, of a package that is loaded."""
    package = next(iter(modules.values())).__package__
    module = ModuleType("test_p_steps")
    module.__file__ = str(folder / "test_p_steps.py")
    sys.modules[module.__name__] = module
    try:
        exec(compile(text.replace("from p.", f"from {package}."), module.__file__, "exec"), module.__dict__)
    finally:
        del sys.modules[module.__name__]
    return module


def is_found(test: ModuleType) -> bool:
    """Whether any listed step is not that of the package."""
    try:
        for number, line in test.LINES:
            test.compare(line, str(number))
    except Exception, pytest.fail.Exception:  # whatever a mistake leads to
        return True
    return False
