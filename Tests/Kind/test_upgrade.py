"""Helm upgrades an earlier release on several nodes, rolls it back, upgrades it again and raises the cluster version.

hack/test-upgrade prepares the release, and hack/test-kind creates the cluster.
"""

import contextlib
import os
import pathlib
import subprocess
import sys

from kind_cluster import PATIENCE_SECONDS, Log, apply, eventually, get, kubectl, of_log, provide_storage, run

EARLIER = pathlib.Path(os.environ["PROGLOG_EARLIER_RELEASE"])
OPERATOR = ["proglog-operator", "--namespace=proglog-system"]
VALUES = """
storage: {storageClassName: local}
access: {type: NodePort}
resources: {requests: {cpu: 100m, memory: 128Mi}}
users: [{name: alice, actions: [produce, consume, admin]}]
acl:
  rules:
    - {subject: alice, object: orders, actions: [produce, consume]}
    - {subject: alice, object: readers, actions: [consume]}
    - {subject: alice, object: jobs, actions: [consume]}
"""


class Clients(contextlib.ExitStack):
    """A Kafka producer, a consumer group, and a worker of each release's logctl. None is ever restarted."""

    def __init__(self, log):
        super().__init__()
        self.log = log
        self.processes = {}

    def start(self):
        authority, certificate, key = self.log.files("log-user-alice")
        addresses = ",".join(member["address"] for member in self.log.status()["members"])
        settings = [f"bootstrap.servers={self.log.brokers}", "security.protocol=ssl", f"ssl.ca.location={authority}"]
        settings += [f"ssl.certificate.location={certificate}", f"ssl.key.location={key}"]
        self.spawn("kafka", sys.executable, "Tests/ClusterTests/Python/kafka_steady.py", "orders", "readers", *settings)
        flags = [f"--tls-ca-file={authority}", f"--tls-cert-file={certificate}", f"--tls-key-file={key}"]
        flags.append("--concurrency=4")
        for name, program in ("earlier-worker", EARLIER / "logctl"), ("worker", "logctl"):
            self.spawn(name, program, "queues", "work", "jobs", f"--addr={addresses}", *flags, "--", "xargs")

    def spawn(self, name, *command):
        with (self.log.folder / name).open("w") as output:
            self.processes[name] = self.enter_context(subprocess.Popen(command, stdout=output))
        self.callback(self.processes[name].kill)

    def lines(self, name):
        return (self.log.folder / name).read_text().splitlines()

    def progress(self, name):
        assert self.processes[name].poll() is None, f"{name} has ended"
        return len(set(self.lines(name)))

    def go_on(self):
        before = {name: self.progress(name) for name in self.processes}
        eventually("every client goes on", lambda: all(self.progress(name) > before[name] + 10 for name in before))

    def finish(self):
        self.processes["kafka"].terminate()
        assert self.processes["kafka"].wait(PATIENCE_SECONDS) == 0
        summary = self.lines("kafka")[-1]
        jobs = {str(number) for number in range(int(summary.split()[0]))}

        def done():
            return self.lines("worker") + self.lines("earlier-worker")

        eventually("every job has run", lambda: set(done()) == jobs)
        print(f"{summary}; {len(done()) - len(jobs)} jobs ran again")


def await_servers(log, logctl):
    """Waits until three nodes run the release that this program belongs to."""
    image = f"proglog/logd:{run(str(logctl), '--version').stdout.split()[1]}"

    def images():
        return [pod["spec"]["containers"][0]["image"] for pod in get("pods")["items"]]

    eventually(f"three servers run {image}", lambda: images() == [image] * 3)
    kubectl("wait", "pods", "--all", "--for=condition=Ready", "--timeout=5m")
    eventually("the operator has nothing left to do", lambda: log.status().get("plan") == [])
    kubectl("wait", "plog/log", "plogtopic/orders", "plogqueue/jobs", "--for=condition=Ready", "--timeout=5m")
    assert len({pod["spec"]["nodeName"] for pod in get("pods")["items"]}) == 3


def upgrade(log):
    run("helm", "upgrade", *OPERATOR, "charts/proglog-operator", "--reuse-values", "--wait")
    run("helm", "upgrade", "log", "charts/proglog", "--reuse-values")
    await_servers(log, "logctl")


def test_helm_goes_forward_back_and_forward_under_producers_and_workers(tmp_path):
    provide_storage()
    run("helm", "install", "log", f"{EARLIER}/charts/proglog", "--values=-", stdin=VALUES)
    apply(of_log("ProgLogTopic", "orders", partitions=3), of_log("ProgLogQueue", "jobs", topics=["orders"]))
    log = Log(tmp_path)
    await_servers(log, EARLIER / "logctl")
    version = log.status()["clusterVersion"]["present"]
    with Clients(log) as clients:
        clients.start()
        clients.go_on()
        upgrade(log)
        clients.go_on()

        run("helm", "rollback", "log")
        run("helm", "rollback", *OPERATOR, "--wait")
        await_servers(log, EARLIER / "logctl")
        clients.go_on()

        upgrade(log)
        clients.go_on()
        assert log.status()["clusterVersion"]["present"] == version
        run("helm", "upgrade", "log", "charts/proglog", "--reuse-values", "--set=versionDelay=0s")
        eventually(
            "the cluster has the newest version",
            lambda: "the newest that" in run("logctl", "cluster", "upgrade", "--kube=log", check=False).stdout,
        )
        clients.go_on()
        clients.finish()
    print(run(f"{EARLIER}/logctl", "cluster", "status", "--kube=log").stdout)
