"""The data directory and the archive in Golden/0.5.0 keep their records and queues, also in cluster version 6.

`test_release_0_5.py FOLDER` writes such files, with the programs that LOGD and LOGCTL name.
"""

import json
import pathlib
import shutil
import sys
import tempfile
import time

import confluent_kafka
import pytest

import stored_queues
from clocks import WrongClock
from cluster import TIMEOUT, Logd, eventually
from mirror_clusters import LOGD, Site
from stored_queues import DAY, SCRIPTS, logctl, start_s3

GOLDEN = SCRIPTS.parent / "Golden/0.5.0"
# The time of the last entry, in seconds since 1970.
WRITTEN_AT = 1_799_093_549
# The archive's only base has the first period. A restore repeats the merges of the second.
PERIODS = ["early", "late"]
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
KEYS_IN_BATCH = 20
# Each step writes a batch of new keys, and then updates these. Release 0.5.0 has compacted all steps but the last.
UPDATED_KEYS = [[3, 7], [5, 23, 39], [0, 21, 45]]
PARTITIONS = 4
EVENTS = 25
JOBS = 10
# The offsets of the jobs in the queues "mail" and "alerts". The others below UNTOUCHED are accepted.
REDRIVEN, DUE_AGAIN, DEAD, UNTOUCHED = 2, 3, [5, 7], 9
SKIPPED = 4
FLAGS = [
    "--bootstrap",
    "--max-store-bytes=256KiB",
    "--max-index-bytes=16KiB",
    "--max-record-bytes=4KiB",
    "--max-batch-bytes=4KiB",
    "--preallocation-bytes=4KiB",
    "--retention-interval=100ms",
]


class Server(stored_queues.Server):
    def __init__(self, site, data, archive, environment):
        flags = [f"--archive-url=s3://backups/{archive}", "--archive-interval=1s"] if archive else []
        Logd.__init__(self, LOGD, site.folder, "golden", *FLAGS, *flags, data=data, environment=environment)
        site.callback(self.kill)
        self.start()
        self.addresses = self.await_serving()

    def write(self, topic, records, codec="none", partition=0):
        """Writes pairs of key and value as one batch."""
        settings = {"bootstrap.servers": self.addresses["kafka"], "compression.type": codec, "linger.ms": 1000}
        producer = confluent_kafka.Producer(settings)
        producer.list_topics(topic, TIMEOUT)
        for key, value in records:
            producer.produce(topic, value, key, partition)
        assert producer.flush(TIMEOUT) == 0

    def read(self, topic):
        """Returns pairs of key and value by their partition and offset."""
        records = map(json.loads, self.logctl(f"consume --topic {topic} --format json").splitlines())
        return {(each["partition"], each["offset"]): (each.get("key"), each["value"]) for each in records}

    def offsets(self, topic):
        """Returns the offsets in a topic of jobs, after checking their records."""
        records = self.read(topic)
        assert all(record == job(offset) for (_, offset), record in records.items())
        return {offset for _, offset in records}

    def take(self, queue, count):
        """Returns that many receipts by their offsets, and expects that no further job is ready."""
        receipts = {}

        def has_all():
            records = self.post(f"{queue}/receive?max_records=100&wait_milliseconds=200")["records"]
            receipts.update({record["offset"]: record["receipt"] for record in records})
            return len(receipts) >= count

        eventually(f"{queue} delivers {count} jobs", has_all, every=0)
        assert len(receipts) == count, sorted(receipts)
        return receipts

    def settle(self, queue, receipts, action="accept"):
        self.post(f"{queue}/acknowledge", acknowledgements=[dict(receipt=each, action=action) for each in receipts])


def job(offset):
    return f"key {offset % 2}", f"job {offset}"


def event(partition, offset):
    return None, f"event {partition} {offset} ".ljust(3000, "x")


def changes(step):
    """Returns the two batches of a step in a compacted topic."""
    new = range(step * KEYS_IN_BATCH, (step + 1) * KEYS_IN_BATCH)
    return [
        [(f"item {key}", f"price of item {key} in step {step}, batch {batch}") for key in keys]
        for batch, keys in enumerate([new, UPDATED_KEYS[step]])
    ]


