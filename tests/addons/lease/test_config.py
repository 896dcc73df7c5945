"""`--from` finds the settings of each program, with their lines."""

import json

import pytest
import yaml

from oneleader.addons.lease.config.programs import Program, find_programs
from oneleader.addons.lease.settings import SettingsError

ALL = {"duration": 60_000, "renew": 40_000, "retry": 5_000}


def find(text: str) -> list[Program]:
    return find_programs(text, "x").programs


def find_values(text: str) -> list[dict[str, int]]:
    programs = find(text)
    assert [program.problems for program in programs if program.problems] == []
    return [{name: item.value for name, item in program.values.items()} for program in programs]


DEPLOYMENT = """\
kind: Deployment
metadata:
  name: operator
  annotations:
    kubectl.kubernetes.io/last-applied-configuration: '{"args": ["--leader-elect-lease-duration=99s"]}'
spec:
  template:
    spec:
      containers:
        - name: proxy
          args: [--upstream=http://127.0.0.1:8080, --retry-period=9s]
        - name: controller
          command: [/manager, --leader-elect=true]
          args:
            # - --leader-elect-lease-duration=99s
            - --leader-elect-lease-duration=60s
            - "--leader-elect-renew-deadline=40s"
            - --leader-elect-retry-period
            - 5s
            - --node-lease-duration-seconds=40
---
kind: Role
metadata: {name: leader-election-role}
"""
CONFIG_MAP = """\
kind: ConfigMap
metadata: {name: settings}
data:
  config.yaml: |
    leaderElection:
      leaderElect: true
      leaseDuration: 1m0s
      renewDeadline: "40s"  # a comment
      retryPeriod: 5s
"""
MOUNTED = f"""\
kind: Pod
metadata: {{name: scheduler}}
spec:
  containers:
  - name: main
    args: [--leader-elect, --config=/etc/app/config.yaml]
    volumeMounts: [{{name: config, mountPath: /etc/app}}]
  volumes: [{{name: config, configMap: {{name: settings}}}}]
---
{CONFIG_MAP}"""
REFERENCED = """\
kind: Pod
metadata: {name: app, namespace: a}
spec:
  containers:
  - name: main
    envFrom: [{configMapRef: {name: settings}}]
    env:
    - name: X
      valueFrom: {configMapKeyRef: {name: settings, key: x}}
    - {name: APP_LEADER_ELECTION_RETRY_PERIOD, value: 5s}
    args: [--leader-elect, --lease-duration=$(X)]
---
kind: ConfigMap
metadata: {name: settings, namespace: a}
data:
  x: 60s
  APP_RENEW_DEADLINE: 40s
  APP_LEADER_ELECTION_RETRY_PERIOD: 9s
"""
KNATIVE = """\
kind: ConfigMap
metadata: {name: config-leader-election}
data:
  lease-duration: "60s"
  renew-deadline: "40s"
  retry-period: "5s"
  _example: |
    lease-duration: "15s"
"""
KUBE_VIP = """\
containers:
- name: vip
  env:
  - {name: vip_leaderelection, value: "true"}
  - {name: vip_leasename, value: lock}
  - {name: vip_leaseduration, value: "60"}
  - {name: vip_renewdeadline, value: "40"}
  - {name: vip_retryperiod, value: "5"}
"""
SCRIPT_IN_CONTAINER = """\
containers:
- name: main
  command: [/bin/bash, -ec]
  args:
  - |
    echo "starting: leader election"
    LEASE=60s
    exec manager --leader-elect-lease-duration="${LEASE}" \\
      --leader-elect-renew-deadline 40s \\
      --leader-elect-retry-period=5s 2>&1 | tee log
"""
FOLDED = """\
command: >
  manager
  --lease-duration=60s
  --renew-deadline=40s
  --retry-period=5s
"""
SYSTEMD = """\
[Unit]
Description=Scheduler with leader election
; ExecStart=/bin/old --leader-elect-lease-duration=99s
[Service]
ExecStartPre=/bin/wait --retry-period=9s
ExecStart=/usr/bin/kube-scheduler $KUBE_ARGS \\
  --leader-elect-renew-deadline=40s \\
#  --leader-elect-renew-deadline=9s \\
  --leader-elect-retry-period ${RETRY}
Environment="KUBE_ARGS=--leader-elect --leader-elect-lease-duration=60s" RETRY=5s
"""
SPRING = """\
spring.cloud.kubernetes.leader.election.lease-duration=PT1M
spring.cloud.kubernetes.leader.election.renew-deadline=40s
spring.cloud.kubernetes.leader.election.retry-period=5000ms
"""
PATCH = """\
- {op: add, path: /spec/containers/0/args/-, value: --leader-elect-lease-duration=60s}
- {op: add, path: /spec/containers/0/args/-, value: --leader-elect-renew-deadline=40s}
- {op: add, path: /spec/containers/0/args/-, value: --leader-elect-retry-period=5s}
"""
WITH_LINES = {
    "deployment": (DEPLOYMENT, [16, 17, 19]),
    "config map": (CONFIG_MAP, [7, 8, 9]),
    "mounted config map": (MOUNTED, [16, 17, 18]),
    "referenced config map": (REFERENCED, [16, 17, 10]),
    "example block": (KNATIVE, [4, 5, 6]),
    "kube-vip": (KUBE_VIP, [6, 7, 8]),
    "script in container": (SCRIPT_IN_CONTAINER, [7, 9, 10]),
    "folded command": (FOLDED, [3, 4, 5]),
    "systemd": (SYSTEMD, [10, 7, 10]),
    "spring": (SPRING, [1, 2, 3]),
    "json patch": (PATCH, [1, 2, 3]),
    "alias": ("x: &lease 1m\nleaseDuration: *lease\nrenewDeadline: &renew 40s\nretryPeriod: !!str 5s", [1, 3, 4]),
    "flag file": ("--lease-duration=60s\n--renew-deadline=40s\n\n--retry-period=5s\n", [1, 2, 4]),
    "toml": ('[leader_election]\nlease_duration = "60s"\nrenew_deadline = "40s"\nretry_period = "5s"\n', [2, 3, 4]),
    "toml array": (
        'args = [\n "--lease-duration=60s",\n "--renew-deadline=40s",\n "--retry-period", "5s"\n]',
        [2, 3, 4],
    ),
    "dotenv": ("LEASE_DURATION=60s\nexport RENEW_DEADLINE='40s'\nRETRY_PERIOD=5s # fast\n", [1, 2, 3]),
    "shell variable": ('OPTS="--lease-duration=60s \\\n  --renew-deadline=40s\n  --retry-period=5s"\n', [1, 2, 3]),
    "dockerfile": (
        'FROM x\nENV RETRY_PERIOD=5s\nCMD ["m", "--lease-duration", "60s", \\\n "--renew-deadline=40s"]',
        [3, 4, 2],
    ),
}


