"""Consumers of a backlog on the disk, for whom one node without a tail cache reads ahead."""

import urllib.request

import confluent_kafka

from kafka_cluster import ClusterCase
from kafka_support import HOSTS, TIMEOUT, new_topic, read, settings, unique

# More partitions than a connection gets reads for.
PARTITIONS, TRANSACTIONS = 20, 12


def reads_used():
    lines = urllib.request.urlopen(f"http://{HOSTS[0]}:8402/metrics").read().decode().splitlines()
    return next(float(line.split()[1]) for line in lines if line.startswith("proglog_kafka_read_ahead_hits_total "))


class Behind(ClusterCase):
    size = 1
    flags = (*ClusterCase.flags, "--tail-cache-bytes=0")

    def test_consumers_get_the_same_records_from_reads_ahead(self):
        topic, producer = new_topic(PARTITIONS), confluent_kafka.Producer(settings(transactional_id=unique(), batch_num_messages=3))
        producer.init_transactions(TIMEOUT)
        written = {isolation: [[] for _ in range(PARTITIONS)] for isolation in ("read_committed", "read_uncommitted")}
        for transaction in range(TRANSACTIONS):
            commits = transaction % 3 != 1
            producer.begin_transaction()
            for number in range(6 * PARTITIONS):
                value, partition = f"{transaction}-{number}".ljust(100 + number * 3).encode(), number % PARTITIONS
                producer.produce(topic, value, partition=partition)
                for isolation in written if commits else ["read_uncommitted"]:
                    written[isolation][partition].append(value)
            assert producer.flush(TIMEOUT) == 0
            (producer.commit_transaction if commits else producer.abort_transaction)(TIMEOUT)

        for isolation, expected in written.items():
            # Answers that are full in the middle of a partition's read, and answers that have a little of every partition.
            for answer_bytes in 7000, 1_000_000:
                before = reads_used()
                messages = read(topic, PARTITIONS, isolation_level=isolation, max_partition_fetch_bytes=3000, message_max_bytes=answer_bytes,
                                fetch_max_bytes=answer_bytes)
                assert [[message.value() for message in partition] for partition in messages] == expected, (isolation, answer_bytes)
                assert reads_used() > before, f"nothing was read ahead: {isolation}, {answer_bytes}"
