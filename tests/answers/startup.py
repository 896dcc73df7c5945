"""Wrap the solvers in an interpreter that a test has started, if it ever imports them.

This runs at the start of every such interpreter, so it imports next to nothing.
"""

import sys
from importlib.machinery import PathFinder, SourceFileLoader

SOLVERS = "oneleader.modelcheck.proof.trusted.solvers"


class WrappingLoader(SourceFileLoader):
    def exec_module(self, module):
        super().exec_module(module)
        store = type(sys)("store")
        SourceFileLoader("store", __file__.removesuffix("startup.py") + "store.py").exec_module(store)
        store.wrap_solvers(module)


class SolversFinder:
    @staticmethod
    def find_spec(name, path=None, target=None):
        if name != SOLVERS or (spec := PathFinder.find_spec(name, path)) is None:
            return None
        spec.loader = WrappingLoader(name, spec.origin)
        return spec


sys.meta_path.insert(0, SolversFinder)
