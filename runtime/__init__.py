"""The runtime library of generated nodes. It does not depend on the model checker.

The modules at this level are the ones that applications and generated code import, so their paths must not change. A
generated package carries its own copy of the runtime, in which an old path cannot be redirected. That also applies to
the clients in `coordination`, to `addresses`, `tcp` and `tls` in `transport`, and to `cluster`, `record` and `world` in
`simulation`. Everything else is internal, and belongs in the package whose docstring describes it.
"""

import sys

from oneleader.runtime.base.moved_modules import MOVED_MODULES
from oneleader.runtime.base.redirects import MovedModuleImporter

sys.meta_path.insert(0, MovedModuleImporter(__name__, MOVED_MODULES))
