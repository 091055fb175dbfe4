"""Python's clients of Kafka against a cluster, unchanged, and what our own clients see of their work."""

import asyncio
import json
import time
import urllib.request

import aiokafka
import kafka
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic, OffsetSpec

from kafka_cluster import ClusterCase
from kafka_support import (CODECS, HOSTS, TIMEOUT, bootstrap_servers, eventually, logctl, new_topic, only, python_consumer, read, settings,
                           unique, values, write)

# Long enough that clients compress it.
TEXT = b"text " * 100


def transactional(name=None, **more):
    producer = Producer(settings(transactional_id=name or unique(), **more))
    producer.init_transactions(TIMEOUT)
    return producer


def begin(producer, topic, value):
    producer.begin_transaction()
    producer.produce(topic, value)
    assert producer.flush(TIMEOUT) == 0


class Libraries(ClusterCase):
    def test_confluent_kafka(self):
        topic = new_topic()
        for codec in CODECS:
            producer = Producer(settings(compression_type=codec, enable_idempotence=True))
            producer.produce(topic, TEXT, key=codec, headers=[("a", b"1"), ("a", None)])
            self.assertEqual(producer.flush(TIMEOUT), 0)
        # With a rack it reads from a follower, which may take a moment longer to have them.
        found = eventually("all are read", lambda: len(found := read(topic, client_rack="elsewhere")[0]) == len(CODECS) and found)
        self.assertEqual([(m.offset(), m.key().decode(), m.value(), m.headers()) for m in found],
                         [(offset, codec, TEXT, [("a", b"1"), ("a", None)]) for offset, codec in enumerate(CODECS)])

    def test_kafka_python(self):
        topic = new_topic()
        for number, codec in enumerate(CODECS):
            producer = kafka.KafkaProducer(bootstrap_servers=bootstrap_servers(), compression_type=codec, transactional_id=topic)
            producer.init_transactions()
            for end in (producer.abort_transaction, producer.commit_transaction):
                producer.begin_transaction()
                producer.send(topic, TEXT, timestamp_ms=1000 + number).get(TIMEOUT)
                end()
            producer.close()
        consumer = python_consumer(topic, group_id=topic, auto_offset_reset="earliest", isolation_level="read_committed",
                                   consumer_timeout_ms=TIMEOUT * 1000)
        self.assertEqual([(m.offset, m.value) for _, m in zip(CODECS, consumer)], [(offset, TEXT) for offset in (2, 6, 10, 14)])
        place = kafka.TopicPartition(topic, 0)
        self.assertEqual(consumer.offsets_for_times({place: 1001})[place][:2], (6, 1001))
        consumer.close()

    def test_a_client_of_the_older_record_format(self):
        topic, old = new_topic(), dict(bootstrap_servers=bootstrap_servers(), api_version=(0, 10, 1))
        for codec in (None, "gzip", "snappy", "lz4"):
            producer = kafka.KafkaProducer(compression_type=codec, enable_idempotence=False, **old)
            producer.send(topic, TEXT, key=b"old", timestamp_ms=7).get(TIMEOUT)
            producer.close()
        self.assertEqual([(m.key(), m.value(), m.timestamp()[1]) for m in read(topic)[0]], [(b"old", TEXT, 7)] * 4)
        write(topic, [TEXT, None], compression_type="zstd")
        consumer = python_consumer(topic, auto_offset_reset="earliest", consumer_timeout_ms=TIMEOUT * 1000, **old)
        self.assertEqual([(m.key, m.value) for _, m in zip(range(6), consumer)], [(b"old", TEXT)] * 4 + [(None, TEXT), (None, None)])
        consumer.close()

    def test_topic_log(self):
        write("log", [TEXT, TEXT], compression_type="zstd", enable_idempotence=True)
        logctl("produce", "ours")
        self.assertEqual(values("log"), [TEXT.decode()] * 2 + ["ours"])

    def test_aiokafka(self):
        async def work(topic):
            for codec in CODECS:
                async with aiokafka.AIOKafkaProducer(bootstrap_servers=bootstrap_servers(), compression_type=codec, transactional_id=topic) as producer:
                    for end in (producer.abort_transaction, producer.commit_transaction):
                        await producer.begin_transaction()
                        await producer.send_and_wait(topic, TEXT)
                        await end()
            async with aiokafka.AIOKafkaConsumer(topic, bootstrap_servers=bootstrap_servers(), group_id=topic, auto_offset_reset="earliest",
                                                 isolation_level="read_committed") as consumer:
                return [await consumer.getone() for _ in CODECS]

        found = asyncio.run(asyncio.wait_for(work(new_topic()), TIMEOUT))
        self.assertEqual([(m.offset, m.value) for m in found], [(offset, TEXT) for offset in (2, 6, 10, 14)])

    def test_every_api_shows_only_what_is_committed(self):
        topic, producer = new_topic(), transactional()
        begin(producer, topic, "aborted")
        producer.abort_transaction()
        self.assertEqual(logctl("consume", "--topic", topic), "")
        begin(producer, topic, "committed")
        producer.commit_transaction()
        begin(producer, topic, "open")
        write(topic, ["behind"])
        self.assertEqual(values(topic), ["committed"])
        self.assertEqual(values(topic, isolation_level="read_uncommitted"), ["aborted", "committed", "open", "behind"])
        self.assertEqual(logctl("consume", "--topic", topic), "committed\n")
        self.assertEqual(json.loads(logctl("topics", "describe", topic, "--format", "json"))["partitions"][0]["latest"], 4)
        urllib.request.urlopen(f"http://{HOSTS[0]}:8080/topics").close()  # waits until this node has caught up
        page = json.load(urllib.request.urlopen(f"http://{HOSTS[0]}:8080/topics/{topic}?offset=0&max_records=9"))
        self.assertEqual(([record["offset"] for record in page["records"]], page["next_offset"]), ([2], 4))
        producer.commit_transaction()
        self.assertEqual(logctl("consume", "--topic", topic), "committed\nopen\nbehind\n")

    def test_a_new_instance_fences_the_old_one(self):
        topic = new_topic()
        old = transactional(topic)
        begin(old, topic, "old")
        new = transactional(topic)
        self.assertRaisesRegex(KafkaException, "_FENCED", old.commit_transaction)
        begin(new, topic, "new")
        new.commit_transaction()
        self.assertEqual(values(topic), ["new"])

    def test_an_abandoned_transaction_times_out(self):
        topic, producer = new_topic(), transactional(transaction_timeout_ms=3000)
        begin(producer, topic, "abandoned")
        write(topic, ["behind"])
        self.assertEqual(eventually("it is aborted", lambda: values(topic)), ["behind"])