def prices(steps, compacted_steps):
    """Returns the records of a compacted topic as `Server.read` does."""
    records = {}
    offset = 0
    for step in range(steps):
        for key, value in sum(changes(step), []):
            if step < compacted_steps:
                records = {place: record for place, record in records.items() if record[0] != key}
            records[0, offset] = (key, value)
            offset += 1
    return records


def write_prices(server, step):
    for codec in CODECS:
        for batch in changes(step):
            server.write(codec, batch, codec)


def create_queue(server, name, flags=""):
    server.logctl(f"queues create {name} --delete-finished --lock 12h {flags}")


def reject(server, queue, receipts):
    for receipt in receipts:
        expected = server.describe(queue)["dead"] + 1
        server.settle(queue, [receipt], "reject")
        eventually("the letter is written", lambda count=expected: server.describe(queue)["dead"] == count)


def write_queues(server, period):
    mail, alerts, skipped, forever, ordered = (
        f"{period}-{name}" for name in ("mail", "alerts", "skipped", "forever", "ordered")
    )
    jobs = [job(offset) for offset in range(JOBS)]
    for queue in mail, alerts:
        create_queue(server, queue)
        server.write(queue, jobs[:UNTOUCHED])
        receipts = server.take(queue, UNTOUCHED)
        if queue == mail:
            reject(server, queue, [receipts.pop(REDRIVEN), receipts.pop(DUE_AGAIN)])
            server.logctl(f"queues redrive {queue}")
            again = server.take(queue, 2)
            server.settle(queue, [again[REDRIVEN]])
            server.post(f"{queue}/acknowledge", receipt=again[DUE_AGAIN], action="release", delay_milliseconds=1)
        reject(server, queue, [receipts.pop(offset) for offset in DEAD])
        server.settle(queue, receipts.values())
        server.write(queue, jobs[UNTOUCHED:])
    server.logctl(f"queues create {period}-notify --topic {alerts}.dead")

    server.logctl(f"topics create {skipped}")
    server.write(skipped, jobs[:SKIPPED])
    create_queue(server, skipped, "--start latest")
    server.write(skipped, jobs[SKIPPED:])
    server.settle(skipped, server.take(skipped, JOBS - SKIPPED).values())

    server.logctl(f"topics create {forever} --config retention.ms=-1")
    # With this default of Kafka's, only a note tells that the queue's topics are fixed.
    create_queue(server, forever, "--config proglog.retry.backoff.ms=default")
    server.write(forever, jobs)
    server.settle(forever, server.take(forever, JOBS).values())

    # With the locked job gone, only the lock's tag tells which key must wait.
    create_queue(server, ordered, "--key-order")
    server.write(ordered, jobs[:1])
    server.take(ordered, 1)
    server.write(ordered, jobs[1:3])
    server.logctl(f"topics trim {ordered} --partition 0 --before 1 --yes")
    for queue, start in (mail, DUE_AGAIN), (alerts, DEAD[0]):
        eventually("finished jobs go", lambda queue=queue, start=start: min(server.offsets(queue)) == start)


def write_period(server, step):
    write_queues(server, PERIODS[step])
    write_prices(server, step)
    for codec in CODECS:
        eventually("it is compacted", lambda codec=codec: server.read(codec) == prices(step + 1, step + 1), every=0.5)


def write(site, folder, write_period=write_period):
    data = folder / "killed"
    s3 = start_s3(site)
    clock = WrongClock(site.folder)
    clock.set(-30 * DAY)
    server = Server(site, data, None, clock.environment)
    # Only the history of the clocks tells that these records are younger than their retention.
    server.logctl(f"topics create events --partitions {PARTITIONS} --retention-age 7d")
    for offset in range(EVENTS):
        for partition in range(PARTITIONS):
            server.write("events", [event(partition, offset)], partition=partition)
    eventually("segments are sorted", lambda: list(data.glob("*.merged")))
    clock.set(0)
    server.await_output("jumped")
    for codec in CODECS:
        server.logctl(f"topics create {codec} --cleanup compact --max-compaction-lag 1s")
    write_period(server, 0)
    assert server.stop() == 0

    server = Server(site, data, "logs", s3)
    eventually("the archive has a base", lambda: stored_queues.keys(s3, "/bases/"), every=0.5)
    write_period(server, 1)
    for codec in CODECS:
        server.logctl(f"topics alter {codec} --max-compaction-lag 365d")
    write_prices(server, 2)
    stored_queues.freeze(server, s3, folder)
    assert len(stored_queues.keys(s3, "/bases/")) == 1
    print(f"WRITTEN_AT = {int(time.time())}")


