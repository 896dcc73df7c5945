"""A program that relies on how Oneleader fails, and prints what it observes as JSON: failures.py DIRECTORY"""

import json
import subprocess
import sys
from pathlib import Path

from oneleader import Lock, api

DIRECTORY = Path(sys.argv[1])


def run(*arguments):
    return subprocess.run([sys.executable, "-m", "oneleader", *arguments], capture_output=True).returncode


def catch(function):
    """Return the names of the public classes by which the function's exception can be caught."""
    try:
        function()
    except Exception as error:
        kinds = (TimeoutError, OSError, ValueError, RuntimeError, api.SpecError, api.InputError)
        return [kind.__name__ for kind in kinds if isinstance(error, kind)]
    return None


def take(url, timeout):
    with Lock(url, "job", timeout=timeout):
        pass


refuted = api.check(api.load("vote_forgotten.elect"))
observed = {
    "refuted": [refuted.answer, bool(refuted), refuted.counterexample.violated_property],
    "check": run("check", "vote_forgotten.elect"),
    "check liveness": run("check", "duty.elect"),
    "prove": run("prove", "vote_forgotten.elect"),
    "generate": run("generate", "vote_forgotten.elect", "--refuse-unsafe", "--out", DIRECTORY / "unsafe"),
    "is generated": (DIRECTORY / "unsafe").exists(),
    "missing spec": run("check", "missing.elect"),
    "malformed spec": catch(lambda: api.parse("protocol")),
    "unknown store": catch(lambda: take("abacus://", 0)),
}
with Lock(DIRECTORY.as_uri(), "job", ttl=600):
    observed["held lock"] = catch(lambda: take(DIRECTORY.as_uri(), 0))
    observed["own lock"] = catch(lambda: take(DIRECTORY.as_uri(), 1))
observed["free lock"] = catch(lambda: take(DIRECTORY.as_uri(), 0))
(DIRECTORY / "file").touch()
observed["unusable store"] = catch(lambda: take((DIRECTORY / "file").as_uri(), 60))
print(json.dumps(observed, indent=1))
