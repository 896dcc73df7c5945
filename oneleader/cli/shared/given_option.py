"""Read the option `--given`. `check` uses this module, so it must be quick to import."""

from oneleader.cli.output.console import fail


def split_given(texts: tuple[str, ...]) -> dict[str, str]:
    """Split each `--given NAME=VALUES` into its name and its values."""
    for text in texts:
        if "=" not in text:
            fail(f"--given: invalid value {text!r}; expected NAME=VALUES, such as priority=3,1,1,2,2")
    return {name.strip(): values for name, _, values in (text.partition("=") for text in texts)}
