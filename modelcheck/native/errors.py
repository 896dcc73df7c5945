"""The base classes of the native engine's errors, from the most general to the most specific."""


class NativeError(Exception):
    """The native engine cannot start or finish a search, although the reference semantics might."""


class NativeUnavailableError(NativeError):
    """There is no native program for a model, because the model is unsupported or the build has failed."""


class BuildError(NativeUnavailableError):
    """The C compiler is missing or has failed."""


NATIVE_ERRORS = (NativeError, MemoryError)
"""The errors after which an optional native search is given up."""
