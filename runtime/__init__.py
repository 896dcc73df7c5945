"""The runtime library of generated nodes. It does not depend on the model checker.

Applications and generated code import modules at this level, or the manual names them, so their paths must not change.
That also applies to the clients in `coordination`, to `addresses`, `tcp` and `tls` in `transport`, and to `cluster`,
`record` and `world` in `simulation`. Everything else is internal, and belongs in the package whose docstring describes
it. An internal module that moves gets an entry in `base.moved_modules`.
"""

import sys

from oneleader.runtime.base.moved_modules import MOVED_MODULES
from oneleader.runtime.base.redirects import MovedModuleImporter

sys.meta_path.insert(0, MovedModuleImporter(__name__, MOVED_MODULES))
