"""A cluster that is deployed with the commands and files of "Deploy to three hosts"."""

import re
import shutil
import tomllib
from pathlib import Path

from tests.docs.markdown import blocks
from tests.engines.hosts_support import APP, LONG_TIMERS, bundle, find_settled_leader, run_on_all
from tests.paths import ROOT
from tests.runtime.cluster.runbook_support import format_toml
from tests.support.waiting import eventually

COMMAND, CONFIG, STATE = f"/opt/{APP}/bin/{APP}", f"/etc/{APP}/node.toml", f"/var/lib/{APP}"
UNIT = f"/etc/systemd/system/{APP}.service"


def quote_guide(text, page="deploy-to-hosts"):
    """Return the only block of a guide that contains `text`."""
    (block,) = (block.text for block in blocks(ROOT / f"docs/how-to/{page}.md") if text in block.text)
    return block


def read_property(host, name):
    return host.run(f"systemctl show --value --property {name} {APP}")


def format_address(host):
    return f"{host.name}.example.com:7000"


def provision(hosts):
    """Install the wheel and the unit. To save time, one host builds the environment, and `Cluster` copies it."""
    first, *others = hosts
    bundle(first.shared / "production", "production")
    lines = ["cd /shared/production", *quote_guide("-m venv").splitlines()]
    first.run("\n".join([*lines, f"/opt/{APP}/bin/{quote_guide('[certificates]').splitlines()[0]}"]))
    first.run("tar -cPf /shared/production.tar /opt")
    for host in others:
        host.run("\n".join(line for line in lines if "/opt/" not in line))
    shutil.copy(Path(__file__).with_name("worker.sh"), first.shared)


class Cluster:
    """`config` is what the operator would write into a file now, and `names` has the node of each host in use."""

    def __init__(self, hosts, has_worker):
        self.hosts, self.has_worker, self.shared = hosts, has_worker, hosts[0].shared
        self.config = tomllib.loads(quote_guide("a.example.com")) | {"timers": LONG_TIMERS}
        self.names = dict(zip(hosts, self.config["members"], strict=False))
        self.token = 0
        self._log = self.shared / "work.log"
        self._log.write_text("")
        self._log.chmod(0o666)
        shutil.rmtree(self.shared / "certificates", ignore_errors=True)
        run_on_all(self._reset, hosts)

    def _reset(self, host):
        host.run(f"rm -rf /etc/{APP} {STATE} {UNIT}.d; journalctl --rotate --vacuum-time 1us")
        if self.has_worker:
            override = quote_guide("ExecStart=").partition(" -- ")[0]
            host.write(f"{UNIT}.d/override.conf", f"{override} -- bash /shared/worker.sh\nReadWritePaths=/shared\n")
        host.run("systemctl daemon-reload")

    @property
    def spare(self):
        return next(host for host in self.hosts if host not in self.names)

    def build(self, *arguments):
        """Return the name of a shared directory with the wheel that `oneleader bundle` builds from the arguments."""
        name = "".join(Path(argument).stem for argument in arguments)
        if not (self.shared / name).exists():
            bundle(self.shared / name, *arguments)
        return name

    def install(self, wheel, host):
        host.run(f"rm -f /opt/copied; /opt/{APP}/bin/pip install --force-reinstall /shared/{wheel}/*.whl")

    def copy_environment(self, wheel):
        """Give all hosts an environment with the wheel, and run pip only the first time."""
        if not (self.shared / f"{wheel}.tar").exists():
            self.copy_environment("production")
            self.install(wheel, self.hosts[0])
            self.hosts[0].run(f"tar -cPf /shared/{wheel}.tar /opt")
        script = f"rm -rf /opt/{APP}; tar -xPf /shared/{wheel}.tar; echo {wheel} >/opt/copied"
        run_on_all(lambda host: host.run(f"if ! grep -sqx {wheel} /opt/copied; then {script}; fi"), self.hosts)

    def _format_config(self, host, settings):
        keys = self.config | {"node": self.names[host]} | settings
        return "".join(f"{key} = {format_toml(value)}\n" for key, value in keys.items())

    def configure(self, *hosts, **settings):
        for host in hosts:
            host.write(CONFIG, self._format_config(host, settings))

    def issue_certificates(self, options=""):
        (self.shared / "node.toml").write_text(self._format_config(next(iter(self.names)), {}))
        self.hosts[-1].run(f"cd /shared; /opt/{APP}/bin/{quote_guide('[certificates]').splitlines()[1]} {options}")

    def copy_certificates(self, *hosts):
        for host in hosts:
            host.run(f"cd /shared/certificates\n{quote_guide('node1.key').replace('node1', self.names[host])}")

    def prepare(self, *hosts):
        """Give the hosts their files, with the nodes in `names` as the members."""
        self.config["members"] = {name: format_address(host) for host, name in self.names.items()}
        self.configure(*hosts)
        self.issue_certificates()
        self.copy_certificates(*hosts)

    def deploy(self, spec="production"):
        self.copy_environment(self.build(spec))
        if spec == "production_members":
            self.config["founders"] = list(self.names.values())
        self.bootstrap()

    def bootstrap(self):
        self.prepare(*self.names)
        self.control("enable --now", *self.names)
        if self.config.get("bootstrap") == "command" or self.config.keys() & {"founders", "tokens-above"}:
            next(iter(self.names)).run(quote_guide(f"{APP} init"))
        self.settle()

    def control(self, verb, *hosts):
        run_on_all(lambda host: host.run(f"systemctl {verb} {APP}"), hosts)

    def wipe(self, *hosts):
        run_on_all(lambda host: host.run(f"systemctl disable --now {APP}; rm -rf {STATE}"), hosts)

    def ask(self, host, subcommand, *arguments):
        return host.run(f"{COMMAND} {subcommand} {CONFIG} {' '.join(arguments)}")

    def settle(self, *, without=None, above=0):
        """Wait until the nodes are ready and the leader works, and return its host. Tokens must not fall."""
        hosts = {name: host for host, name in self.names.items() if host != without}

        def find_working_leader():
            leader = find_settled_leader([host.read_status() for host in hosts.values()])
            if leader is None or leader["token"] <= above:
                return None
            return leader if not self.has_worker or leader["token"] in self.list_tokens("started") else None

        leader = eventually(find_working_leader, "the cluster to settle")
        assert leader["token"] >= self.token
        self.token = leader["token"]
        return hosts[leader["node"]]

    def visit_roles(self):
        """Yield a follower's host, and then the leader's. What is done to the follower must not change the leader."""
        leader, token = self.settle(), self.token
        yield next(host for host in self.names if host != leader)
        assert (self.settle(), self.token) == (leader, token)
        yield leader
        self.settle()

    def restart_in_turn(self, wheel):
        for host in sorted(self.names, key=self.settle().__eq__):
            self.control("stop", host)
            self.install(wheel, host)
            self.control("start", host)
            self.settle()

    def list_tokens(self, event):
        """Return the tokens of the workers that have recorded `event`."""
        return [int(token) for token in re.findall(rf"(?m)^{event} (\d+)$", self._log.read_text())]

    def close(self):
        self.control("disable --now", *self.hosts)
        for host in self.hosts:  # pytest shows this after a failure.
            print(host.run(f"journalctl --unit {APP} --lines 100"))
        assert self.list_tokens("overlap") == self.list_tokens("hangup") == []
        assert self.list_tokens("started") == sorted(self.list_tokens("started"))
