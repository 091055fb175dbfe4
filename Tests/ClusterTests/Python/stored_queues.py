"""Queues go on from a data directory and from a backup, over records that are only in object storage.

The test checks the files in Golden/4, and a new backup. `stored_queues.py FOLDER` writes such files, with the programs that LOGD and
LOGCTL name."""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request

from cluster import TIMEOUT, Logd, eventually
from mirror_clusters import LOGCTL, LOGD, Site

SCRIPTS = pathlib.Path(__file__).resolve().parent
GOLDEN = SCRIPTS.parent / "Golden/4"
OLDEST_SERVED_VERSION = 6
TIERED = ["--max-store-bytes=4KiB", "--max-record-bytes=1KiB", "--max-batch-bytes=1KiB", "--preallocation-bytes=4KiB", "--local-bytes=16KiB",
          "--archive-interval=1s", "--retention-interval=100ms"]
JOBS = [f"job {offset} {'x' * 200}" for offset in range(300)]
# A restore of the golden archive to this time finds the first queue in a base, and the second in the entries after it.
BEFORE_LAST_BASE = "2026-12-31T23:40:57Z"
QUEUES = ["early", "late"]
SETTINGS = {"share.delivery.count.limit": "7", "share.record.lock.duration.ms": "3600000"}
# The offsets of the records that `leave_in_every_state` treats. Later ones are never delivered.
ACCEPTED, DEAD, LOCKED, DUE, BACKED_OFF, RETIRED, ACCEPTED_WITH_RESULT, UNTOUCHED = range(8)
# Seconds. The longest backoff and the longest hold both end as the golden files grow older.
DAY = 86_400
BACKOFF, HOLD = 14 * DAY, 365 * DAY


def start_s3(site, objects=""):
    """Returns the environment for its clients."""
    server = site.start("s3", sys.executable, "-B", SCRIPTS / "s3_server.py", "127.0.0.1", environment={"OBJECTS": str(objects)})
    server.await_output("http://")
    url = next(word for word in server.output().split() if word.startswith("http://"))
    return {"AWS_ACCESS_KEY_ID": "tester", "AWS_SECRET_ACCESS_KEY": "sesame", "AWS_ENDPOINT_URL": url, "AWS_ENDPOINT_URL_S3": url}


def logctl(command, s3={}, lines=()):
    result = subprocess.run([LOGCTL, *command.split()], input="".join(f"{line}\n" for line in lines), env=os.environ | s3,
                            capture_output=True, text=True, timeout=TIMEOUT)
    assert result.returncode == 0, f"logctl {command}: {result.stdout[-2000:]}{result.stderr}"
    return result.stdout


class Server(Logd):
    def __init__(self, site, data, archive, s3):
        super().__init__(LOGD, site.folder, "golden", "--bootstrap", f"--archive-url=s3://backups/{archive}", *TIERED, data=data,
                         environment=s3)
        site.callback(self.kill)
        self.start()
        self.addresses = self.await_serving()

    def await_raise(self):
        """Waits until it is ready, and expects it to have raised an older log by itself."""
        self.await_ready()
        assert json.loads(self.logctl("cluster status --format json"))["cluster_version"] == OLDEST_SERVED_VERSION

    def logctl(self, command, lines=()):
        return logctl(f"{command} --addr {self.addresses['rpc']} --timeout 60", lines=lines)

    def post(self, path, **body):
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{self.addresses['http']}/queues/{path}", json.dumps(body).encode(), TIMEOUT) as answer:
            return json.load(answer)

    def receive(self, queue, count):
        """Returns that many deliveries by their offsets."""
        records = []

        def has_all():
            records.extend(self.post(f"{queue}/receive?max_records={count - len(records)}&wait_milliseconds=1000")["records"])
            return len(records) == count

        eventually(f"{queue} delivers {count} records", has_all, every=0)
        assert all(record["value_text"] == JOBS[record["offset"]] for record in records)
        return {record["offset"]: record for record in records}

    def describe(self, queue):
        return json.loads(self.logctl(f"queues describe {queue} --format json"))

    def allow_dead_letters(self, queue, value):
        self.logctl(f"topics alter {queue}.dead --config errors.deadletterqueue.group.enable={value}")


def leave_in_every_state(server, queue):
    server.logctl(f"queues create {queue} --topic jobs " + " ".join(f"--config {name}={value}" for name, value in SETTINGS.items()))
    records = server.receive(queue, UNTOUCHED)

    def acknowledge(offset, action, **more):
        server.post(f"{queue}/acknowledge", receipt=records[offset]["receipt"], action=action, **more)

    acknowledge(ACCEPTED, "accept")
    acknowledge(DEAD, "reject")
    eventually("the dead letter is written", lambda: server.describe(queue)["dead"] == 1)
    server.allow_dead_letters(queue, "false")
    acknowledge(RETIRED, "reject")
    acknowledge(DUE, "release", delay_milliseconds=1)
    acknowledge(BACKED_OFF, "release", delay_milliseconds=BACKOFF * 1000)
    result = {"value_text": queue}
    acknowledge(ACCEPTED_WITH_RESULT, "accept", append=[{"topic": "results", "partition": 0, "records": [result]}])


