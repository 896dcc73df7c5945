"""The `--resume` option, which checkpoints a command's work in a directory until the command has a verdict."""

from __future__ import annotations

import os
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from click import get_current_context
from click.exceptions import Exit

from oneleader import __version__
from oneleader.cli.console import fail
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.checkpoint.result_cache import CacheInUseError, ResultCache, open_result_cache
from oneleader.modelcheck.checkpoint.serialization import digest
from oneleader.modelcheck.search.verdict import BAD_INPUT, EXIT_STATUS, Answer
from oneleader.spec.cache import cache_directory

RESULTS_FILE = "pieces"
SECRET_FILE = "resume.key"
PENDING_MARKER_PREFIX = "asked-"
"""The prefix of the empty marker files, one for each query that has no verdict yet."""
QUERY_OPTIONS = ("within", "checks", "properties", "sizes", "nodes", "network", "faults", "fairness", "timed")
"""The options that define a query, as opposed to how it is answered."""
ANSWERS = (EXIT_STATUS[Answer.HOLDS], EXIT_STATUS[Answer.VIOLATED])


@dataclass
class ResumeHandle:
    """A handle on which a command sets `has_more_to_do` to keep its checkpoint despite exiting with a verdict.

    `run` is a context that saves its work in the checkpoint."""

    run: RunContext = DEFAULT_RUN
    has_more_to_do: bool = False


@contextmanager
def checkpoint_command(folder: Path | None, command: str, *specs: str) -> Iterator[ResumeHandle]:
    """Checkpoint the work in the block, which should include the command's `Exit`.

    The checkpoint is deleted once every query that used it has a verdict. Exit with status 2 if the directory is
    unusable or belongs to another command, spec or version.

    Args:
        folder: The checkpoint directory, or None to disable checkpoints.
        command: The name of the command.
        specs: The hashes of the specs. Built-in specs may be identified by name instead.
    """
    if folder is None:
        yield ResumeHandle()
        return
    from oneleader.cli.resume_directory import (  # loads the search engine
        has_searches,
        open_checkpoint_directory,
        remove_checkpoints,
    )

    secret = _load_signing_key()
    open_checkpoint_directory(folder, command, specs)
    with ExitStack() as stack:
        try:
            cache = stack.enter_context(open_result_cache(folder / RESULTS_FILE, secret))
        except CacheInUseError:
            fail(f"--resume: another {command} is writing to {folder}; wait for it to finish, or use another directory")
        except OSError as error:
            fail(f"--resume: {folder} cannot be used: {error}")
        work = ResumeHandle(RunContext(cache=cache))
        _report_checkpoint(folder, cache, has_searches(folder))
        marker = folder / (PENDING_MARKER_PREFIX + digest(_describe_query())[:16])
        with suppress(OSError):
            marker.touch()
        is_answered = is_rejected = False
        try:
            yield work
            is_answered = True
        except Exit as end:
            is_answered, is_rejected = end.exit_code in ANSWERS, end.exit_code == BAD_INPUT
            raise
        finally:
            if cache.write_error:
                _print_note(f"some progress could not be saved to {folder}: {cache.write_error}")
            has_work = bool(cache.loaded or cache.added_count) or has_searches(folder)
            if (is_answered and not work.has_more_to_do) or not (has_work or cache.rejected_count):
                with suppress(OSError):
                    marker.unlink()
                if has_work and any(folder.glob(f"{PENDING_MARKER_PREFIX}*")):
                    _print_note(
                        f"{folder} was not deleted, because it has unfinished work on other sizes or properties"
                    )
                else:
                    for file in (folder / RESULTS_FILE, *folder.glob(f"{PENDING_MARKER_PREFIX}*")):
                        with suppress(OSError):
                            file.unlink()
                    remove_checkpoints(folder)
            elif has_work and not cache.write_error and not is_rejected:
                _print_note(f"progress is saved in {folder}; run the same command again to resume")


def _describe_query() -> object:
    context = get_current_context(silent=True)
    return [] if context is None else [repr(context.params.get(name)) for name in QUERY_OPTIONS]


def refuse_inside(folder: Path | None, certificate: Path | None) -> None:
    if folder is not None and certificate is not None and folder.resolve().is_relative_to(certificate.resolve()):
        fail(f"--resume: {folder} is inside the certificate directory; use a directory outside it")


def _report_checkpoint(folder: Path, cache: ResultCache, has_searches: bool) -> None:
    if cache.loaded or has_searches:
        contents = f", which has {_format_result_count(len(cache.loaded))}" if cache.loaded else ""
        _print_note(f"resuming from {folder}{contents}")
    if cache.rejected_count:
        reason = f"corrupt, or not signed with {cache_directory() / SECRET_FILE}"
        _print_note(f"{_format_result_count(cache.rejected_count)} in {folder} will be recomputed: {reason}")


def _format_result_count(count: int) -> str:
    return f"{count:,} saved result{'' if count == 1 else 's'}"


def _print_note(line: str) -> None:
    print(f"oneleader: {line}", file=sys.stderr, flush=True)


def _load_signing_key() -> bytes:
    """Return the key that signs cached results, which is specific to this user and this version.

    It is stored in the cache directory, which is already trusted because code compiled there is executed.
    """
    file = cache_directory() / SECRET_FILE
    try:
        if not file.exists():
            file.parent.mkdir(parents=True, exist_ok=True)
            with tempfile.NamedTemporaryFile(dir=file.parent, buffering=0) as temporary, suppress(FileExistsError):
                temporary.write(os.urandom(32))
                os.fsync(temporary)
                os.link(temporary.name, file)  # if two commands race, only one key is installed
        return file.read_bytes() + __version__.encode()
    except OSError as error:
        fail(f"--resume needs {file} ({error.strerror}); set ONELEADER_CACHE to a writable directory")
