"""ProgLog and Apache Kafka on loopback, each server with a volume of its own."""

import contextlib
import os
import pathlib
import tempfile

from cloud_volume import Limits, Volume
from cluster import TIMEOUT, Logd, Program
from merges import RETENTION_SECONDS, await_merges
from network_kafka import CLUSTER_ID, CONTROLLER_PORT, TOOL_JVM
from network_rig import PORTS

LIMITS = Limits(*map(float, os.environ.get("VOLUME", "3000 125 1").split()))
BROKER = f"""
    process.roles=broker,controller
    node.id=0
    listeners=PLAINTEXT://127.0.0.1:{PORTS["kafka"]},CONTROLLER://127.0.0.1:{CONTROLLER_PORT}
    controller.listener.names=CONTROLLER
    controller.quorum.voters=0@127.0.0.1:{CONTROLLER_PORT}
    offsets.topic.replication.factor=1
    offsets.topic.num.partitions=1
    log.retention.check.interval.ms={RETENTION_SECONDS * 1000}
    log.segment.delete.delay.ms=0
    """


class Servers(contextlib.ExitStack):
    def __init__(self, path: str, parent: str) -> None:
        """`path` names the system's program or folder, and `parent` a folder for the logs."""
        super().__init__()
        self.path = path
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(dir=parent)))
        self.volumes: list[Volume] = []
        self.is_filled = False

    def attach(self) -> pathlib.Path:
        """Returns the data directory on a new volume."""
        volume = self.enter_context(Volume())
        volume.attach(self.folder / f"volume-{len(self.volumes)}", LIMITS)
        self.volumes.append(volume)
        return volume.path / "data"

    def start(self) -> None:
        raise NotImplementedError

    def await_merges(self) -> None:
        """Kafka has none."""


class ProgLogServers(Servers):
    def start(self) -> None:
        self.nodes: list[Logd] = []
        self.add().await_ready()

    def add(self) -> Logd:
        number = len(self.nodes)
        flags = [
            f"--start-join-addrs=127.0.0.1:{PORTS['gossip']}" if number else "--bootstrap",
            f"--retention-interval={RETENTION_SECONDS}s",
        ]
        host = f"127.0.0.{number + 1}"
        node = Logd(self.path, self.folder, f"node-{number}", *flags, host=host, ports=PORTS, data=self.attach())
        self.callback(node.kill)
        node.start()
        node.await_serving()
        self.nodes.append(node)
        return node

    def await_merges(self) -> None:
        await_merges(self.nodes)


class KafkaServer(Servers):
    def start(self) -> None:
        file = self.folder / "broker.properties"
        file.write_text(f"{BROKER}log.dirs={self.attach()}\n")
        tool = self.start_script("kafka-storage.sh", "format", "-t", CLUSTER_ID, "-c", file, **TOOL_JVM)
        assert tool.process.wait(TIMEOUT) == 0, tool.output()
        self.start_script("kafka-server-start.sh", file).await_output("Kafka Server started")

    def start_script(self, script: str, *arguments: object, **jvm: str) -> Program:
        # Without KAFKA_JMX_OPTS, Kafka's scripts start a JMX agent.
        environment = {"KAFKA_JMX_OPTS": "-Dno.jmx", "LOG_DIR": str(self.folder / "logs"), **jvm}
        program = Program(self.folder / "kafka.log", f"{self.path}/bin/{script}", *arguments, environment=environment)
        self.callback(program.kill)
        program.start()
        return program
