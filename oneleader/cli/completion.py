"""`oneleader completion`: print a shell completion script."""

from click.shell_completion import BashComplete, get_completion_class

from oneleader.cli.main import app
from oneleader.cli.options.specs import CompletionOptions


class _BashCompletion(BashComplete):
    """Bash completion that offers both names and files. Click's own script drops the names wherever a file is valid.

    If there are no matches, `-o default` lets readline complete file names, which also handles quoted paths.
    """

    source_template = """\
%(complete_func)s() {
    local type value
    COMPREPLY=()
    while IFS=, read -r type value; do
        if [[ $type == plain ]]; then
            COMPREPLY+=("$value")
        elif [[ $type == file ]]; then
            compopt -o default -o filenames
            mapfile -t -O "${#COMPREPLY[@]}" COMPREPLY < <(compgen -f -- "$value")
        fi
    done < <(env COMP_WORDS="${COMP_WORDS[*]}" COMP_CWORD="$COMP_CWORD" %(complete_var)s=bash_complete "$1")
}

complete -o nosort -F %(complete_func)s %(prog_name)s
"""


def run(request: CompletionOptions) -> None:
    """Print the completion script for the shell to source at startup."""
    shell = _BashCompletion if request.shell == _BashCompletion.name else get_completion_class(request.shell)
    assert shell is not None, request.shell
    print(shell(app, {}, "oneleader", "_ONELEADER_COMPLETE").source())
