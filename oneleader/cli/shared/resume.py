"""Open the run of a command from its `--jobs`, `--progress` and `--resume` options."""

import os
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, nullcontext, suppress
from pathlib import Path
from typing import Any

from click.exceptions import Exit

from oneleader import __version__
from oneleader.cli.output.console import fail, print_note
from oneleader.cli.output.progress import progress_line
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.base.store.result_cache import NO_CACHE, CacheInUseError, ResultCache, open_result_cache
from oneleader.modelcheck.base.store.serialization import digest
from oneleader.modelcheck.evidence.table import BAD_INPUT, EXIT_STATUS, Answer
from oneleader.spec.cache import cache_directory

RESULTS_FILE = "pieces"
SECRET_FILE = "resume.key"
PENDING_MARKER_PREFIX = "asked-"
"""The prefix of the empty marker files, one for each query that has no verdict yet."""
PENDING_MARKERS = PENDING_MARKER_PREFIX + "[0-9a-f]" * 16
QUERY_OPTIONS = ("within", "checks", "properties", "sizes", "nodes", "network", "faults", "fairness", "timed")
"""The options that define a query, as opposed to how it is answered."""
ANSWERS = (EXIT_STATUS[Answer.HOLDS], EXIT_STATUS[Answer.VIOLATED])


class UnfinishedExit(Exit):
    """The command has a verdict, but a resumed run could improve it, so its checkpoint is kept."""


def read_jobs(request: Any) -> int:
    """Return the number of cores that a command may use, or exit with status 2."""
    jobs: int | None = getattr(request, "jobs", None)
    if jobs is not None and jobs < 1:
        fail("--jobs: expected 1 or more")
    return jobs or DEFAULT_RUN.jobs


@contextmanager
def open_run(request: Any, command: str, *specs: str) -> Iterator[RunContext]:
    """Yield the context of a command. The block should include the command's `Exit`.

    Args:
        request: The options of the command. They have `resume`, and may have `jobs`, `progress`, `quiet` and
            `verbose`.
        command: The name of the command.
        specs: The hashes of the specs. Built-in specs may be identified by name instead.
    """
    jobs = read_jobs(request)
    with (
        nullcontext(NO_CACHE) if request.resume is None else _open_checkpoint(request, command, specs) as cache,
        progress_line(False if getattr(request, "quiet", False) else getattr(request, "progress", None)) as report,
        keep_results() as keep,
    ):
        is_verbose = bool(getattr(request, "verbose", False))
        yield RunContext(jobs=jobs, cache=cache, report=report, keep=keep, reports_methods=is_verbose)


@contextmanager
def keep_results() -> Iterator[Callable[[str, str], None]]:
    """Provide a function that keeps the latest result about each topic. Ctrl-C prints them."""
    results: dict[str, str] = {}
    try:
        yield results.__setitem__
    except KeyboardInterrupt:
        if results:
            print_note("\n  ".join(("this is the result so far", *results.values())))
        raise


@contextmanager
def _open_checkpoint(request: Any, command: str, specs: tuple[str, ...]) -> Iterator[ResultCache]:
    """Yield the cache in the `--resume` directory, which is deleted once every query that used it has a verdict.

    Exit with status 2 if the directory is unusable or belongs to another command, spec or version.
    """
    from oneleader.cli.shared.resume_directory import (  # loads the search engine
        has_searches,
        open_checkpoint_directory,
        remove_checkpoints,
    )

    folder: Path = request.resume
    secret = _load_signing_key()
    open_checkpoint_directory(folder, command, specs)
    with ExitStack() as stack:
        try:
            cache = stack.enter_context(open_result_cache(folder / RESULTS_FILE, secret))
        except CacheInUseError:
            fail(f"--resume: another {command} is writing to {folder}; wait for it to finish, or use another directory")
        except OSError as error:
            fail(f"--resume: {folder} cannot be used: {error}")
        _report_checkpoint(folder, cache, has_searches(folder))
        query = [repr(getattr(request, name, None)) for name in QUERY_OPTIONS]
        marker = folder / (PENDING_MARKER_PREFIX + digest(query)[:16])
        with suppress(OSError):
            marker.touch()
        is_answered = is_rejected = False
        try:
            yield cache
            is_answered = True
        except Exit as end:
            is_answered = end.exit_code in ANSWERS and not isinstance(end, UnfinishedExit)
            is_rejected = end.exit_code == BAD_INPUT
            raise
        finally:
            if cache.write_error:
                print_note(f"some progress could not be saved to {folder}: {cache.write_error}")
            has_work = bool(cache.loaded or cache.added_count) or has_searches(folder)
            if is_answered or not (has_work or cache.rejected_count):
                with suppress(OSError):
                    marker.unlink()
                if has_work and any(folder.glob(PENDING_MARKERS)):
                    print_note(f"{folder} was not deleted, because it has unfinished work on other sizes or properties")
                else:
                    for file in (folder / RESULTS_FILE, *folder.glob(PENDING_MARKERS)):
                        with suppress(OSError):
                            file.unlink()
                    remove_checkpoints(folder)
            elif has_work and not cache.write_error and not is_rejected:
                print_note(f"progress is saved in {folder}; run the same command again to resume")


def refuse_inside(folder: Path | None, certificate: Path | None) -> None:
    if folder is not None and certificate is not None and folder.resolve().is_relative_to(certificate.resolve()):
        fail(f"--resume: {folder} is inside the certificate directory; use a directory outside it")


def _report_checkpoint(folder: Path, cache: ResultCache, has_searches: bool) -> None:
    if cache.loaded or has_searches:
        contents = f", which has {_format_result_count(len(cache.loaded))}" if cache.loaded else ""
        print_note(f"resuming from {folder}{contents}")
    if cache.rejected_count:
        reason = f"corrupt, or not signed with {cache_directory() / SECRET_FILE}"
        print_note(f"{_format_result_count(cache.rejected_count)} in {folder} will be recomputed: {reason}")


def _format_result_count(count: int) -> str:
    return f"{count:,} saved result{'' if count == 1 else 's'}"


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
