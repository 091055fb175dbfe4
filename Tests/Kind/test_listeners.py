"""Kafka's listeners on real pods, with clients on the host. hack/test-kind creates the cluster.

The tests share a ProgLog with volumes of its own on three healthy workers, and delete both at the end.
"""

import base64
import collections
import itertools
import json
import logging
import os
import pathlib
import re
import subprocess
import threading

import confluent_kafka
import pytest

from kind_cluster import PATIENCE_SECONDS, apply, eventually, get, kubectl, on_node, resource, run, workers

NAME = "move"
TOPIC = "moved"
# Kubernetes gives out the lowest node ports last.
OPEN_NODE_PORT = 30071
SECURE_NODE_PORT = 30072
INSIDE = dict(name="inside", port=9097, tls=False)
# An application writes a record, and then waits this long for others.
TURN_SECONDS = 0.01
# A failure shows this many of the last lines that an application's clients have logged.
LOGGED_LINES = 300
TUTORIAL = pathlib.Path(__file__).parents[2] / "docs/tutorial.md"


def outside_listener(name, port, node_port, **security):
    (node,) = get("nodes", "-l", "node-role.kubernetes.io/control-plane")["items"]
    host = next(each["address"] for each in node["status"]["addresses"] if each["type"] == "InternalIP")
    exposure = dict(oneAddress=f"{host}:{node_port}", configuration=dict(bootstrap=dict(nodePort=node_port)))
    return dict(name=name, port=port, type="nodeport", **exposure, **security)


def open_listener():
    return outside_listener("open", 9098, OPEN_NODE_PORT, tls=False)


def settles(*listeners):
    """Waits until the spec is in force with these listeners, and returns their addresses."""

    def probe():
        found = get("plog", NAME)
        status = found.get("status", {})
        published = status.get("kafka", {}).get("listeners", [])
        addresses = {each["name"]: each["bootstrapServers"] for each in published if "bootstrapServers" in each}
        is_done = status.get("observedGeneration") == found["metadata"]["generation"] and status.get("plan") == []
        return is_done and addresses.keys() == set(listeners) and addresses

    return eventually(f"the servers have the listeners {', '.join(listeners)}", probe)


def set_listeners(*listeners):
    kubectl("patch", "plog", NAME, "--type=merge", "-p", json.dumps(dict(spec=dict(kafka=dict(listeners=listeners)))))
    return settles(*(listener["name"] for listener in listeners))


@pytest.fixture(scope="module")
def storage_class():
    """The default class may have volumes that do not keep a pod on its node, and test_nodes.py counts on its own."""
    binding = dict(provisioner="kubernetes.io/no-provisioner", volumeBindingMode="WaitForFirstConsumer")
    objects = [resource("StorageClass", NAME, "storage.k8s.io/v1", **binding)]
    path = f"/var/local/{NAME}"
    for node in workers()[:3]:
        on_node(node, f"rm -rf {path}; mkdir -p -m 777 {path}")
        term = dict(matchExpressions=[dict(key="kubernetes.io/hostname", operator="In", values=[node])])
        spec = dict(capacity=dict(storage="1Gi"), accessModes=["ReadWriteOnce"], storageClassName=NAME)
        spec.update(hostPath=dict(path=path), nodeAffinity=dict(required=dict(nodeSelectorTerms=[term])))
        objects.append(resource("PersistentVolume", f"{NAME}-{node}", "v1", spec=spec))
    apply(*objects)
    yield NAME
    kubectl("delete", *(f"{each['kind']}/{each['metadata']['name']}" for each in objects), "--timeout=3m")


@pytest.fixture(scope="module")
def addresses(storage_class):
    spec = dict(
        access=dict(type="ClusterIP"),
        storage=dict(storageClassName=storage_class),
        acl=dict(rules=[dict(subject="ANONYMOUS", object=TOPIC, actions=["produce", "consume"])]),
        kafka=dict(userPasswords=True, listeners=[open_listener(), INSIDE]),
        terminationGracePeriodSeconds=15,
        rolloutSettlingTime="3s",
    )
    log = dict(name=NAME)
    user = dict(log=log, authentication="Password", rules=[dict(topics=[TOPIC])])
    tools = dict(name="tools", image=os.environ["PROGLOG_TOOLS_IMAGE"], command=["sleep", "infinity"])
    apply(
        resource("ProgLog", NAME, spec=spec),
        resource("ProgLogTopic", TOPIC, spec=dict(log=log, partitions=4)),
        resource("ProgLogUser", "mover", spec=user),
        resource("Pod", "mover", "v1", spec=dict(containers=[tools], terminationGracePeriodSeconds=0)),
    )
    objects = [f"plogtopic/{TOPIC}", "ploguser/mover", "pod/mover", f"plog/{NAME}"]
    try:
        kubectl("wait", *objects, "--for=condition=Ready", "--timeout=5m")
        yield settles("open", "inside")
    finally:
        print(kubectl("proglog", "status", NAME, check=False))
        kubectl("delete", *objects, "--timeout=3m")
        kubectl("delete", "pvc", *(f"data-{NAME}-{ordinal}" for ordinal in range(3)), "--ignore-not-found")


class LastLines(logging.Handler):
    def __init__(self):
        super().__init__()
        self.lines = collections.deque(maxlen=LOGGED_LINES)

    def emit(self, record):
        # Heartbeats and commits would push out everything else.
        if not (line := record.getMessage()).startswith(("HEARTBEAT", "OFFSET", "COMMIT", "DUMP")):
            self.lines.append(f"{record.created:.1f} {line}")


