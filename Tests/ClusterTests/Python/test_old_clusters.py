"""Three servers that an older release has left at cluster version 5, started with today's program.

PROGLOG_OLD_RELEASE names a folder with logd and logctl of 0.5.0 or 0.6.0, as hack/test-upgrade does."""

import json
import os
import subprocess
import urllib.error
import urllib.request

import pytest

from cluster import SMALL_FILES, TIMEOUT, eventually
from mirror_clusters import ProgLog, Site
from programs import LOGCTL, LOGD
from stored_queues import OLDEST_SERVED_VERSION

OLD_RELEASE = os.environ.get("PROGLOG_OLD_RELEASE")
OLD_LOGD = f"{OLD_RELEASE}/logd"
OLD_LOGCTL = f"{OLD_RELEASE}/logctl"
OLD_VERSION = 5
# Today's program refuses this flag.
VERSION_FLAG = f"--initial-cluster-version={OLD_VERSION}"
ORDERS = [f"order-{number}" for number in range(20)]
FINISHED_JOBS = 3
CONSUMED = 7
READ_ORDERS = "/topics/orders?partition=0&offset=0"

pytestmark = pytest.mark.skipif(not OLD_RELEASE, reason="set PROGLOG_OLD_RELEASE, as hack/test-upgrade does")


def logctl(program, cluster, command):
    own, separator, rest = command.partition(" -- ")
    words = [program, *own.split(), *cluster.access, *(separator + rest).split()]
    result = subprocess.run(words, capture_output=True, text=True, timeout=TIMEOUT)
    assert result.returncode == 0, result
    return result.stdout


def status(program, cluster):
    return json.loads(logctl(program, cluster, "cluster status --format json"))


@pytest.fixture
def cluster(tmp_path):
    with Site(tmp_path) as site:
        cluster = ProgLog(site, 3, flags=[SMALL_FILES, VERSION_FLAG], program=OLD_LOGD)
        for node in cluster.nodes.values():
            eventually("all vote", lambda node=node: node.metric("proglog_raft_voters", 0) == 3)
            node.command.remove(VERSION_FLAG)
        for command in (
            "produce first second",
            "topics create orders",
            f"produce --topic orders {' '.join(ORDERS)}",
            f"consume --topic orders --group billing --limit {CONSUMED}",
            "queues create packers --topic orders",
            f"queues work packers --limit {FINISHED_JOBS} -- cat",
            f"users set ann --password-file {site.file('password', 'a long password')}",
            "cluster hold --for 2h",
        ):
            logctl(OLD_LOGCTL, cluster, command)
        assert status(OLD_LOGCTL, cluster)["cluster_version"] == OLD_VERSION
        yield cluster


def start(node, program):
    node.command[0] = program
    node.start()
    node.await_serving()


def ask(node, port, path):
    """Returns the status and the body. Unlike logctl, it asks no other server."""
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with direct.open(f"http://{node.host}:{node.ports[port]}{path}", timeout=TIMEOUT) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


def expect_no_service(node):
    eventually("the probe names the step", lambda: "logctl cluster upgrade" in ask(node, "ops", "/readyz")[1])
    for request in ("ops", "/readyz"), ("http", READ_ORDERS):
        code, text = ask(node, *request)
        assert code >= 400 and "cluster version" in text and "logctl cluster upgrade" in text, (request, code, text)


def expect_everything(program, cluster):
    for node in cluster.nodes.values():
        node.await_ready()
        eventually(
            f"{node.name} has all orders",
            lambda node=node: len(json.loads(ask(node, "http", READ_ORDERS)[1]).get("records", [])) == len(ORDERS),
        )
    assert logctl(program, cluster, "consume").split() == ["first", "second"]
    assert logctl(program, cluster, "consume --topic orders").split() == ORDERS
    assert logctl(program, cluster, "consume --topic orders --group billing").split() == ORDERS[CONSUMED:]
    jobs = logctl(program, cluster, "queues work packers --until-empty -- xargs").split()
    assert sorted(jobs) == sorted(ORDERS[FINISHED_JOBS:])
    assert "ann" in logctl(program, cluster, "users list")
    assert status(program, cluster)["hold"]["reason"] == "requested"


def test_a_stopped_cluster_is_raised_once_it_has_a_quorum_and_returns_everything(cluster):
    first, *others = cluster.nodes.values()
    for node in cluster.nodes.values():
        assert node.stop() == 0
    start(first, LOGD)
    assert [ask(first, "ops", "/readyz")[0], ask(first, "http", READ_ORDERS)[0]] == [503, 503]
    for node in others:
        start(node, LOGD)
    expect_everything(LOGCTL, cluster)
    assert status(LOGCTL, cluster)["cluster_version"] == OLDEST_SERVED_VERSION


def test_a_single_upgraded_follower_serves_nobody_and_can_go_back(cluster):
    servers = map(json.loads, logctl(OLD_LOGCTL, cluster, "servers --format json").splitlines())
    leader = next(cluster.nodes[server["id"]] for server in servers if server["leader"])
    follower = next(node for node in cluster.nodes.values() if node is not leader)
    assert follower.stop() == 0
    start(follower, LOGD)
    logctl(OLD_LOGCTL, cluster, "topics create meanwhile")
    index = leader.metric("proglog_raft_commit_index")
    eventually("it replicates", lambda: follower.metric("proglog_raft_commit_index") >= index)
    expect_no_service(follower)
    assert follower.stop() == 0
    start(follower, OLD_LOGD)
    expect_everything(OLD_LOGCTL, cluster)
    assert status(OLD_LOGCTL, cluster)["cluster_version"] == OLD_VERSION
