"""The folder in which tests keep work for later runs. It is outside the checkout, so that a new clone finds it too."""

from oneleader.spec.cache import writable_cache

MACHINE_CACHE = writable_cache().absolute() / "tests"
