"""Apache Kafka as the peer of a benchmark. Its brokers take one work after another, so that their code stays compiled."""

from mirror_clusters import TIMEOUT, Kafka, eventually, results

# Kafka's defaults where mirror_clusters.py has others, and deleted topics that leave the disk at once.
BROKER = """
    broker.heartbeat.interval.ms=2000
    broker.session.timeout.ms=9000
    log.cleaner.backoff.ms=15000
    log.index.size.max.bytes=10485760
    log.segment.delete.delay.ms=0
    """


def delete_topics(cluster: Kafka, topics: list[str]) -> None:
    results(cluster.admin.delete_topics(topics, operation_timeout=TIMEOUT, request_timeout=TIMEOUT))
    folder, prefixes = cluster.nodes[0].log.parent, tuple(f"{topic}-" for topic in topics)
    eventually("the topics have left the disk", lambda: not any(path.name.startswith(prefixes) for path in folder.glob("kafka-?/*")))
