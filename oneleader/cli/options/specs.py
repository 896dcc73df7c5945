"""The options of the commands that list, create and format specs."""

from pathlib import Path
from typing import Annotated

from oneleader.cli.options.builder import Argument, Option
from oneleader.cli.options.shared import Spec, spec_argument
from oneleader.outputs import kinds
from oneleader.spec.immutable import immutable


@immutable
class SpecsOptions:
    """List, print or copy the built-in specs.

    Examples:
      oneleader specs
      oneleader specs raft
      oneleader specs raft --copy my.elect
      oneleader specs production --with witness,tenure --copy my.elect
    """

    name: Annotated[str | None, spec_argument("The built-in spec to print.", "list all specs")] = None
    copy: Annotated[
        Path | None,
        Option(
            "Copy the spec to this new file instead of printing it.",
            metavar="FILE",
            writes=kinds.NEW_SPEC,
            shown="none",
        ),
    ] = None
    recipes: Annotated[
        tuple[str, ...],
        Option(
            "Apply these comma-separated recipes to `production`. `oneleader specs` lists them.",
            names=("--with",),
            metavar="RECIPES",
        ),
    ] = ()


@immutable
class NewOptions:
    """Create a small spec with comments, as a starting point.

    Examples:
      oneleader new lighthouse
    """

    name: Annotated[str, Argument("The name of the protocol.", "NAME")]
    out: Annotated[
        Path | None,
        Option("Write the spec to this new file.", metavar="FILE", writes=kinds.NEW_SPEC, shown="NAME.elect"),
    ] = None


@immutable
class ShowOptions:
    """Print a spec with syntax highlighting.

    Examples:
      oneleader show raft
    """

    spec: Spec


@immutable
class FmtOptions:
    """Format specs.

    Comments, a byte order mark and the line endings are preserved.

    Examples:
      oneleader fmt my.elect
      oneleader fmt --check *.elect
    """

    specs: Annotated[tuple[Path, ...], Argument("Spec files, or directories that contain them.", "SPEC...")]
    check: Annotated[bool, Option("Change nothing, and exit with status 1 if a file is not formatted.")] = False


@immutable
class LspOptions:
    """Run the language server for editors.

    An editor starts this command itself. The server provides diagnostics, completion, navigation and checks.

    Examples:
      oneleader lsp
    """

    stdio: Annotated[
        bool, Option("Use standard input and output. The server always does; some editors pass this option.")
    ] = False


@immutable
class CompletionOptions:
    """Print a shell completion script.

    Examples:
      oneleader completion bash > ~/.local/share/bash-completion/completions/oneleader
      oneleader completion fish > ~/.config/fish/completions/oneleader.fish
      eval "$(oneleader completion zsh)"    (in ~/.zshrc, after compinit)
    """

    shell: Annotated[str, Argument("The shell: bash, zsh or fish.", "SHELL", choices=("bash", "zsh", "fish"))]
