"""The loads of beside_kafka.py: Apache Kafka's own tools, and librdkafka from C. Each returns what its client has measured."""

import pathlib
import re
import subprocess
import sys
import uuid
from collections.abc import Mapping

from mirror_clusters import KAFKAS_OWN_JVM, Cluster, Site

SOURCES = pathlib.Path(__file__).parent.parent / "KafkaLoad"
RECORD_BYTES = 1024
LARGE = {"batch.size": "262144", "linger.ms": "10"}
# Seconds for one load.
TIMEOUT = 900


def megabytes(records: float) -> float:
    return records * RECORD_BYTES / 1e6


def compile_with_librdkafka(site: Site, name: str) -> pathlib.Path:
    # The one of Python's package, which is newer than Debian's.
    library = next(pathlib.Path(sys.prefix).glob("lib/python3*/site-packages/confluent_kafka.libs/librdkafka*"))
    program = site.folder / name
    subprocess.run(["cc", "-O2", "-pthread", "-o", program, SOURCES / f"{name}.c", library, f"-Wl,-rpath,{library.parent}"], check=True)
    return program


class Java:
    def __init__(self, site: Site, certificates: pathlib.Path | None) -> None:
        self.site = site
        self.security = {} if certificates is None else {
            "security.protocol": "SSL", "ssl.truststore.type": "PEM", "ssl.truststore.location": f"{certificates}/ca.pem",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": f"{certificates}/admin-both.pem"}

    def access(self, cluster: Cluster, settings: Mapping[str, str] = {}) -> list[object]:
        lines = "".join(f"{name}={value}\n" for name, value in {**self.security, **settings}.items())
        return ["--bootstrap-server", cluster.brokers, "--command-config", self.site.file("client.properties", lines)]

    def run(self, script: str, result: str, *arguments: object) -> list[float]:
        """The numbers that the pattern `result` finds in the tool's output."""
        tool = self.site.start_script("tool", script, *arguments, jvm=KAFKAS_OWN_JVM)
        status, found = tool.process.wait(TIMEOUT), re.search(result, tool.output())
        assert status == 0 and found, f"{script}: {tool.output()[-2000:]}"
        return [float(number) for number in found.groups()]

    def produce(self, cluster: Cluster, topic: str, records: int, settings: Mapping[str, str]) -> float:
        """MB/s."""
        sent, rate = self.run(
            "kafka-producer-perf-test.sh", r"(\d+) records sent, ([\d.]+) records/sec.*99\.9th", "--topic", topic, "--num-records", records,
            "--record-size", RECORD_BYTES, "--throughput", -1,
            *self.access(cluster, {"acks": "all", **settings}))
        assert sent == records, f"only {sent:.0f} of {records} records were acknowledged"
        return megabytes(rate)

    def consume(self, cluster: Cluster, topic: str, partitions: int, records: int) -> float:
        """MB/s, from when the consumer has joined its group."""
        read, rate = self.run(
            "kafka-consumer-perf-test.sh", r", (\d+), [\d.]+, \d+, \d+, [\d.]+, ([\d.]+)\n", *self.access(cluster),
            "--topic", topic, "--num-records", records, "--group", uuid.uuid4().hex)
        assert read == records, f"{read:.0f} of {records} records were read"
        return megabytes(rate)

    def latency(self, cluster: Cluster, topic: str, records: int) -> float:
        """The mean, in ms."""
        return self.run(
            "kafka-e2e-latency.sh", r"Avg latency: ([\d.]+) ms", *self.access(cluster), "--topic", topic, "--num-records", records,
            "--producer-acks", "all", "--record-size", RECORD_BYTES)[0]


class Librdkafka:
    def __init__(self, site: Site) -> None:
        self.program = compile_with_librdkafka(site, "load")

    def run(self, cluster: Cluster, settings: Mapping[str, str], *arguments: object) -> float:
        words = [self.program, *arguments, *(f"{name}={value}" for name, value in {**cluster.settings(), **settings}.items())]
        return megabytes(float(subprocess.run([str(word) for word in words], check=True, stdout=subprocess.PIPE, timeout=TIMEOUT).stdout))

    def produce(self, cluster: Cluster, topic: str, records: int, settings: Mapping[str, str]) -> float:
        return self.run(cluster, settings, "produce", topic, 0, records)

    def consume(self, cluster: Cluster, topic: str, partitions: int, records: int) -> float:
        # By default it pauses for a second whenever its queue has been full.
        return self.run(cluster, {"fetch.queue.backoff.ms": "5"}, "consume", topic, partitions, records)