def expect_kept(server):
    """Checks the records that no release may remove."""
    assert server.read("events") == {
        (partition, offset): event(partition, offset) for partition in range(PARTITIONS) for offset in range(EVENTS)
    }
    for period in PERIODS:
        assert server.offsets(f"{period}-mail") >= {DUE_AGAIN, *DEAD, UNTOUCHED}
        assert server.offsets(f"{period}-alerts") >= {*DEAD, UNTOUCHED}
        for queue in "mail", "alerts":
            assert list(server.read(f"{period}-{queue}.dead").values())[-2:] == [job(offset) for offset in DEAD]
        assert server.offsets(f"{period}-skipped") >= set(range(SKIPPED))
        assert server.offsets(f"{period}-ordered") == {1, 2}


def expect_endless_retention(server):
    expect_kept(server)
    for period in PERIODS:
        assert server.offsets(f"{period}-forever") == set(range(JOBS))


def expect_fixed_topics(server, queue):
    consumer = confluent_kafka.ShareConsumer({"bootstrap.servers": server.addresses["kafka"], "group.id": queue})
    consumer.subscribe(["events"])
    with pytest.raises(confluent_kafka.KafkaException, match="TOPIC_AUTHORIZATION_FAILED"):
        eventually("the subscription is refused", lambda: consumer.poll(0.1), every=0)
    consumer.close()


def check(golden, written_at, tmp_path, is_restored, expect_records):
    data = tmp_path / "data"
    with Site(tmp_path) as site:
        clock = WrongClock(tmp_path)
        clock.set(written_at + 60 - time.time())
        environment = clock.environment
        if is_restored:
            logctl(f"restore s3://backups/logs --data-dir {data}", start_s3(site, golden / "bucket") | environment)
        else:
            shutil.copytree(golden / "killed", data)
        logctl(f"log verify {data}")
        server = Server(site, data, None, environment)
        server.await_raise()
        expect_records(server)
        for codec in CODECS:
            # A merge may have begun with the last step.
            assert prices(3, 3).items() <= server.read(codec).items() <= prices(3, 2).items()
        for period in PERIODS:
            for queue, counts in (
                ("mail", [6, 4, 2, 0]),
                ("alerts", [7, 2, 1, 0]),
                ("ordered", [0, 0, 2, not is_restored]),
            ):
                found = server.describe(f"{period}-{queue}")
                assert [found[state] for state in ("accepted", "dead", "waiting", "locked")] == counts, found

        server.logctl("cluster resume")
        for period in PERIODS:
            # In 0.5.0, this deleted the letters and their jobs.
            server.settle(f"{period}-notify", server.take(f"{period}-notify", len(DEAD)).values())
        # It fails if deleted jobs stay in the batches into which 0.5.0 has moved partitions' starts.
        server.logctl("log merge")
        expect_records(server)
        for codec in CODECS:
            assert server.read(codec) == prices(3, 3)
        for period in PERIODS:
            # A restore ends all locks.
            assert set(server.take(f"{period}-ordered", 1 + is_restored)) == ({1, 2} if is_restored else {1})
            for queue, waiting in (f"{period}-mail", {DUE_AGAIN, UNTOUCHED}), (f"{period}-alerts", {UNTOUCHED}):
                server.logctl(f"queues redrive {queue}")
                assert set(server.take(queue, len(waiting) + len(DEAD))) == waiting | set(DEAD)
        expect_fixed_topics(server, "late-forever")
        assert server.stop() == 0


@pytest.mark.parametrize("is_restored", [False, True])
def test_a_log_of_release_0_5_and_its_archive_keep_their_records_in_version_6(tmp_path, is_restored):
    check(GOLDEN, WRITTEN_AT, tmp_path, is_restored, expect_endless_retention)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary, Site(temporary) as own:
        write(own, pathlib.Path(sys.argv[1]))