class Application(threading.Thread):
    """Writes numbered records and reads in a group, each with one long-lived client, and keeps every failure."""

    def __init__(self, prefix, settings):
        super().__init__(daemon=True)
        self.prefix = prefix
        self.log = LastLines()
        logger = logging.Logger(prefix)
        logger.addHandler(self.log)
        self.settings = {**settings, "debug": "cgrp,consumer", "logger": logger, "error_cb": self.note_error}
        self.acknowledged = set()
        self.consumed = set()
        self.failures = []
        self.stopping = threading.Event()
        self.start()

    def note_error(self, error):
        """librdkafka also reports each lost connection here, and connects again by itself."""
        if error.fatal():
            self.failures.append(error)

    def note_delivery(self, error, message):
        if error:
            self.failures.append(error)
        else:
            self.acknowledged.add(message.value().decode())

    def run(self):
        try:
            self.work()
        except Exception as error:
            self.failures.append(error)

    def work(self):
        producer = confluent_kafka.Producer({**self.settings, "enable.idempotence": True})
        consumer = confluent_kafka.Consumer({**self.settings, "group.id": TOPIC, "auto.offset.reset": "earliest"})
        consumer.subscribe([TOPIC])
        for number in itertools.takewhile(lambda _: not self.stopping.is_set(), itertools.count()):
            producer.produce(TOPIC, f"{self.prefix}-{number}", str(number), on_delivery=self.note_delivery)
            producer.poll(0)
            for message in consumer.consume(1000, TURN_SECONDS):
                if message.error():
                    self.failures.append(message.error())
                else:
                    self.consumed.add(message.value().decode())
        assert producer.flush(PATIENCE_SECONDS) == 0
        consumer.close()

    def goes_on(self):
        """Waits until it has written and read more."""
        written = len(self.acknowledged)
        read = len(self.consumed)
        try:
            eventually(
                f"{self.prefix} writes and reads",
                lambda: self.failures or len(self.acknowledged) > written and len(self.consumed) > read,
            )
        except AssertionError:
            print(f"it wrote {len(self.acknowledged) - written} records, and read {len(self.consumed) - read}")
            print(*self.log.lines.copy(), sep="\n")
            raise
        assert not self.failures

    def stop(self):
        self.stopping.set()
        self.join()
        assert not self.failures


def open_connections(listener):
    total = 0
    for ordinal in range(3):
        metrics = kubectl("exec", "mover", "--", "curl", "-sf", f"http://{NAME}-{ordinal}.{NAME}-headless:8402/metrics")
        (count,) = re.findall(rf'^proglog_kafka_listener_connections{{listener="{listener}".*}} (\S+)$', metrics, re.M)
        total += float(count)
    return total


def test_clients_move_from_an_open_listener_to_one_with_tls_and_passwords(addresses):
    anonymous = {"bootstrap.servers": addresses["open"], "reconnect.backoff.max.ms": 1000}
    before = [Application(f"open{number}", anonymous) for number in range(2)]
    for application in before:
        application.goes_on()

    secure = outside_listener("secure", 9096, SECURE_NODE_PORT, tls=True, authentication=dict(type="scram-sha-512"))
    set_listeners(open_listener(), INSIDE, secure)
    key = "listener.secure.librdkafka.json"
    encoded = eventually("the Secret has the listener", lambda: get("secret", "mover")["data"].get(key))
    assert open_connections("open") > 0
    after = []
    for number, application in enumerate(before):
        application.goes_on()
        after.append(Application(f"secure{number}", json.loads(base64.b64decode(encoded))))
        application.stop()
        after[-1].goes_on()
    eventually("the open listener is unused", lambda: open_connections("open") == 0)

    set_listeners(INSIDE, secure)
    assert not kubectl("get", "service", f"{NAME}-kafka-open", "--ignore-not-found")
    for application in after:
        application.goes_on()
    everybody = before + after
    so_far = set().union(*(each.acknowledged for each in everybody))
    eventually("the group has read them all", lambda: so_far <= set().union(*(each.consumed for each in everybody)))
    for application in after:
        application.stop()

    # This listener advertises each pod, and has been through both restarts.
    kcat = ["exec", "mover", "--", "kcat", "-b", addresses["inside"]]
    assert kubectl(*kcat, "-L").count(f" at {NAME}-") == 3
    stored = kubectl(*kcat, "-C", "-t", TOPIC, "-e", "-q").split()
    assert sorted(stored) == sorted(set().union(*(each.acknowledged for each in everybody)))
    print(f"{len(stored)} acknowledged records are stored once each, and none of {2 * len(everybody)} clients failed")


def test_the_tutorial_reaches_the_log_through_one_port_forward(addresses):
    section = TUTORIAL.read_text().split("## Connect a Kafka client")[1]
    blocks = re.findall(r"^```sh\n(.*?)^```$", section, re.M | re.S)
    adding, forwarding, *using, removing = (re.sub(r"(?<=plog[ /])log\b|\blog(?=-\d)", NAME, each) for each in blocks)
    run("bash", "-euc", adding)
    settles("local")
    leader = get("plog", NAME)["status"]["leader"]
    pod = get("pod", leader)["metadata"]["uid"]
    # Bash becomes the last command, so that kubectl gets the signal.
    command = forwarding.replace("kubectl port-forward", "exec kubectl port-forward")
    with subprocess.Popen(["bash", "-euc", command], stdout=subprocess.PIPE, text=True) as forward:
        try:
            assert forward.stdout.readline().startswith("Forwarding from 127.0.0.1:9095")
            lines = run("bash", "-eu", "-o", "pipefail", "-c", "".join(using)).stdout.splitlines()
            assert forward.poll() is None
        finally:
            forward.terminate()
    print("\n".join(lines))
    assert [line for line in lines if not line.startswith("pod ")] == ["2 chairs", "1 table"]
    assert pod not in [each["metadata"]["uid"] for each in get("pods")["items"]]
    run("bash", "-euc", removing)