@pytest.mark.parametrize("name", WITH_LINES)
def test_settings_are_found_with_line_numbers(name: str) -> None:
    text, lines = WITH_LINES[name]
    assert find_values(text) == [ALL]
    assert [value.line for value in find(text)[0].values.values()] == lines


@pytest.mark.parametrize(
    "text",
    [
        (
            "env:\n- name: LEASE_DURATION\n  value: 60s\n- {name: RENEW_DEADLINE, value: 40s}\n"
            "- {name: RETRY_PERIOD, value: 5s}"
        ),
        "args: ['--lease-duration', '60s', --renew-deadline=40s, \"--retry-period=5s\"]",
        "args: [--lease-duration 60s, --renew-deadline 40s, --retry-period 5s]",
        "args: [--lease-duration=9s, --renew-deadline=40s, --retry-period=5s, --lease-duration=60s]",
        'command: [sh, -c, "exec manager --lease-duration 60s --renew-deadline=40s --retry-period 5s --v 2"]',
        'leaseDuration: ".5m30s"\nrenewDeadline: 40s\nretryPeriod: 5s',
        '{"leaderElection":{"leaseDuration":"60s","renewDeadline":"40s","retryPeriod":"5s"}}',
        "OPTIONS: -Dx.leader.lease-duration=60s -Dx.renew-deadline=40s -Dx.leader.retry-period=5s",
        "environment: [LEASE_DURATION=60s, RENEW_DEADLINE=40s, RETRY_PERIOD=5s]",
        "args:\n- --lease-duration=60s\n{% if a %}\n- --renew-deadline=40s\n{% endif %}\n- --retry-period=5s",
        "leaseDurationSeconds: 60\nrenewDeadlineSeconds: 40\nretryPeriodSeconds: 5",
        "l2announcements: {leaseDuration: 60s, leaseRenewDeadline: 40s, leaseRetryPeriod: 5s}",
        "leaderElection: {lease: {duration: 60s}, renew: {deadline: 40s}, retry: {period: 5s}}",
        "extendedArguments: {leader-elect-lease-duration: [60s], renew-deadline: [40s], retry-period: [5s]}",
        (
            "#!/bin/bash\nargs=(\n  --lease-duration=60s\n  --renew-deadline=40s\n)\nargs+=(--retry-period=5s)\n"
            'exec manager "${args[@]}"'
        ),
        json.dumps(next(yaml.safe_load_all(DEPLOYMENT)), indent="\t"),
        json.dumps({"kind": "List", "metadata": {}, "items": list(yaml.safe_load_all(MOUNTED))}),
    ],
)
def test_settings_are_found_in_single_program_configs(text: str) -> None:
    assert find_values(text) == [ALL]


