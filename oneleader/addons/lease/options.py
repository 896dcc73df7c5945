"""The options of `lease`."""

from pathlib import Path
from typing import Annotated

from oneleader.cli.options.builder import Argument, Option
from oneleader.cli.options.shared import (
    PROGRESS,
    Jobs,
    Resume,
    json_option,
)
from oneleader.spec.immutable import immutable


@immutable
class LeaseOptions:
    """Check the lease settings of Kubernetes, etcd and others.

    The command reports whether two leaders can be active at once (split brain), the failover time after a crash, and
    the longest server stall that the leader survives.

    Exit status: 0 no split brain without a process pause, 1 split brain is possible or failover may never finish, 2 bad
    input, 3 unknown. If the --from file configures several programs, the worst result determines the status.

    Examples:
      oneleader lease kubernetes --duration 60s --renew 20s --retry 5s --drain 10s
      oneleader lease kubernetes --from deployment.yaml
      oneleader lease etcd --ttl 10s
    """

    elector: Annotated[
        str,
        Argument(
            "kubernetes: client-go and libraries built on it; etcd: the election of its Go client; zookeeper: "
            "Curator's LeaderLatch; consul: the lock of its Go client; redis: a lock in a single Redis.",
            "ELECTOR",
            choices=("kubernetes", "etcd", "zookeeper", "consul", "redis"),
        ),
    ]
    duration: Annotated[
        str | None,
        Option(
            "Set the lease: LeaseDuration in Kubernetes, the TTL in etcd, Consul and Redis, or the session "
            "timeout in ZooKeeper.",
            ("--duration", "--ttl"),
            metavar="TIME",
            shown="kubernetes 15s, etcd 60s, zookeeper 40s, consul 15s, redis 30s",
        ),
    ] = None
    renew: Annotated[str | None, Option("Kubernetes: set RenewDeadline.", metavar="TIME", shown="10s")] = None
    retry: Annotated[str | None, Option("Kubernetes: set RetryPeriod.", metavar="TIME", shown="2s")] = None
    drain: Annotated[
        str | None,
        Option(
            "Set how long your program takes to stop working after it loses leadership.", metavar="TIME", shown="1s"
        ),
    ] = None
    delay: Annotated[
        str | None,
        Option("Set the longest one-way delay of a request or reply.", ("--api-delay",), metavar="TIME", shown="1s"),
    ] = None
    drift: Annotated[str, Option("Set the largest clock drift, for example '1 in 2000'.", metavar="RATE")] = "none"
    file: Annotated[
        Path | None,
        Option(
            "Kubernetes: read the settings of each program from a manifest, chart values, configuration file, "
            "script or systemd unit. `-` reads standard input, such as the output of `helm template`.",
            ("--from",),
            metavar="FILE",
            shown="none",
        ),
    ] = None
    release_on_cancel: Annotated[
        bool, Option("Kubernetes: the leader releases its lease on shutdown (ReleaseOnCancel).")
    ] = False
    exact_ttl: Annotated[
        bool, Option("etcd, ZooKeeper: the server grants the TTL as given, even outside its default limits.")
    ] = False
    jobs: Jobs = None
    resume: Resume = None
    as_json: Annotated[bool, json_option("lease")] = False
    progress: Annotated[bool | None, PROGRESS] = None
