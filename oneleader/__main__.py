"""`python -m oneleader`: the command line."""

import sys


def main() -> None:
    """Run the command line. Ctrl-C ends it quietly, even while its modules are loading."""
    try:
        from oneleader.cli.main import main as run_command_line
    except KeyboardInterrupt:
        sys.exit(130)
    run_command_line()


if __name__ == "__main__":
    main()