def fill(server):
    produce = "produce --quiet --topic jobs --max-batch-bytes 900"
    for topic in "jobs", "results":
        server.logctl(f"topics create {topic}")
    server.logctl(produce, JOBS[:UNTOUCHED])
    leave_in_every_state(server, "early")
    server.logctl("groups alter billing --config consumer.session.timeout.ms=60000")
    server.logctl(f"cluster hold --for {HOLD}s")
    server.logctl(produce, JOBS[UNTOUCHED:])
    eventually("half of the jobs have left the disk", lambda: server.metric("proglog_evicted_bytes_total", 0) > len("".join(JOBS)) / 2)
    leave_in_every_state(server, "late")


def expect_to_go_on(server, version):
    """`version` is the cluster version at which the queues were written."""
    server.await_raise()
    assert server.logctl("consume --topic results").split() == QUEUES
    assert "60000" in server.logctl("groups settings billing")
    for queue in QUEUES:
        found = server.describe(queue)
        assert [found[state] for state in ("accepted", "dead", "retired", "locked")] == [2, 1, 1, 0], found
        assert SETTINGS.items() <= found["settings"].items(), found
        records = server.receive(queue, 1)
        age = time.time() - records[LOCKED]["timestamp"] / 1000
        is_due = server.describe(queue)["backoff"] == 0
        assert is_due == (age > BACKOFF) or abs(age - BACKOFF) < TIMEOUT, found
        expected = dict.fromkeys([LOCKED, DUE] + [BACKED_OFF] * is_due, 2) | dict.fromkeys(range(UNTOUCHED, len(JOBS)), 1)
        if version >= 5:
            # A delivery does not count if the cluster ends its lock.
            expected[LOCKED] = 1
        records |= server.receive(queue, len(expected) - 1)
        assert {offset: record["delivery_count"] for offset, record in records.items()} == expected
        receipts = [{"receipt": record["receipt"]} for record in records.values()]
        for start in range(0, len(receipts), 20):
            server.post(f"{queue}/acknowledge", acknowledgements=receipts[start:start + 20])
        assert server.describe(queue)["accepted"] == 2 + len(expected)
        server.allow_dead_letters(queue, "true")
    for queue in QUEUES:
        eventually("the retired record has its letter", lambda: server.describe(queue)["dead"] == 2, every=0.2)
        assert server.logctl(f"consume --topic {queue}.dead").splitlines() == [JOBS[DEAD], JOBS[RETIRED]]
    # A restore's own hold of a day only yields to a longer one.
    assert '"reason":"requested"' in server.logctl("cluster status --format json") or age > HOLD - 2 * DAY
    assert server.stop() == 0


def check(site):
    s3 = start_s3(site, GOLDEN / "bucket")
    original = Server(site, site.folder / "original", "new", s3)
    fill(original)
    assert original.stop() == 0
    for archive, flags in ("new", ""), ("logs", f"--to {BEFORE_LAST_BASE}"):
        logctl(f"restore s3://backups/{archive} {flags} --data-dir {site.folder / archive}", s3)
    shutil.copytree(GOLDEN / "killed", site.folder / "killed")
    dump = logctl(f"log dump {site.folder / 'killed'} --records")
    for step in "4 up to 5 unfinished deliveries 1 backoff 1209600000 ms", "5 up to 6 retired deliveries 1", "6 up to 7 accepted":
        assert f'  group "late": partition 1 offsets {step}\n' in dump, dump
    for name, archive, version in ("new", "from-new", 6), ("logs", "from-logs", 4), ("killed", "logs", 4):
        print(name, file=sys.stderr)
        assert "in object storage only" in logctl(f"log verify {site.folder / name}")
        expect_to_go_on(Server(site, site.folder / name, archive, s3), version)


def test_queues_go_on_from_a_log_of_version_4_from_its_archive_and_from_a_new_backup():
    with tempfile.TemporaryDirectory() as folder, Site(folder) as site:
        check(site)


def backups(s3):
    # Only writing needs it, and it takes long to load.
    import boto3

    return boto3.resource("s3", "us-east-1", endpoint_url=s3["AWS_ENDPOINT_URL"], aws_access_key_id=s3["AWS_ACCESS_KEY_ID"],
                          aws_secret_access_key=s3["AWS_SECRET_ACCESS_KEY"]).Bucket("backups")


def keys(s3, containing):
    return [item.key for item in backups(s3).objects.all() if containing in item.key]


def write(site, folder, fill=fill):
    s3 = start_s3(site)
    server = Server(site, folder / "killed", "logs", s3)
    fill(server)
    freeze(server, s3, folder)


def freeze(server, s3, folder):
    """Kills the server, whose data is in `folder`/killed, once its archive is complete. Copies that to `folder`/bucket."""
    microseconds = time.time() * 1e6
    eventually("the archive has everything", lambda: any(
        int(key.rpartition("-")[2]) > microseconds for key in keys(s3, "/entries/")), every=0.5)
    server.kill()
    for pattern in "lock", "gossip-peers", "*.new":
        for file in folder.glob(f"killed/{pattern}"):
            file.unlink()
    for item in backups(s3).objects.all():
        file = folder / "bucket" / item.key
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(item.get()["Body"].read())


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary, Site(temporary) as own:
        write(own, pathlib.Path(sys.argv[1]))
