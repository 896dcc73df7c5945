"""`--from` uses only the settings that a program certainly receives, and names the sources that it did not read."""

import textwrap

import pytest

from oneleader.addons.lease.config.programs import Program, find_programs

RUN = "manager --leader-elect-lease-duration=$L"
LEASE, RENEW = "--leader-elect-lease-duration=60s", "--leader-elect-renew-deadline=40s"
BOTH = {"duration": 60_000, "renew": 40_000}


def find_one(text: str) -> Program:
    (program,) = find_programs(text, "x").programs
    return program


def find_values(text: str) -> dict[str, int]:
    program = find_one(text)
    assert program.problems == {}
    return {name: item.value for name, item in program.values.items()}


def in_container(script: str) -> str:
    """Return a manifest in which the script starts on line 5."""
    return "containers:\n- command: [bash, -ec]\n  args:\n  - |\n" + textwrap.indent(script, "    ")


def in_pod(container: str, rest: str = "") -> str:
    return f"kind: Pod\nmetadata: {{name: p}}\nspec:\n  containers:\n  - {{{container}}}\n{rest}"


UNCERTAIN = [
    (f'L=60s\nif [ "$FAST" ]; then L=12s; fi\n{RUN}', [1, 2]),
    (f"if a; then\n  L=12s\nelse\n  L=60s\nfi\n{RUN}", [2, 4]),
    (f"if a; then\n  L=12s\nelse\n  {RUN}\nfi", [2]),
    (f'[ -n "$L" ] || L=60s\n{RUN}', [1]),
    (f"L=12s\na &&\n  L=60s\n{RUN}", [1, 3]),
    (f"L=12s\na && {{\n  L=60s\n}}\n{RUN}", [1, 3]),
    (f"L=12s\nslow() {{\n  L=60s\n}}\n{RUN}", [1, 3]),
    (f"function slow {{\n  L=60s\n}}\nL=12s\nslow\n{RUN}", [2, 4]),
    (f"slow ()\n{{\n  L=60s\n}}\nL=12s\n{RUN}", [3, 5]),
    (f"slow(){{ L=60s; }}\nL=12s\n{RUN}", [1, 2]),
    (f"L=60s\nrun() {{ {RUN}; }}\nL=12s\nrun", [1, 3]),
    (f"L=60s\nwhile true; do\n  {RUN}\n  L=12s\ndone", [1, 4]),
    (f"L=60s\ncase $1 in\n  a|b) L=12s ;;\n  *) : ;;\nesac\n{RUN}", [1, 3]),
    (f"L=60s\ncase $1 in a) L=12s ;; esac\n{RUN}", [1, 2]),
    (f"L=12s\n(L=60s)\n{RUN}", [1, 2]),
    (f"L=12s\n(\n  L=60s\n)\n{RUN}", [1, 3]),
    (f"L=12s\nL=60s &\n{RUN}", [1, 2]),
    (f"L=12s\ncat > file <<EOF\nL=60s\nEOF\n{RUN}", [1, 3]),
    (f"L=12s\nif a; then\n  cat <<EOF\n}}\nEOF\n  L=60s\nfi\n{RUN}", [1, 6]),
    (f"L=12s\nif a; then declare -x L=60s; fi\n{RUN}", [1, 2]),
    (f"L=60s\nfor L in 1s 2s; do :; done\n{RUN}", [1, 2]),
    (f"L=60s\nwhile :; do\n  {RUN}\n  L=12s\ndone", [1, 4]),
    (f"T=12s\na || T=60s\nL=$T\n{RUN}", [1, 2]),
    ("t=12s\nif a; then\n  t=60s\nfi\nmanager --lease-duration $t", [1, 3]),
    ("if a; then export LEASE_DURATION=60s; fi\nmanager --leader-elect", [1]),
    (f'A="{LEASE}"\nif a; then A="--leader-elect"; fi\nmanager $A', [1, 2]),
    (f'A=(--leader-elect)\nif a; then A+=({LEASE}); fi\nmanager "${{A[@]}}"', [1, 2]),
]


