"""The records of MirrorTests: `create` and `write` make them at a source, and `read` prints what a consumer sees."""

import sys

import confluent_kafka
from confluent_kafka import KafkaError, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from kafka_support import CODECS, TIMEOUT, only, settings, unique

PARTITIONS = [("shop.orders", 0), ("shop.orders", 1), ("shop.users", 0)]


def create():
    admin = AdminClient(settings())
    only(admin.create_topics([NewTopic("shop.orders", 2, config={"retention.ms": "999999999"})]))
    only(admin.create_topics([NewTopic("shop.users", 1, config={"cleanup.policy": "compact"})]))
    only(admin.create_topics([NewTopic("other", 1)]))
    write()
    # In the middle of a batch.
    only(admin.delete_records([TopicPartition("shop.orders", 0, 3)]))


def write():
    for codec in ["none", *CODECS]:
        producer = confluent_kafka.Producer(settings(compression_type=codec, transactional_id=codec))
        producer.init_transactions(TIMEOUT)
        # The last one is aborted, so that each partition ends in offsets without records.
        for commits in [True, False]:
            producer.begin_transaction()
            for topic, partition in PARTITIONS:
                # No key twice, because the two sides compact at different times.
                for number in range(10):
                    producer.produce(topic, f"{commits}" * 20, unique("key"), partition, headers={"n": str(number)})
            producer.flush(TIMEOUT)
            (producer.commit_transaction if commits else producer.abort_transaction)(TIMEOUT)
    consumer = confluent_kafka.Consumer(settings(group_id="billing"))
    end = consumer.get_watermark_offsets(TopicPartition("shop.orders", 1), TIMEOUT)[1]
    consumer.commit(offsets=[TopicPartition("shop.orders", 1, end - 15, metadata="note")], asynchronous=False)


def read():
    consumer = confluent_kafka.Consumer(settings(group_id="billing", enable_partition_eof=True, enable_auto_commit=False))
    for topic, partition in PARTITIONS:
        print(topic, partition, consumer.get_watermark_offsets(TopicPartition(topic, partition), TIMEOUT))
        consumer.assign([TopicPartition(topic, partition, confluent_kafka.OFFSET_BEGINNING)])
        while not (record := consumer.poll(TIMEOUT)).error():
            print(record.offset(), record.timestamp(), record.key(), record.value(), record.headers())
        assert record.error().code() == KafkaError._PARTITION_EOF, record.error()
    (committed,) = consumer.committed([TopicPartition("shop.orders", 1)], TIMEOUT)
    assert committed.offset > 0
    print(committed.offset, committed.metadata, committed.leader_epoch)


{"create": create, "write": write, "read": read}[sys.argv[1]]()
