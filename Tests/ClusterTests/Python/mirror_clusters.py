"""Apache Kafka, MirrorMaker 2 and ProgLog as processes on loopback, for mirror_from_kafka.py and the benchmarks.

KAFKA_HOME, LOGD and LOGCTL name the programs."""

import contextlib
import functools
import json
import os
import pathlib
import subprocess
from collections.abc import Iterable, Mapping
from typing import Any

from confluent_kafka import IsolationLevel, KafkaError, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec

import cluster
from cluster import TIMEOUT, Logd, Program, fixed_ports, free_ports, tls_flags

KAFKA_HOME, LOGD, LOGCTL = pathlib.Path(os.environ.get("KAFKA_HOME", "KAFKA_HOME is not set")), os.environ["LOGD"], os.environ["LOGCTL"]
# Seconds for one question to a cluster in which a broker may be down. It is asked again.
ATTEMPT = 2
# Several JVMs start at once, often on few cores.
QUICK_JVM = {"KAFKA_HEAP_OPTS": "-Xmx500m", "KAFKA_JVM_PERFORMANCE_OPTS": "-XX:+UseSerialGC -XX:TieredStopAtLevel=1"}
# Kafka's scripts then choose the heap and the collector.
KAFKAS_OWN_JVM = {"KAFKA_HEAP_OPTS": "", "KAFKA_JVM_PERFORMANCE_OPTS": ""}
Partition = tuple[str, int]
# Brokers are killed here, and hear of a new topic or leader one after the other. So these errors of a client mean "not yet".
TRANSIENT_ERRORS = {
    KafkaError._TRANSPORT, KafkaError._ALL_BROKERS_DOWN, KafkaError._DESTROY_BROKER, KafkaError._TIMED_OUT, KafkaError._TIMED_OUT_QUEUE,
    KafkaError.REQUEST_TIMED_OUT, KafkaError._UNKNOWN_TOPIC, KafkaError._UNKNOWN_PARTITION, KafkaError._NOENT, KafkaError.UNKNOWN_TOPIC_OR_PART,
    KafkaError.LEADER_NOT_AVAILABLE, KafkaError.NOT_LEADER_FOR_PARTITION, KafkaError.OFFSET_NOT_AVAILABLE, KafkaError._WAIT_COORD,
    KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_NOT_AVAILABLE, KafkaError.COORDINATOR_LOAD_IN_PROGRESS,
}


def is_transient(error: Exception) -> bool:
    return isinstance(error, KafkaException) and error.args[0].code() in TRANSIENT_ERRORS


eventually = functools.partial(cluster.eventually, every=0.2, tolerating=is_transient)


def loopback(ports: Iterable[int]) -> str:
    return ",".join(f"127.0.0.1:{port}" for port in ports)


def results(futures: Mapping[Any, Any]) -> dict[Any, Any]:
    return {key: future.result(TIMEOUT) for key, future in futures.items()}


class Site(contextlib.ExitStack):
    """A folder, and programs that are killed at the end of the `with` block."""

    def __init__(self, folder: str) -> None:
        super().__init__()
        self.folder = pathlib.Path(folder).resolve()

    def start(self, name: str, *command: object, environment: Mapping[str, str] = {}) -> Program:
        program = Program(self.folder / f"{name}.log", *command, environment=environment)
        self.callback(program.kill)
        program.start()
        return program

    def start_script(self, name: str, script: str, *arguments: object, jvm: Mapping[str, str] = QUICK_JVM) -> Program:
        # Without KAFKA_JMX_OPTS, Kafka's scripts start a JMX agent, which listens on all interfaces.
        environment = {"KAFKA_JMX_OPTS": "-Dno.jmx", "LOG_DIR": str(self.folder / f"{name}-logs"), **jvm}
        return self.start(name, KAFKA_HOME / "bin" / script, *arguments, environment=environment)

    def file(self, name: str, text: str) -> pathlib.Path:
        (self.folder / name).write_text(text)
        return self.folder / name

    def mirror_maker(self, properties: str, jvm: Mapping[str, str] = QUICK_JVM) -> Program:
        return self.start_script("mirror-maker", "connect-mirror-maker.sh", self.file("mm2.properties", properties), jvm=jvm)