@pytest.mark.parametrize("is_embedded", [False, True], ids=["file", "container"])
@pytest.mark.parametrize(("script", "lines"), UNCERTAIN)
def test_uncertain_variable_names_its_assignments(script: str, lines: list[int], is_embedded: bool) -> None:
    program = find_one(in_container(script) if is_embedded else script)
    numbers = " and ".join(str(line + 4 * is_embedded) for line in lines)
    assert program.problems["duration"].endswith(f"(assigned on line{'s' if len(lines) > 1 else ''} {numbers})")


@pytest.mark.parametrize("change", ["read -r L", "IFS= read L", "unset L"])
def test_variable_that_a_builtin_changes_is_uncertain(change: str) -> None:
    assert "on line 2" in find_one(f"L=60s\n{change}\n{RUN}").problems["duration"]


@pytest.mark.parametrize("is_embedded", [False, True], ids=["file", "container"])
@pytest.mark.parametrize(
    "script",
    [
        f"L=12s\nL=60s\n{RUN}",
        f"L=60s\n{RUN}\nL=12s",
        f"L=60s\nL=12s other\n{RUN}",
        f"if a; then L=12s; fi\nL=60s\n{RUN}",
        f"L=60s\nif a; then L=60s; fi\n{RUN}",
        f"if a; then\n  L=60s\n  {RUN}\nfi",
        f"main() {{\n  local L=60s\n  {RUN}\n}}\nmain",
        f"L=60s\nwhile true; do {RUN}; done",
        f"if a; then b; fi\ncase $1 in\n  a) (b) ;;\nesac\n(cd x && y)\nf() {{ g; }}\nL=60s\nif a; then {RUN}; fi",
        "L=0m\nL+=60s\nmanager --lease-duration $L",
        f'A="--leader-elect-lease-duration=15s"\nA+=" {LEASE}"\nmanager $A',
        f'A="{LEASE}"\nif a; then A="$A --v=2"; fi\nmanager $A',
        f"if a; then A=--leader-elect-lease-duration=12s; fi\nmanager $A {LEASE}",
        'export LEASE_DURATION=60s\necho "lease: $LEASE_DURATION"\nmanager --leader-elect',
    ],
)
def test_certain_variable_is_used(script: str, is_embedded: bool) -> None:
    assert find_values(in_container(script) if is_embedded else script) == {"duration": 60_000}


def test_election_that_may_be_turned_off_is_analyzed() -> None:
    script = f"A={LEASE}\nif a; then A+=' --leader-elect=false'; fi\nmanager $A"
    assert find_values(script) == {"duration": 60_000}


def test_self_referring_variable_does_not_grow_without_limit() -> None:
    assert find_values("A=x\n" + 'A="y $A $A"\n' * 60 + f"manager {LEASE}") == {"duration": 60_000}


def test_compose_does_not_substitute_the_variables_of_the_service() -> None:
    text = "services:\n  a:\n    command: --lease-duration=${L}\n    environment: {L: 60s}"
    assert list(find_one(text).problems) == ["duration"]


def test_value_from_another_object_is_described() -> None:
    text = "env:\n- name: LEASE_DURATION\n  valueFrom: {configMapKeyRef: {name: other, key: lease}}"
    assert "gets its value from key `lease` of ConfigMap `other`" in find_one(text).problems["duration"]


