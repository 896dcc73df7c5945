"""The C compiler, for tests that compile models."""

import pytest

from oneleader.modelcheck.search.no_compiler import has_compiler

needs_compiler = pytest.mark.skipif(not has_compiler(), reason="there is no C compiler")