class Cluster:
    """What a client does in the same way on both sides."""

    def __init__(self, brokers: str, security: Mapping[str, str] = {}) -> None:
        self.brokers, self.security = brokers, security
        self.admin = AdminClient(self.settings())

    def settings(self, **more: Any) -> dict[str, Any]:
        # A broker that was killed is back soon.
        chosen = {"bootstrap_servers": self.brokers, "reconnect_backoff_max_ms": 500, **self.security, **more}
        return {"log_level": 0, **{name.replace("_", "."): value for name, value in chosen.items()}}

    def await_brokers(self, count: int) -> None:
        eventually(f"{count} brokers serve", lambda: len(self.admin.list_topics(timeout=ATTEMPT).brokers) == count)

    def create(self, topics: list[NewTopic]) -> None:
        results(self.admin.create_topics(topics, operation_timeout=TIMEOUT, request_timeout=TIMEOUT))

    def offsets(self, partitions: Iterable[Partition], which: Any) -> dict[Partition, int] | None:
        asked = {TopicPartition(*partition): which for partition in partitions}
        try:
            answers = results(self.admin.list_offsets(asked, isolation_level=IsolationLevel.READ_UNCOMMITTED, request_timeout=ATTEMPT))
            # For a broker that is down, librdkafka gives a negative offset and no error.
            if all(answer.offset >= 0 for answer in answers.values()):
                return {(partition.topic, partition.partition): answer.offset for partition, answer in answers.items()}
        except KafkaException as error:
            if not is_transient(error):
                raise
        # It also remembers for minutes who led a partition, or that its topic did not exist.
        self.admin = AdminClient(self.settings())
        return None

    def starts(self, partitions: Iterable[Partition]) -> dict[Partition, int]:
        return eventually("the starts are known", lambda: self.offsets(partitions, OffsetSpec.earliest()))

    def ends(self, partitions: Iterable[Partition]) -> dict[Partition, int]:
        return eventually("the ends are known", lambda: self.offsets(partitions, OffsetSpec.latest()))


