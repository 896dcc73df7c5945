"""The defaults of programs that are known to differ from those of the Kubernetes components."""

import re
from collections.abc import Mapping

from oneleader.addons.lease.config.grouping import Group
from oneleader.spec.immutable import immutable


@immutable
class KnownDefaults:
    """The defaults of the programs that `pattern` matches, by field of `Settings`."""

    owner: str
    pattern: str
    values: Mapping[str, int]


_KNOWN = (
    # See runtime/leaderelection in https://github.com/fluxcd/pkg.
    KnownDefaults(
        "Flux",
        r"(?:source|kustomize|helm|notification|image-reflector|image-automation)-controller",
        {"duration": 35_000, "renew": 30_000, "retry": 5_000, "release_on_cancel": True},
    ),
    # See the flags of https://github.com/kubernetes-csi/external-attacher and its siblings.
    KnownDefaults(
        "the CSI sidecars",
        r"csi-(?:attacher|provisioner|resizer|snapshotter|external-health-monitor-controller)|snapshot-controller",
        {"duration": 15_000, "renew": 10_000, "retry": 5_000},
    ),
)


def find_defaults(group: Group) -> KnownDefaults | None:
    """Recognize a program by its image or, if it has none, by the name of its container, key or command."""
    names = group.images or [group.label.rpartition(", ")[2], *(item.entry.command or "" for item in group.members)]
    text = re.sub(r"(?<=[a-z])(?=[A-Z])", "-", " ".join(names)).lower()
    return next((known for known in _KNOWN if re.search(rf"(?<![\w-])(?:{known.pattern})(?![\w/-])", text)), None)
