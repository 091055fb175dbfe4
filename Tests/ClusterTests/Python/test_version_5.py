"""The data directory and the archive in Golden/5 have their schemas, locks and stored records.

`test_version_5.py FOLDER` writes such files, with the programs that LOGD and LOGCTL name.
"""

import json
import pathlib
import shutil
import sys
import tempfile
import time

import pytest

import stored_queues
from clocks import WrongClock
from cluster import eventually
from mirror_clusters import Site
from stored_queues import DAY, HOLD, JOBS, SCRIPTS, Server, logctl, start_s3

GOLDEN = SCRIPTS.parent / "Golden/5"
# The last checkpoint has the changes of the first period, and the entries after it those at the end of the second.
PERIODS = ["early", "late"]
# The time of the last entry, in seconds since 1970, and the duration of the locks.
WRITTEN_AT = 1_798_896_793
LOCK_SECONDS = 3600


def schemas(period):
    """Returns a schema of each format, by its file's extension."""
    return {
        "avsc": json.dumps(dict(type="record", name=period, fields=[dict(name="page", type="string")])),
        "proto": f'syntax = "proto3"; message {period} {{ string page = 1; }}',
        "json": json.dumps(dict(type="object", title=period)),
    }


def register(server, subject, extension, text):
    with tempfile.NamedTemporaryFile("w", suffix=f".{extension}") as file:
        file.write(text)
        file.flush()
        return json.loads(server.logctl(f"schemas register {subject} {file.name} --format json"))["id"]


def write_each_change(server, period):
    avro, protobuf, json_schema = schemas(period).items()
    register(server, f"{period}-value", *avro)
    server.logctl(f"topics create {period} --config proglog.schema.check=content")
    server.logctl(f"produce --topic {period} --value-as registry", [json.dumps(dict(page=period))])
    server.logctl(f"queues create {period} --topic jobs --lock 1h")
    receipt = server.receive(period, 1)[0]["receipt"]
    server.post(f"{period}/acknowledge", receipt=receipt, action="renew")
    register(server, f"{period}-hidden", *protobuf)
    register(server, f"{period}-json", *json_schema)
    register(server, "purged", "json", json.dumps(dict(const=period)))
    server.logctl(f"schemas delete {period}-hidden --yes")
    server.logctl("schemas delete purged --yes")
    server.logctl("schemas delete purged --permanent --yes")
    server.logctl(f"schemas config {period}-value --level FULL_TRANSITIVE --mode READONLY")


def fill(server):
    produce = "produce --quiet --topic jobs --max-batch-bytes 900"
    server.logctl("topics create jobs")
    server.logctl(produce, JOBS[:1])
    write_each_change(server, "early")
    server.logctl(produce, JOBS[1:])
    eventually(
        "half of the jobs have left the disk",
        lambda: server.metric("proglog_evicted_bytes_total", 0) > len("".join(JOBS)) / 2,
    )
    write_each_change(server, "late")
    server.logctl(f"cluster hold --for {HOLD}s")


@pytest.mark.parametrize("is_restored", [False, True])
def test_a_log_of_version_5_and_its_archive_open_whole(tmp_path, is_restored):
    data = tmp_path / "data"
    with Site(tmp_path) as site:
        s3 = start_s3(site, GOLDEN / "bucket")
        if is_restored:
            logctl(f"restore s3://backups/logs --data-dir {data}", s3)
        else:
            shutil.copytree(GOLDEN / "killed", data)
        assert "in object storage only" in logctl(f"log verify {data}")
        clock = WrongClock(tmp_path)
        if not is_restored:
            clock.set(WRITTEN_AT + LOCK_SECONDS / 2 - time.time())
        server = Server(site, data, "restored" if is_restored else "logs", s3 | clock.environment)
        server.await_raise()
        assert server.logctl("consume --topic jobs").splitlines() == JOBS
        subjects = server.logctl("schemas list")
        assert "hidden" not in subjects and "purged" not in subjects
        for period, first_id in zip(PERIODS, [1, 5], strict=True):
            assert f"{period}-json" in subjects
            assert json.loads(server.logctl(f"consume --topic {period}")) == dict(page=period)
            assert f"message {period}" in server.logctl(f"schemas get --id {first_id + 1}")
            settings = server.logctl(f"schemas config {period}-value")
            assert "FULL_TRANSITIVE" in settings and "READONLY" in settings
            with pytest.raises(AssertionError, match="schema"):
                server.logctl(f"produce --topic {period} unframed")
            jobs = map(json.loads, server.logctl(f"queues jobs {period} --format json").splitlines())
            locks = {job["offset"]: job["remaining_milliseconds"] / 1000 for job in jobs if job["state"] == "locked"}
            # A restore ends all locks.
            assert locks == ({} if is_restored else {0: pytest.approx(LOCK_SECONDS / 2, rel=0.2)})
            assert set(server.receive(period, 2)) == ({0, 1} if is_restored else {1, 2})
        # A restore's own hold of a day only yields to a longer one.
        may_be_over = is_restored and time.time() > WRITTEN_AT + HOLD - 2 * DAY
        assert '"reason":"requested"' in server.logctl("cluster status --format json") or may_be_over
        assert register(server, "new", "json", "{}") > 8
        assert server.stop() == 0


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary, Site(temporary) as own:
        stored_queues.write(own, pathlib.Path(sys.argv[1]), fill)