class Kafka(Cluster):
    """Brokers that are their own controllers. With `certificates`, as for ProgLog and with node-0-both.pem, they have mutual TLS."""

    CLUSTER_ID = "c291cmNlLW9mLW1pcnJvcg"
    # Kafka's defaults, but for what makes elections and the cleaner quick, and its files small.
    SETTINGS = """
        process.roles=broker,controller
        node.id={number}
        listeners={protocol}://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}
        inter.broker.listener.name={protocol}
        controller.listener.names=CONTROLLER
        controller.quorum.voters={voters}
        log.dirs={data}
        auto.create.topics.enable=false
        default.replication.factor={size}
        min.insync.replicas={quorum}
        offsets.topic.replication.factor={size}
        offsets.topic.num.partitions=2
        transaction.state.log.replication.factor={size}
        transaction.state.log.min.isr={quorum}
        transaction.state.log.num.partitions=2
        group.initial.rebalance.delay.ms=0
        broker.heartbeat.interval.ms=500
        broker.session.timeout.ms=4000
        log.cleaner.backoff.ms=1000
        log.cleaner.dedupe.buffer.size=4000000
        log.index.size.max.bytes=1000000
        """
    TLS = """
        listener.security.protocol.map=SSL:SSL,CONTROLLER:PLAINTEXT
        ssl.client.auth=required
        ssl.keystore.type=PEM
        ssl.keystore.location={folder}/node-0-both.pem
        ssl.truststore.type=PEM
        ssl.truststore.location={folder}/ca.pem
        """

    def __init__(self, site: Site, size: int, settings: str = "", jvm: Mapping[str, str] = QUICK_JVM,
                 certificates: pathlib.Path | None = None) -> None:
        settings += self.TLS.format(folder=certificates) if certificates else ""
        ports = free_ports(2 * size)
        voters = ",".join(f"{number}@127.0.0.1:{port}" for number, port in enumerate(ports[size:]))
        files = [
            site.file(f"kafka-{number}.properties", self.SETTINGS.format(
                number=number, port=ports[number], controller=ports[size + number], voters=voters, data=site.folder / f"kafka-{number}",
                size=size, quorum=size // 2 + 1, protocol="SSL" if certificates else "PLAINTEXT") + settings)
            for number in range(size)]
        for tool in [site.start_script(f"format-{file.stem}", "kafka-storage.sh", "format", "-t", self.CLUSTER_ID, "-c", file) for file in files]:
            assert tool.process.wait(TIMEOUT) == 0, tool.output()
        self.nodes = [site.start_script(file.stem, "kafka-server-start.sh", file, jvm=jvm) for file in files]
        for node in self.nodes:
            node.await_output("Kafka Server started")
        super().__init__(loopback(ports[:size]), certificate(certificates, "admin") if certificates else {})
        self.await_brokers(size)

    def await_replicas(self) -> None:
        def are_in_sync() -> bool:
            topics = self.admin.list_topics(timeout=ATTEMPT).topics.values()
            return all(len(partition.isrs) == len(self.nodes) for topic in topics for partition in topic.partitions.values())

        eventually("all replicas are in sync", are_in_sync)


class ProgLog(Cluster):
    """A new cluster. With `certificates`, a folder of `logctl certs` with node-N.pem and admin.pem, it has TLS."""

    def __init__(self, site: Site, size: int, certificates: pathlib.Path | None = None, flags: Iterable[str] = (), program: str = LOGD,
                 environment: Mapping[str, str] = {}) -> None:
        ports = fixed_ports(size)
        self.site = site
        self.ops_ports = [own["ops"] for own in ports]
        self.access = ["--addr", loopback(own["rpc"] for own in ports), "--timeout", "60",
                       *(tls_flags(certificates, "admin", [""]) if certificates else [])]
        self.nodes: dict[str, Logd] = {}
        for number, own in enumerate(ports):
            name = f"node-{number}"
            node = self.nodes[name] = Logd(
                program, site.folder, name, f"--start-join-addrs={loopback([ports[0]['gossip']])}" if number else "--bootstrap",
                *(tls_flags(certificates, name) if certificates else []), *flags, ports=own, environment=environment)
            site.callback(node.kill)
            node.start()
        for node in self.nodes.values():
            node.await_serving()
        super().__init__(loopback(own["kafka"] for own in ports), certificate(certificates, "admin") if certificates else {})
        self.await_brokers(size)

    def attempt(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([LOGCTL, *arguments, *self.access], capture_output=True, text=True, timeout=TIMEOUT)

    def logctl(self, *arguments: str) -> str:
        result = self.attempt(*arguments)
        assert result.returncode == 0, f"logctl {' '.join(arguments)}: {result.stdout[-2000:]}{result.stderr[-4000:]}"
        return result.stdout

    def rows(self, *arguments: str) -> list[dict[str, Any]]:
        """What a command lists, whatever its exit status."""
        return [json.loads(line) for line in self.attempt(*arguments, "--format", "json").stdout.splitlines()]

    def leader(self) -> Program:
        return eventually("a node leads", lambda: next((self.nodes[row["id"]] for row in self.rows("servers") if row["leader"]), None))

    def copier(self, *arguments: str) -> Program:
        return self.site.start("copier", LOGCTL, "mirror", "run", *arguments, *self.access)


def issue_certificates(folder: pathlib.Path, nodes: int, clients: Iterable[str] = ()) -> pathlib.Path:
    """For nodes on loopback, for "admin", and for those clients."""
    commands = ["init", "issue --profile admin --name admin", *(f"issue --profile client --name {name}" for name in clients),
                *(f"issue --profile node --name node-{number} --ip 127.0.0.1" for number in range(nodes))]
    for command in commands:
        subprocess.run([LOGCTL, "certs", *command.split(), "--dir", folder], check=True, stdout=subprocess.DEVNULL)
    # Java takes a key and its certificate from one file.
    for name in "admin", "node-0":
        (folder / f"{name}-both.pem").write_text((folder / f"{name}-key.pem").read_text() + (folder / f"{name}.pem").read_text())
    return folder


def certificate(folder: pathlib.Path, name: str) -> dict[str, str]:
    """A client's settings."""
    return {"security_protocol": "ssl", "ssl_ca_location": f"{folder}/ca.pem", "ssl_certificate_location": f"{folder}/{name}.pem",
            "ssl_key_location": f"{folder}/{name}-key.pem"}
