"""The version of the runtime, which generated packages carry without the rest of Oneleader."""

RUNTIME_VERSION = "0.11.0"
"""Always equal to `oneleader.__version__`."""
