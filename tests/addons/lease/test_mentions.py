"""`--from` accounts for every setting that a file names, and for every default that it uses."""

import json

import pytest

from oneleader.addons.lease.config.programs import find_programs
from tests.compiler import needs_compiler
from tests.support.commands import run_cli

HELM = "A=1; helm install a ./a --set leaderElection.leaseDuration=25s \\\n"
VALUES = "leaderElection: {leaseDuration: 25s}\n"


@pytest.mark.parametrize(
    ("text", "unused"),
    [
        (HELM + "--set replicas=2,leaderElection.renewDeadline=20s", [(2, "renew")]),
        (HELM + "--set leaderElection.namespace=a,leaderElection.retryPeriod=9s", [(2, "retry")]),
        (HELM + "&& helm install b --set 'env[0].name=LEASE_DURATION' --set 'env[0].value=9s'", [(2, "duration")]),
        (HELM + "&& helm install b --set 'args={--leader-elect}'", [(2, None)]),
        (HELM + """--set-json 'a={"note": " # ", "releaseOnCancel": true}'""", [(2, "release_on_cancel")]),
        (HELM + "&& helm install b ./b -f prod.yaml", [(2, None)]),
        (HELM + "&& cat <<E | helm install b -f -\nleaderElection:\n  enabled: true\nE", [(2, None)]),
        (HELM + """&& helm install b --set-json 'a={"leaderElection": {"enabled": true}}'""", [(2, None)]),
        ("leaderElection:\n  enabled: true\n  leaderElect: true\n  renewDeadline: 9s", []),
        (VALUES + "metadata: {args: [--renew-deadline=20s]}", [(2, "renew")]),
        (VALUES + "other: {retryPeriod: 9s}", [(2, "retry")]),
        (VALUES + "# renewDeadline: 20s\nnodeLeaseDurationSeconds: 40\ndescription: sets retryPeriod\n", []),
        (VALUES + "env:\n- name: RENEW_DEADLINE\n  value: 9s", []),
        ("LEASE_DURATION=25s\napp --leader-elect --lease-duration=9s --lease-duration=$LEASE_DURATION", []),
    ],
)
def test_unused_settings_are_listed(text, unused):
    assert [(item.line, item.setting) for item in find_programs(text, "x").unused] == unused


@pytest.mark.parametrize(
    "text",
    [HELM + option for option in ("-f b.yaml", "--values=b.yaml", "--reuse-values", "--set-file a=b")]
    + [VALUES + key for key in ("valuesFrom: [{name: b}]", "valueFiles: [b.yaml]")],
)
def test_values_elsewhere_are_unread_sources(text):
    assert [source.line for source in find_programs(text, "x").programs[0].unread] == [2]


def in_container(image):
    return f"containers: [{{name: c, image: '{image}', args: [--leader-election-lease-duration=25s]}}]"


@needs_compiler
@pytest.mark.parametrize(
    ("text", "options", "status", "guesses"),
    [
        (in_container("sig-storage/csi-attacher:v4"), [], 1, ["release_on_cancel"]),
        (in_container("fluxcd/source-controller:v1"), ["--renew", "10s"], 1, []),
        (in_container("open-source-controller"), [], 3, ["renew", "retry", "release_on_cancel"]),
        (HELM + "--set a=1,renewDeadline=10s", ["--retry", "2s"], 3, ["renew", "release_on_cancel"]),
        (HELM + "--set a=1,renewDeadline=10s", ["--renew", "10s", "--retry", "2s"], 0, ["release_on_cancel"]),
    ],
    ids=["csi", "flux", "unknown", "unused", "overridden"],
)
def test_status_and_guesses(text, options, status, guesses):
    result = run_cli("lease", "kubernetes", "--from", "-", "--json", *options, stdin=text)
    assert (result.returncode, json.loads(result.stdout)["programs"][0]["guessed_defaults"]) == (status, guesses)