@pytest.mark.parametrize(
    ("text", "values"),
    [
        (f'FROM x\nENTRYPOINT ["m", "{LEASE}"]\nCMD ["{RENEW}"]', BOTH),
        (f'FROM x\nCMD ["{RENEW}"]\nENTRYPOINT ["m", "{LEASE}"]', BOTH),
        (f'FROM x\nENTRYPOINT m {LEASE}\nCMD ["{RENEW}"]', {"duration": 60_000}),
        (f'FROM x\nCMD ["m", "{RENEW}"]\nCMD ["m", "{LEASE}"]', {"duration": 60_000}),
        (f'FROM x AS dev\nENV LEASE_DURATION=60s\nFROM x\nCMD ["m", "{RENEW}"]', {"renew": 40_000}),
        (f'ARG V\nFROM x AS base\nENV LEASE_DURATION 60s\nFROM y\nfrom BASE\nCMD ["m", "{RENEW}"]', BOTH),
        (f'FROM x AS base\nCMD ["{RENEW}"]\nFROM base\nENTRYPOINT ["m", "{LEASE}"]', {"duration": 60_000}),
        (f'FROM x AS base\nENTRYPOINT ["m", "{LEASE}"]\nFROM base\nCMD ["{RENEW}"]', BOTH),
        (f"FROM x\nENV LEASE_DURATION=9s\nENV LEASE_DURATION=60s\nCMD m {RENEW}", BOTH),
        (f"FROM x\nCMD {RUN} \\\n  {RENEW}\nENV L=60s", BOTH),
    ],
)
def test_dockerfile_is_the_program_of_its_final_stage(text: str, values: dict[str, int]) -> None:
    assert find_values(text) == values


@pytest.mark.parametrize(
    "text",
    [
        in_pod(f"command: [/bin/sh, -c], args: [exec m {RENEW}, {LEASE}]"),
        in_pod(f"args: [exec m {RENEW}, name, {LEASE}], command: [bash, -o, pipefail, -ec]"),
        in_pod(f"command: [tini, --, sh, -c, 'm {RENEW} \"$@\"', {LEASE}]"),
        f"services:\n  a:\n    entrypoint: sh -c\n    command: [m {RENEW}, {LEASE}]",
        f"#!/bin/sh\nsh -c 'm {RENEW}' {LEASE}",
        f"[Service]\nExecStart=/bin/sh -c 'm {RENEW}' {LEASE}",
    ],
)
def test_flag_after_inline_script_is_ignored(text: str) -> None:
    assert find_values(text) == {"renew": 40_000}
    assert "follows the script" in find_programs(text, "x").notes[0]


@pytest.mark.parametrize(
    "text",
    [
        in_pod(f"command: [sh, -c, 'exec m {RENEW} \"$@\"', --], args: [{LEASE}]"),
        in_pod(f'command: [sh, -c, \'exec m "$0" "$@"\'], args: [{LEASE}, {RENEW}]'),
        in_pod(f"args: [{LEASE}], command: [m, {RENEW}, --leader-elect-lease-duration=9s]"),
        f"services:\n  a:\n    entrypoint: m {LEASE}\n    command: run {RENEW}",
        f"#!/bin/sh\nenv LEASE_DURATION=60s sh -c 'm {RENEW}'",
    ],
)
def test_parts_of_one_command_line_are_joined(text: str) -> None:
    assert find_values(text) == BOTH
    assert (find_programs(text, "x").notes, find_one(text).unread) == ([], [])


def make_patch(name: str, flag: str, path: str = "0/args/-") -> str:
    operation = f"{{op: add, path: /spec/containers/{path}, value: {flag}}}"
    return f"- target: {{kind: Pod, name: {name}}}\n  patch: |\n    - {operation}\n"


@pytest.mark.parametrize(
    ("second", "values"),
    [
        (make_patch("a", RENEW), [BOTH]),
        (make_patch("a", f"[{RENEW}]", "0/args"), [{"renew": 40_000}]),
        (make_patch("b", RENEW), [{"duration": 60_000}, {"renew": 40_000}]),
        (make_patch("a", RENEW, "1/args/-"), [{"duration": 60_000}, {"renew": 40_000}]),
    ],
)
def test_patches_of_one_container_are_one_program(second: str, values: list[dict[str, int]]) -> None:
    programs = find_programs(f"patches:\n{make_patch('a', LEASE)}{second}", "x").programs
    assert [{name: item.value for name, item in program.values.items()} for program in programs] == values
    assert all(program.unread for program in programs)


