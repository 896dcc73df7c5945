"""Turn a configuration into the settings that the bounded model checker searches."""

from collections.abc import Iterator
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.scope import Assumptions, make_proof_setting
from oneleader.modelcheck.semantics.timed import group_by_excluded_faults
from oneleader.spec.configuration import Configuration
from oneleader.spec.protocol import Protocol


def iter_settings(protocol: Protocol, configuration: Configuration) -> Iterator[Setting]:
    """Yield a setting for each set of faults that some properties exclude.

    Raises:
        SpecError: The timed semantics does not support the spec.
        ValueError: The configuration has constants or bounds.
    """
    sizes, founders, constants, network, faults, fairness, timing, bounds, channel = configuration
    for name, part in (("constants", constants), ("bounds", bounds), ("channel", channel)):
        if part:
            raise ValueError(f"bmc does not support the `{name}` of a configuration")
    configured = replace(protocol, fairness=fairness, timing=timing)
    for without in group_by_excluded_faults(configured, faults):
        yield replace(make_proof_setting(configured, sizes, Assumptions(network, faults, without)), founders=founders)