LEASE, RENEW = "--leader-elect-lease-duration=20s", "--leader-elect-renew-deadline=14s"


@pytest.mark.parametrize(
    "text",
    [
        f"containers: [{{args: [{LEASE}]}}]\n---\ncontainers: [{{args: [{RENEW}]}}]",
        f"containers:\n- {{name: a, args: [{LEASE}]}}\n- {{name: b, args: [{RENEW}]}}",
        f"args: [{LEASE}]\n---\nargs: [{RENEW}]",
        f"services:\n  a:\n    command: run {LEASE}\n  b:\n    command: [run, {RENEW}]",
        f"schedulerArgs: [{LEASE}]\ncontrollerArgs: [{RENEW}]",
        "a: {leaderElection: {leaseDuration: 20s}}\nb: {leaderElection: {renewDeadline: 14s}}",
        "operators:\n- leaderElection: {leaseDuration: 20s}\n- leaderElection: {renewDeadline: 14s}",
        (
            "scheduler: {extraArgs: {leader-elect-lease-duration: 20s}}\n"
            "controllerManager: {extraArgs: [{name: leader-elect-renew-deadline, value: 14s}]}"
        ),
        "kind: ConfigMap\nmetadata: {}\ndata:\n  a: |\n    leaseDuration: 20s\n  b: |\n    renewDeadline: 14s\n",
        "kind: ConfigMap\nmetadata: {}\ndata:\n  leader-election-lease-duration: 20s\n  l2-renew-deadline: 14s\n",
        f"#!/bin/sh\nscheduler {LEASE} &\nmanager {RENEW}\n",
        f"containers: [{{command: [sh, -c, 'scheduler {LEASE} & manager {RENEW}']}}]",
        f'SCHEDULER_OPTS="{LEASE}"\nMANAGER_OPTS="{RENEW}"\n',
        f'#!/bin/sh\nOPTS="{LEASE}"\nscheduler $OPTS &\nOPTS="{RENEW}"\nmanager $OPTS\n',
        "A_LEADER_LEASE_DURATION=20s\nB_LEADER_RENEW_DEADLINE=14s\n",
        "a.leader.lease-duration=20s\nb.leader.renew-deadline=14s\n",
        '[a.leader_election]\nlease_duration = "20s"\n[b.leader_election]\nrenew_deadline = "14s"\n',
        '[[operator]]\nleader_lease_duration = "20s"\n[[operator]]\nrenew_deadline = "14s"\n',
        'leader_election {\n  lease_duration = "20s"\n}\nleader_election {\n  renew_deadline = "14s"\n}\n',
    ],
)
def test_programs_are_not_merged(text: str) -> None:
    assert find_values(text) == [{"duration": 20_000}, {"renew": 14_000}]
    first, second = find(text)
    assert first.name != second.name


