"""The operator on Kind with three workers and a spare, and with local volumes. hack/test-kind creates the cluster.

Each test starts from three servers on three nodes, and all but the last leave them so.
"""

import datetime
import os
import tarfile
import time

import pytest

from kind_cluster import (
    READY_FILE,
    Log,
    Producer,
    apply,
    condition,
    eventually,
    get,
    kill,
    kubectl,
    of_log,
    on_node,
    provide_storage,
    renew,
    resource,
    run,
    workers,
)

ZONE = "topology.kubernetes.io/zone"
PASSWORD = "a-password-of-the-sidecar"
# A new client outside the cluster must write within this time of the leader's pod becoming unready.
LONGEST_OUTAGE_SECONDS = 15


def idle_container(name, **fields):
    return dict(name=name, image=os.environ["PROGLOG_TOOLS_IMAGE"], command=["sleep", "infinity"], **fields)


def create_log():
    """No node has a zone, and other work makes two of the three workers less attractive to the scheduler."""
    *used, spare = workers()
    kubectl("cordon", spare)
    provide_storage()
    work = idle_container("work", resources=dict(requests=dict(cpu="500m", memory="4Gi")))
    apply(
        *(
            resource("Pod", node, "v1", spec=dict(nodeName=node, containers=[work], terminationGracePeriodSeconds=0))
            for node in used[:2]
        )
    )
    sidecar = idle_container(
        "sidecar",
        env=[dict(name="PASSWORD", value=PASSWORD)],
        volumeMounts=[dict(name="flag", mountPath="/flag")],
        readinessProbe=dict(
            exec=dict(command=["curl", "-q", "file:///flag/ready"]),
            periodSeconds=3,
            timeoutSeconds=20,
            failureThreshold=1,
        ),
    )
    spec = dict(
        storage=dict(storageClassName="local"),
        access=dict(type="NodePort"),
        resources=dict(requests=dict(cpu="100m", memory="128Mi")),
        users=[dict(name="alice", actions=["produce", "consume", "admin"])],
        acl=dict(
            rules=[dict(subject="alice", object=name, actions=["produce", "consume"]) for name in ("orders", "jobs")]
        ),
        sidecars=[sidecar],
        volumes=[dict(name="flag", hostPath=dict(path=os.path.dirname(READY_FILE)))],
        terminationGracePeriodSeconds=15,
        rolloutSettlingTime="3s",
    )
    apply(resource("ProgLog", "log", spec=spec), of_log("ProgLogTopic", "orders"))
    kubectl("wait", "plog/log", "plogtopic/orders", "--for=condition=Ready", "--timeout=5m")
    kubectl("delete", "pod", *used[:2])
    kubectl("uncordon", spare)


@pytest.fixture
def log(tmp_path):
    if not get("plog")["items"]:
        create_log()
    log = Log(tmp_path)
    log.patch(replaceAfter=None)
    log.settles()
    log.files("log-user-alice")
    return log


@pytest.fixture
def producer(log):
    producer = Producer(log, time.time_ns())
    producer.start()
    yield
    producer.verify()


def operator_log():
    return kubectl("-n", "proglog-system", "logs", "-l", "app.kubernetes.io/name=proglog-operator", "--tail=-1")


def drain(node):
    print(f"draining {node}")
    kubectl("drain", node, "--ignore-daemonsets", "--timeout=5m")


def expect_new_leader(log, pod):
    eventually(f"{pod} is not ready", lambda: condition(get("pod", pod), "Ready")["status"] != "True")
    since = datetime.datetime.fromisoformat(condition(get("pod", pod), "Ready")["lastTransitionTime"]).timestamp()
    eventually("another server leads", lambda: log.status().get("leader") not in (None, pod))
    eventually("a new client outside writes", lambda: log.write(["outside"]))
    outage = time.time() - since
    print(f"that is {outage:.1f} s after the pod became unready")
    assert outage < LONGEST_OUTAGE_SECONDS


def test_servers_spread_without_zones(log):
    print(kubectl("proglog", "status"))
    assert len(set(log.nodes().values())) == 3


def test_one_address(log):
    host = log.brokers.partition(":")[0]
    external = dict(oneAddress=True, bootstrapHost=host)
    log.patch(service=dict(type="NodePort"), kafka=dict(external=external))
    eventually("one address is published", lambda: log.status() and "," not in log.brokers)
    log.settles()

    def has_one_broker():
        return " 1 brokers:" in log.kcat("-L", check=False).stdout

    eventually("every connection shows one broker", lambda: all(has_one_broker() for _ in range(12)))
    port = next(port["nodePort"] for port in get("service", "log")["spec"]["ports"] if port["name"] == "http")
    authority, certificate, key = log.files("log-user-alice")
    request = [f"https://{host}:{port}/topics/orders", "-d", '{"record": {"value": "eA=="}}']
    answers = [
        run("curl", "-sif", "-m", "20", "--cacert", authority, "--cert", certificate, "--key", key, *request).stdout
        for _ in range(30)
    ]
    assert any("proglog-leader" in answer for answer in answers)
    producer = Producer(log, time.time_ns())
    producer.start()
    pod, _ = log.leader()
    kubectl("delete", "pod", pod)
    eventually("another server leads", lambda: log.status().get("leader") not in (None, pod))
    log.settles()
    producer.verify()
    log.patch(service=dict(type="ClusterIP"), kafka=dict(external=None))
    eventually("each broker is published again", lambda: log.status() and "," in log.brokers)
    log.settles()


