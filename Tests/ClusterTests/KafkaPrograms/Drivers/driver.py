"""Drives one of Python's libraries: driver.py LIBRARY BROKERS. Python/library_drivers.py describes the commands."""

import asyncio
import contextlib
import os
import sys
import threading

import aiokafka
import aiokafka.admin
import confluent_kafka
import confluent_kafka.admin
import kafka

LIBRARY, BROKERS = sys.argv[1:]


def say(line):
    # One write keeps the lines of several threads apart.
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


def report(topic, partition, offset, value):
    say(f"record {topic} {partition} {offset} {(value or b'').hex()}")


class Librdkafka:
    def __init__(self):
        self.settings = {"bootstrap.servers": BROKERS}
        self.producer = confluent_kafka.Producer(self.settings)

    def read(self, topic, group):
        consumer = confluent_kafka.Consumer(self.settings | {"group.id": group, "auto.offset.reset": "earliest"})
        consumer.subscribe([topic])
        while True:
            record = consumer.poll()
            if record.error():
                print(record.error(), file=sys.stderr)
            else:
                report(topic, record.partition(), record.offset(), record.value())

    def write(self, topic, value):
        errors = []
        self.producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
        self.producer.flush()
        assert errors == [None], errors

    def groups(self):
        admin = confluent_kafka.admin.AdminClient(self.settings)
        listed = admin.list_consumer_groups().result()
        assert not listed.errors, listed.errors
        return [group.group_id for group in listed.valid]


class KafkaPython:
    def __init__(self):
        self.producer = kafka.KafkaProducer(bootstrap_servers=BROKERS)

    def read(self, topic, group):
        consumer = kafka.KafkaConsumer(topic, bootstrap_servers=BROKERS, group_id=group, auto_offset_reset="earliest")
        # Version 3.0 can lose its request for a new topic's metadata, whatever the broker. This call repeats it.
        while not consumer.partitions_for_topic(topic):
            pass
        while True:
            try:
                for record in consumer:
                    report(topic, record.partition, record.offset, record.value)
            except kafka.errors.KafkaError as error:
                print(repr(error), file=sys.stderr)

    def write(self, topic, value):
        self.producer.send(topic, value.encode()).get()

    def groups(self):
        with contextlib.closing(kafka.KafkaAdminClient(bootstrap_servers=BROKERS)) as admin:
            return [group["group_id"] for group in admin.list_groups()]


class Aiokafka:
    def __init__(self):
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever).start()
        self.producer = self.run(self.start(aiokafka.AIOKafkaProducer))

    def run(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self.loop).result()

    async def start(self, kind, *topics, **settings):
        client = kind(*topics, bootstrap_servers=BROKERS, **settings)
        await client.start()
        return client

    def read(self, topic, group):
        consumer = self.run(self.start(aiokafka.AIOKafkaConsumer, topic, group_id=group, auto_offset_reset="earliest"))
        while True:
            try:
                record = self.run(consumer.getone())
                report(topic, record.partition, record.offset, record.value)
            except aiokafka.errors.KafkaError as error:
                print(repr(error), file=sys.stderr)

    def write(self, topic, value):
        self.run(self.producer.send_and_wait(topic, value.encode()))

    def groups(self):
        admin = self.run(self.start(aiokafka.admin.AIOKafkaAdminClient))
        try:
            return [group[0] for group in self.run(admin.list_consumer_groups())]
        finally:
            self.run(admin.close())


library = {"librdkafka": Librdkafka, "kafka-python": KafkaPython, "aiokafka": Aiokafka}[LIBRARY]()
for command, *arguments in map(str.split, sys.stdin):
    try:
        if command == "read":
            result = threading.Thread(target=library.read, args=arguments).start()
        else:
            result = getattr(library, command)(*arguments)
        say(" ".join(["done", *(result or [])]))
    except Exception as error:
        say(f"failed {error!r}")
# The consumers' threads never end.
os._exit(0)