MOUNT = "volumeMounts: [{name: v, mountPath: /etc/app}]"
VOLUME = """\
  volumes: [{name: v, configMap: {name: c}}]
---
kind: ConfigMap
metadata: {name: c}
data:
  config.yaml: |
    verbose: true
"""


@pytest.mark.parametrize(
    ("text", "name", "line"),
    [
        (f"[Service]\nEnvironment=L=60s\nEnvironmentFile=-/etc/default/m\nExecStart={RUN}", "/etc/default/m", 3),
        (f"#!/bin/sh\n[ -f /etc/m ] && . /etc/m\nm {LEASE}", "/etc/m", 2),
        (f"m {LEASE} $EXTRA_ARGS", "$EXTRA_ARGS", 1),
        (f"m {LEASE} --verbose ${{EXTRA_ARGS:-}}", "EXTRA_ARGS", 1),
        (f"m {LEASE} --leader-elect $X", "$X", 1),
        (f'm {LEASE} \\\n "$@"', "$@", 2),
        (f"m {LEASE} $(cat /etc/flags)", "/etc/flags", 1),
        (f'A="{LEASE} $MORE"\nm $A', "$MORE", 1),
        ('export LEASE_DURATION=60s\nexec "$@"', "$@", 2),
        (f"m {LEASE} --config m.yaml", "m.yaml", 1),
        (in_pod(f"args: [{LEASE}, --config=/etc/m.yaml]"), "/etc/m.yaml", 5),
        (in_pod(f"args: [{LEASE}, --config-file, /etc/m.yaml]"), "/etc/m.yaml", 5),
        (in_pod(f"args: [{LEASE}, --config=/other/config.yaml], {MOUNT}", VOLUME), "/other/config.yaml", 5),
        (in_pod(f"args: [{LEASE}], envFrom: [{{configMapRef: {{name: other}}}}]"), "ConfigMap `other`", 5),
        (in_pod(f"args: [{LEASE}], envFrom: [{{secretRef: {{name: other}}}}]"), "Secret `other`", 5),
        (in_pod(f"args: [{LEASE}, $(X)], env: [{{name: X, valueFrom: {{secretKeyRef: {{key: k}}}}}}]"), "$(X)", 5),
        (f"services:\n  a:\n    env_file: a.env\n    command: m {LEASE}", "env_file", 3),
        ("scheduler:\n  extraArgs:\n    config: /etc/m.yaml\n    leader-elect: true", "/etc/m.yaml", 3),
        (f"args:\n- {LEASE}\n{{{{- with .Values.extraArgs }}}}\n{{{{- toYaml . }}}}\n{{{{- end }}}}", "template", 3),
    ],
)
def test_unread_source_is_named_with_its_line(text: str, name: str, line: int) -> None:
    (source,) = find_one(text).unread
    assert name in source.description
    assert source.line == line


@pytest.mark.parametrize(
    "text",
    [
        f"$BIN {LEASE} --namespace $NAMESPACE --id=$HOSTNAME --kubeconfig=/etc/kube > $LOG",
        f"other --config=/etc/other $EXTRA_ARGS\nm {LEASE}",
        f"EXTRA_ARGS=\nm {LEASE} $EXTRA_ARGS",
        f"a:\n  args: [{LEASE}]\nb:\n  args: [--config=/etc/b, $(EXTRA_ARGS)]",
        in_pod(f"args: [{LEASE}], livenessProbe: {{exec: {{command: [sh, -c, curl $URL]}}}}"),
        in_pod(f"args: [{LEASE}, --config=/etc/app/config.yaml], {MOUNT}", VOLUME),
        in_pod(f"args: [{LEASE}], envFrom: [{{configMapRef: {{name: c}}}}]", VOLUME),
    ],
)
def test_unrelated_or_resolved_source_is_not_listed(text: str) -> None:
    assert find_one(text).unread == []