def test_failing_sidecar(log, producer):
    pod, node = log.leader()
    on_node(node, f"rm {READY_FILE}")
    expect_new_leader(log, pod)
    assert "its container sidecar is not ready" in log.reaches("Ready", "PodNotReady")
    on_node(node, f"touch {READY_FILE}")
    log.settles()


def test_dead_kubelet(log, producer):
    apply(of_log("ProgLogUser", "leaver", rules=[dict(topics=["orders"])]))
    kubectl("wait", "ploguser/leaver", "--for=condition=Ready", "--timeout=3m")
    pod, node = log.leader()
    address = next(member["httpAddress"] for member in log.status()["members"] if member["name"] == pod)
    authority, certificate, key = log.files("leaver")

    def answer():
        tls = ["--cacert", authority, "--cert", certificate, "--key", key]
        request = [f"https://{address}/topics/orders", "-d", '{"record": {"value": "eA=="}}']
        return run("curl", "-s", "-m", "10", "-o", os.devnull, "-w", "%{http_code}", *tls, *request).stdout

    assert answer() == "200"
    on_node(node, "systemctl stop kubelet")
    kubectl("delete", "ploguser", "leaver")
    eventually("the leader refuses the deleted user", lambda: answer() == "401")
    expect_new_leader(log, pod)
    message = log.reaches("Degraded", "NodeLost")
    assert node in message and f"annotate pvc data-{pod} proglog.io/replace=true" in message
    # The old process runs on beside its successor, until its kubelet returns.
    print(kubectl("proglog", "replace", pod, "--yes"))
    log.settles(without=node)
    on_node(node, "systemctl start kubelet")
    kubectl("wait", f"node/{node}", "--for=condition=Ready", "--timeout=3m")
    log.settles(without=node)


def test_zones(log, producer):
    used = list(log.nodes().values())
    (spare,) = set(workers()) - set(used)
    for node, zone in zip([*used, spare], "aabc", strict=True):
        kubectl("label", "node", node, f"{ZONE}={zone}")
    message = log.reaches("Degraded", "QuorumColocated")
    assert "zone a holds a quorum (log-0, log-1)" in message
    run(*message.split("To move a server: ")[1].split())
    log.settles(without=used[1])
    print(kubectl("proglog", "status"))
    assert log.racks() == {0: "a", 1: "c", 2: "b"}
    kubectl("label", "node", "--all", f"{ZONE}-")


def test_crash_loop_and_report(log, producer, tmp_path):
    node = log.nodes()["log-2"]
    volume = get("pvc", "data-log-2")["spec"]["volumeName"]
    on_node(node, f"chmod 0 /var/local/{volume}/data; pkill -KILL -x logd")
    assert "Permission denied" in log.reaches("Degraded", "ServerCrashing")
    kubectl("proglog", "report", "-o", str(tmp_path / "report.tar.gz"))
    with tarfile.open(tmp_path / "report.tar.gz") as archive:
        files = {member.name.split("/", 1)[1]: archive.extractfile(member).read().decode() for member in archive}
    assert {
        "status.txt",
        "proglog.json",
        "events.json",
        "nodes.json",
        "servers/log-0.log",
        "servers/log-0.metrics",
    } <= set(files)
    assert any(name.startswith("operator/") and name.endswith(".log") for name in files)
    assert "sidecar" in files["pods.json"] and "orders" in files["proglogtopics.json"]
    record = log.kcat("-C", "-o", "-1", "-c", "1", "-q").stdout.strip()
    assert not [name for name, text in files.items() if PASSWORD in text or "PRIVATE KEY" in text or record in text]
    print(kubectl("proglog", "replace", "log-2", "--yes"))
    log.settles()


def test_strict_zones_with_a_reader(log, producer):
    """If a reader in a voter's zone counted, the constraint would allow every zone for that voter's successor."""
    voters = log.nodes()
    (spare,) = set(workers()) - set(voters.values())
    zones = dict(zip([*voters.values(), spare], "abcc", strict=True))
    for node, zone in zones.items():
        kubectl("label", "node", node, f"{ZONE}={zone}")
    selector = dict(matchLabels={"app.kubernetes.io/instance": "log"})
    strict = dict(maxSkew=1, topologyKey=ZONE, whenUnsatisfiable="DoNotSchedule", labelSelector=selector)
    own = dict(nodeSelector={"kubernetes.io/hostname": spare}, resources=dict(requests=dict(cpu="50m")))
    log.patch(readers=1, readerPods=own, topologySpreadConstraints=[strict])
    eventually("the reader runs on its own node", lambda: log.nodes().get("log-3") == spare)
    log.settles()
    assert get("pod", "log-3")["spec"]["containers"][0]["resources"] == own["resources"]
    # The scheduler would now rather put the successor beside another voter than beside the reader.
    kubectl("cordon", voters["log-2"])
    kubectl("taint", "node", spare, "busy=true:PreferNoSchedule")
    print(kubectl("proglog", "replace", "log-2", "--yes"))
    log.settles(without=voters["log-2"])
    assert [zones[node] for node in log.nodes().values()] == list("abcc")
    kubectl("taint", "node", spare, "busy-")
    kubectl("uncordon", voters["log-2"])
    log.patch(readers=None, readerPods=None, topologySpreadConstraints=None)
    eventually("the reader is gone", lambda: len(log.nodes()) == 3)
    log.settles()
    kubectl("label", "node", "--all", f"{ZONE}-")