def test_merge_key_yields_to_own_keys() -> None:
    text = """\
x-election: &base {leaseDuration: 60s, renewDeadline: 40s}
a: {leaderElection: {<<: *base}}
b: {leaderElection: {<<: *base, renewDeadline: 20s}}
"""
    assert find_values(text) == [{"duration": 60_000, "renew": 40_000}, {"duration": 60_000, "renew": 20_000}]


RENDERED = """---
# Source: shop/templates/one.yaml
env: [{name: X, value: 60s}]
args: [--leader-elect, --lease-duration=$(X)]
---
# Source: shop/templates/two.yaml
env: [{name: X, value: 20s}]
args: [--leader-elect=%s, --lease-duration=$(X)]
"""


def test_each_rendered_document_has_its_own_variables_and_switch() -> None:
    assert find_values(RENDERED % "true") == [{"duration": 60_000}, {"duration": 20_000}]
    assert [program.name for program in find(RENDERED % "true")] == [f"shop/templates/{n}.yaml" for n in ("one", "two")]
    assert find_values(RENDERED % "false") == [{"duration": 60_000}]
    assert find_programs(RENDERED % "false", "x").notes[0].startswith("x:8:")


@pytest.mark.parametrize(
    "text",
    [
        "args: [--leader-elect]",
        "args: [--leader-election-namespace=kube-system]",
        "args: [--leader-elect, --sync-retry-period=9s, --node-lease-duration=40s]",
        "leaderElection: {enabled: true, leaseDuration: '', renewDeadline: null}",
        "leaderElection: {resourceName: lock}\ndatabase: {retryPeriod: 9s}\ndhcp: {leaseDuration: 12h}",
        "disableLeaderElection: false",
    ],
)
def test_election_without_durations(text: str) -> None:
    assert find_values(text) == [{}]


@pytest.mark.parametrize(
    ("text", "line", "settings"),
    [
        ("leaseDuration: 15s\nleaseDuration: 20s\n", 2, "duration"),
        ("env: [{name: LEASE_DURATION, value: 9s}]\nargs: [--lease-duration=20s]", 2, "duration"),
        ("leaseDuration: 15\n", 1, "duration"),
        ("- --lease-duration={{ .Values.lease | quote }}\n", 1, "duration"),
        ("{{- if .Values.a }}\n- --lease-duration=9s\n{{- else }}\n- --lease-duration=20s\n{{- end }}", 4, "duration"),
        ("- --lease-duration=$(LEASE)\n", 1, "duration"),
        ("- env: [{name: X, value: 9s}]\n- args: [--lease-duration=$(X)]", 2, "duration"),
        ("leaderElect: true\nleaseDuration: a while\n", 2, "duration"),
        ("args: [--lease-duration]", 1, "duration"),
        ("env:\n- name: LEASE_DURATION\n  valueFrom: {configMapKeyRef: {key: a}}\n", 2, "duration"),
        ("leaderElection:\n  leaseDuration: {amount: 20}\n", 2, "duration renew retry"),
        ("args:\n- --leader-elect\n- --app-lease-duration=20s", 3, "duration"),
        ("args: [--leader-election-ttl=30s]", 1, "duration renew retry"),
        ("leaderElection:\n  leaseDuration: 20s\n  renewDedline: 14s", 3, "renew retry"),
        ("args:\n- --leader-elect\n- --lease-renew-interval=14s", 3, "duration renew retry"),
        ("leaderElection:\n  releaseOnCancel: maybe", 2, "release_on_cancel"),
    ],
)
def test_unclear_setting_is_reported_with_its_line(text: str, line: int, settings: str) -> None:
    (program,) = find(text)
    assert sorted(program.problems) == settings.split()
    assert all(problem.startswith(f"x:{line}:") for problem in program.problems.values())


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "no leader election settings"),
        ("replicas: 2\n", "no leader election settings"),
        ("leaseDuration:\n  type: string\n  description: the lease duration\n", "no leader election settings"),
        ("kind: ManagedCluster\nmetadata: {}\nspec: {leaseDurationSeconds: 20}", "x:3: ignored"),
        ("kind: Lease\nmetadata: {}\nspec: {leaseDurationSeconds: 15}", "x:3: ignored"),
        ("kind: ConfigMap\nmetadata: {}\ndata:\n  _example: |\n    lease-duration: 60s\n", "no leader election"),
        ("nodeLeaseDurationSeconds: 40\n", "no leader election settings"),
        ("dhcp-lease-duration: 12h\n", "no leader election settings"),
        ("retryPeriod: 2s\n", "no leader election settings"),
        ("args: [etcd, --election-timeout=1000]", "no leader election settings"),
        ("unclean.leader.election.enable=true\n", "no leader election settings"),
        ('{"lease_id": "a", "lease_duration": 2764800}', "no leader election settings"),
        ("leaderElect: false\n", "x:1: leader election is turned off"),
        ("args: [--leader-elect=false, --lease-duration=60s]\n", "x:1: leader election is turned off"),
        ("leaderElection:\n  # for more replicas\n\n  enabled: false\n", "x:4: leader election is turned off"),
        ("leaderElect: no\n", "x:1: leader election is turned off"),
        ('x: |\n  manager --leader-elect="false" \\\n    --v=2\n', "x:2: leader election is turned off"),
        ("args: [--leader-elect=0]\n", "x:1: leader election is turned off"),
        ("args: [--no-leader-elect]\n", "x:1: leader election is turned off"),
        ("kyverno:\n  leaderElection:\n    enabled: off\n", "x:3: leader election is turned off"),
        ("disableLeaderElection: true\n", "x:1: leader election is turned off"),
        ('env:\n- name: ENABLE_LEADER_ELECTION\n  value: "false"\n', "x:3: leader election is turned off"),
        ("a: &a\n  leaseDuration: 9s\n  b: *a\n", "refers to itself"),
        (f"a:\n  args: [{LEASE}]\n b:\n  args: [{RENEW}]", "x:3: invalid YAML"),
        ("bootstrap:\n  dcs:\n    ttl: 30\n    loop_wait: 10\n", "`patroni`"),
        ("port 26379\nsentinel monitor main 127.0.0.1 6379 2\n", "`redis_sentinel`"),
        ('args: {{- include "shop.arguments" . }}', "helm template"),
    ],
)
def test_file_without_enabled_election_is_rejected(text: str, message: str) -> None:
    with pytest.raises(SettingsError, match=message):
        find(text)