class Administration(ClusterCase):
    def test_topics(self):
        admin, topic = AdminClient(settings()), unique()
        resource = ConfigResource("topic", topic)
        only(admin.create_topics([NewTopic(topic, 1, 3, config={"cleanup.policy": "compact", "segment.ms": "1"})]))
        logctl("topics", "alter", topic, "--retention-age", "1d")
        self.assertEqual(only(admin.describe_configs([resource]))["cleanup.policy"].value, "compact")
        resource.add_incremental_config(ConfigEntry("cleanup.policy", "delete", incremental_operation=AlterConfigOpType.APPEND))
        only(admin.incremental_alter_configs([resource]))
        self.assertRaisesRegex(KafkaException, "INVALID_RECORD", write, topic, "a")
        self.assertRaisesRegex(AssertionError, "needs a key", logctl, "produce", "--topic", topic, "a")
        logctl("produce", "--topic", topic, "--key", "k", *"abc")
        self.assertEqual(only(admin.delete_records([TopicPartition(topic, 0, 2)])).low_watermark, 2)
        self.assertEqual(values(topic), ["c"])
        only(admin.create_partitions([NewPartitions(topic, 2)]))
        self.assertEqual(len(admin.list_topics(topic, TIMEOUT).topics[topic].partitions), 2)
        only(admin.delete_topics([topic]))
        self.assertNotIn(topic, admin.list_topics(timeout=TIMEOUT).topics)
        for wrong, text in [(NewTopic(topic, 10_001), "INVALID_PARTITIONS"), (NewTopic(topic, 1, config={"x": "y"}), "no setting x")]:
            self.assertRaisesRegex(KafkaException, text, only, admin.create_topics([wrong], validate_only=True))

    def test_lookup_by_time(self):
        admin, producer, topic, now = AdminClient(settings()), Producer(settings()), new_topic(), int(time.time() * 1000)
        for stamp in (1000, now + 30_000, 2000):
            producer.produce(topic, "x", timestamp=stamp)
        producer.flush(TIMEOUT)
        for wanted, expected in [(OffsetSpec.for_timestamp(5), (0, 1000)), (OffsetSpec.for_timestamp(now + 20_000), (1, now + 30_000)),
                                 (OffsetSpec.for_timestamp(now + 30_001), (-1, -1)), (OffsetSpec.max_timestamp(), (1, now + 30_000))]:
            found = only(admin.list_offsets({TopicPartition(topic, 0): wanted}))
            self.assertEqual((found.offset, found.timestamp), expected)

    def test_groups(self):
        admin, producer, topic, group = AdminClient(settings()), Producer(settings()), new_topic(), unique()
        for value in "abcde":
            producer.produce(topic, value, timestamp=int(time.time() - 3600) * 1000)
        producer.flush(TIMEOUT)
        reset = ("groups", "reset", group, "--topic", topic, "--to")
        self.assertEqual(logctl(*reset, "2"), "PARTITION  OLD  NEW\n0          -    2\n")
        self.assertRaisesRegex(AssertionError, "partition 0 of topic", logctl, *reset, "6")
        logctl(*reset, "latest", "--dry-run")
        consumer = Consumer(settings(group_id=group, enable_auto_commit=False, client_id="\x1b[2J"))
        consumer.subscribe([topic])
        self.assertEqual(consumer.poll(TIMEOUT).value(), b"c")
        consumer.commit(asynchronous=False)
        shown = json.loads(logctl("groups", "describe", group, "--format", "json"))
        self.assertEqual((shown["state"], len(shown["members"]), shown["lag"], shown["partitions"][0]["lag_seconds"] // 3600), ("Stable", 1, 2, 1))
        self.assertNotIn("\x1b", logctl("groups", "describe", group))
        listed = admin.list_consumer_groups().result(TIMEOUT)
        self.assertEqual(([found.group_id for found in listed.valid].count(group), listed.errors), (1, []))
        for change in [(*reset, "earliest"), ("groups", "delete", group, "--yes")]:
            self.assertRaisesRegex(AssertionError, "has active members", logctl, *change)
        consumer.close()
        self.assertRegex(logctl("groups", "list"), f"{group} +Empty +0 +2\n")
        logctl("groups", "delete", group, "--yes")
        self.assertRaisesRegex(AssertionError, "there is no group", logctl, "groups", "describe", group)
