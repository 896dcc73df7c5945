"""An elector that, once it leads, works on whatever becomes of its lease. It says so by what it prints."""

import contextlib
import json
import os
import threading
import time
import urllib.error
import urllib.request
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

LEASE = 1
SERVER = json.loads(Path(os.environ["KUBECONFIG"]).read_text())["clusters"][0]["cluster"]["server"]
ALL = f"{SERVER}/apis/coordination.k8s.io/v1/namespaces/default/leases"


def ask(method: str, url: str, body: Any = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url, data, {"Content-Type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=1) as answer:
        return json.load(answer)


def now() -> str:
    return datetime.now(UTC).isoformat(timespec="microseconds")


def work() -> None:
    while True:
        print("at work", flush=True)
        time.sleep(0.02)


def main() -> None:
    me, leads, seen, since = os.environ["POD_NAME"], False, None, time.monotonic()
    while True:
        time.sleep(0.1)
        try:
            lease = ask("GET", f"{ALL}/wrong")
            if lease != seen:
                seen, since = lease, time.monotonic()
            if lease["spec"]["holderIdentity"] == me or time.monotonic() > since + LEASE:
                lease["spec"] = {"holderIdentity": me, "leaseDurationSeconds": LEASE, "renewTime": now()}
                seen = ask("PUT", f"{ALL}/wrong", lease)
                if not leads:
                    threading.Thread(target=work, daemon=True).start()
                leads = True
        except urllib.error.HTTPError as problem:
            if problem.code == 404:
                spec = {"holderIdentity": "nobody", "leaseDurationSeconds": LEASE}
                with contextlib.suppress(OSError):
                    ask("POST", ALL, {"metadata": {"name": "wrong"}, "spec": spec})
        except OSError:
            pass


main()