@pytest.mark.parametrize(
    ("file", "arguments"),
    [
        ("my shop/templates/a/b.yaml", "'my shop' --show-only templates/a/b.yaml"),
        ("templates/_helpers.tpl", "."),
        ("standard input", "CHART"),
    ],
)
def test_template_hint_names_the_chart(file: str, arguments: str) -> None:
    hint = find_programs("- --lease-duration={{ .Values.lease }}", file).hint
    assert f"helm template {arguments} | oneleader lease kubernetes --from -" in str(hint)


def test_spring_is_flagged_as_another_library() -> None:
    assert "Spring" in find(SPRING)[0].notes[0]


def test_release_on_cancel() -> None:
    text = "leaderElectionReleaseOnCancel: true\nleaseDuration: 60s"
    assert find_values(text) == [{"duration": 60_000, "release_on_cancel": True}]


def apply_in_script(manifest: str) -> str:
    return f"export NAMESPACE=billing\nkubectl apply -f - << EOF\n{manifest}EOF\nkubectl get pods\n"


def test_manifest_in_a_here_document_is_read_with_its_lines() -> None:
    (alone,), (embedded,) = find(DEPLOYMENT), find(apply_in_script(DEPLOYMENT))
    assert find_values(apply_in_script(DEPLOYMENT)) == [ALL]
    assert [item.line for item in embedded.values.values()] == [item.line + 2 for item in alone.values.values()]


def test_shell_variable_in_a_manifest_is_not_guessed() -> None:
    (program,) = find(apply_in_script(DEPLOYMENT.replace("=60s", "=${LEASE}")))
    assert program.problems


def test_script_that_writes_other_yaml_is_not_taken_for_yaml() -> None:
    script = "set -e\ncat > labels.yaml << EOF\nlabels:\n  team: a\nEOF\nmanager --leader-elect-lease-duration=60s\n"
    assert find_values(script) == [{"duration": 60_000}]