def claims():
    return {claim["metadata"]["uid"] for claim in get("pvc")["items"]}


def power_off(node):
    """Ends the kubelet and the server. Containers that are killed together could come back with other addresses."""
    on_node(node, "systemctl stop kubelet; pkill -KILL -x logd")


def power_on(node):
    on_node(node, "systemctl start kubelet")


@pytest.fixture
def same_volumes(log):
    before = claims()
    yield
    log.settles()
    assert claims() == before


@pytest.fixture
def no_spare(log):
    (spare,) = set(workers()) - set(log.nodes().values())
    on_node(spare, "systemctl stop kubelet")
    kubectl("delete", "node", spare)
    yield
    power_on(spare)
    kubectl("wait", f"node/{spare}", "--for=create", "--timeout=3m")
    kubectl("wait", f"node/{spare}", "--for=condition=Ready", "--timeout=3m")


def seconds_unready(node):
    ready = condition(get("node", node), "Ready")
    since = datetime.datetime.fromisoformat(ready["lastTransitionTime"]).timestamp()
    return 0 if ready["status"] == "True" else time.time() - since


def test_no_spare(log, producer, no_spare, same_volumes):
    node = log.nodes()["log-2"]
    log.patch(replaceAfter="10s")
    power_off(node)
    eventually("the operator has looked again after replaceAfter", lambda: seconds_unready(node) > 35)
    assert "no node would take a new server" in log.reaches("Degraded", "NodeLost")
    power_on(node)


@pytest.mark.parametrize("has_spare", [False, True])
def test_power_cut(log, producer, same_volumes, has_spare, request):
    if not has_spare:
        request.getfixturevalue("no_spare")
    *quick, slow = log.nodes().values()
    log.patch(replaceAfter="45s")
    for node in (*quick, slow):
        power_off(node)
    eventually("the outage has lasted longer than replaceAfter", lambda: seconds_unready(slow) > 45)
    for node in quick:
        power_on(node)
    eventually("two servers are back", lambda: (status := log.status()).get("leader") and status["readyReplicas"] == 2)
    assert slow in log.reaches("Degraded", "NodeLost")
    power_on(slow)
    log.settles()


def test_roll_on_cordoned_nodes(log, producer, no_spare, same_volumes):
    kubectl("cordon", *workers())
    log.patch(replaceAfter="10s", podLabels=dict(team="logs"))
    assert "is cordoned" in log.reaches("Degraded", "RestartBlocked")
    assert log.status()["readyReplicas"] == 3
    kubectl("uncordon", *workers())


def test_killed_node_then_new_pool(log, producer):
    log.patch(replaceAfter="10s")
    _, dead = log.leader()
    kill(dead)
    assert dead in log.reaches("Degraded", "NodeLost")
    log.settles(without=dead)
    kubectl("delete", "node", dead)
    for node in log.nodes().values():
        renew(dead)
        drain(node)
        kill(node)
        kubectl("delete", "node", node)
        log.settles(without=node)
        dead = node
    renew(dead)
    assert len(set(log.nodes().values())) == 3


def test_lost_quorum(log):
    apply(of_log("ProgLogQueue", "jobs", topics=["orders"]))
    kubectl("wait", "plogqueue/jobs", "--for=condition=Ready", "--timeout=3m")
    run("logctl", "queues", "delete", "jobs", "--yes", "--kube", "log")
    _, drained, dead = log.nodes().values()
    drain(drained)
    assert drained in log.reaches("Ready", "NodeDrained")
    eventually("a record is written", lambda: log.write(["before-the-loss"]))
    kill(dead)
    log.reaches("Ready", "QuorumLost")
    log.reaches("Degraded", "QuorumLost")
    eventually(
        "the operator logs an error",
        lambda: any("QuorumLost" in line and "error" in line.lower() for line in operator_log().splitlines()),
    )
    offer = log.status()["recovery"]
    print(offer["message"])
    kubectl("annotate", "--overwrite", "plog", "log", f"proglog.io/recover={offer['token']}")
    log.settles(without=dead)
    assert "before-the-loss" in log.kcat("-C", "-e", "-q").stdout
    assert "records of every topic" in kubectl("events", "--for", "plogtopic/orders")
    eventually(
        "the queue stays deleted", lambda: condition(get("plogqueue", "jobs"), "Ready")["reason"] == "QueueDeleted"
    )
