"""Kafka's own Java clients: transactions with every codec, groups of both protocols, and administration. `hack/deps` installs their jars."""

import pathlib
import sys

from kafka_cluster import ClusterCase
from kafka_support import bootstrap_servers, run, unique

SOURCE = pathlib.Path(__file__).parent.parent / "KafkaPrograms" / "Clients.java"
JARS = pathlib.Path(sys.prefix, "java")


def java_clients(name, *settings):
    assert any(JARS.glob("kafka-clients-*.jar")), f"{JARS} lacks Kafka's clients: run 'make deps'"
    run("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{JARS}/*", SOURCE, name, f"bootstrap.servers={bootstrap_servers()}", *settings)


class Java(ClusterCase):
    def test_java(self):
        java_clients(unique())
