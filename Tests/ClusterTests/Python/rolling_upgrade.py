"""Rolls three nodes with a backup from an earlier release to this one, back and again, under Kafka load. If this release has a newer
cluster version, it is then raised. The earlier release must refuse that data, and must not become a voter. If both have the same
cluster version, it must open that data, vote, and restore the archive.

    rolling_upgrade.py EARLIER_LOGD [EARLIER_LOGCTL]     a release with cluster version 3 or later; its logctl must refuse a raised archive

LOGD and LOGCTL name today's programs."""

import datetime
import os
import re
import subprocess
import sys
import tempfile

from cluster import SMALL_FILES, TIMEOUT, Logd, eventually, fixed_ports
from mirror_clusters import LOGD, ProgLog, Site
from stored_queues import SCRIPTS, logctl, start_s3

EARLIER = sys.argv[1]
FIRST_VERSION_WITH_QUEUES = 4
ARCHIVE = "s3://backups/logs"
# Small segments, so that each release reads checkpoints of the other.
FLAGS = [SMALL_FILES, "--max-store-bytes=8KiB", "--max-record-bytes=2KiB", "--max-batch-bytes=2KiB", f"--archive-url={ARCHIVE}",
         "--archive-interval=1s"]


def await_progress(load):
    def read():
        load.check()
        return max((int(line) for line in load.output().splitlines() if line.isdigit()), default=0)

    before = read()
    eventually("more records are read", lambda: read() >= before + 20, every=0.2)


def replace(node, program):
    assert node.stop() == 0
    node.command[0] = program
    node.start()
    node.await_ready()


def version_in(status):
    return int(re.search(r"^version (\d+)", status, re.MULTILINE)[1])


def newest_version(site):
    node = Logd(LOGD, site.folder, "newest", "--bootstrap", SMALL_FILES)
    site.callback(node.kill)
    node.start()
    address = node.await_serving()["rpc"]
    node.await_ready()
    version = version_in(logctl(f"cluster status --addr {address} --timeout 60"))
    assert node.stop() == 0
    return version


def roll(cluster, load, program, check_mixed_cluster):
    for node in cluster.nodes.values():
        replace(node, program)
        await_progress(load)
        if len({other.command[0] for other in cluster.nodes.values()}) > 1:
            check_mixed_cluster()
    assert "on hold" in cluster.logctl("cluster", "status")
    print(f"rolled to {program}", flush=True)


def expect_refusal_of_data(site, node):
    def files():
        # A start deletes the reserves, which have no data, and writes its process ID.
        return {path: path.read_bytes() for path in (site.folder / node.name).rglob("*")
                if path.is_file() and path.name != "lock" and path.suffix != ".new"}

    before = files()
    node.command[0] = EARLIER
    node.start()
    assert node.process.wait(TIMEOUT) > 0 and files() == before, node.output()
    print(f"the earlier release refuses the data: {node.output().splitlines()[-1]}", flush=True)
    node.command[0] = LOGD
    node.start()
    node.await_ready()


def expect_use_of_data(node, load):
    node.command[0] = EARLIER
    node.start()
    node.await_ready()
    await_progress(load)
    print("the earlier release opens the data", flush=True)
    replace(node, LOGD)


def add_earlier_member(site, cluster, load, s3, is_raised):
    def role():
        return next((line.split()[1] for line in cluster.attempt("cluster", "status").stdout.splitlines() if line.startswith("   late")), None)

    # With a gossip address, an earlier release would wait for the leader to add it unasked.
    node = Logd(EARLIER, site.folder, "late", f"--start-join-addrs=127.0.0.1:{cluster.leader().ports['rpc']}", *FLAGS,
                ports=fixed_ports(1)[0], environment=s3)
    site.callback(node.kill)
    node.start()
    if is_raised:
        line = eventually("it refuses the entry", lambda: node.log_lines("not a batch"))[0]
        await_progress(load)
        assert role() == "learner"
        print(f"the earlier release stays a learner: {line}", flush=True)
    else:
        eventually("the earlier release votes", lambda: role() == "voter", every=0.5)
        node.await_ready()
        await_progress(load)
        print("the earlier release joins and votes", flush=True)
    replace(node, LOGD)
    eventually("it votes", lambda: role() == "voter", every=0.5)


def use_earlier_logctl(cluster, program, has_queues):
    """Each command begins at a follower, which the earlier release's servers would not have forwarded from."""
    steps = [("topics create old --partitions 2", "2 partitions"), ("produce --topic old chair", "0"), ("consume --topic old", "chair"),
             ("produce table", "0"), ("consume", "table"), ("topics alter old --config retention.ms=86400000", "old"),
             ("topics describe old", "old"), ("topics list", "orders"), ("groups list", "readers"), ("groups describe readers", "orders"),
             ("cluster status", "leader"), ("cluster upgrade --yes", "the newest that")]
    if has_queues:
        steps += [("queues create older --topic old", "older"), ("queues work older --limit 1 -- cat", "chair"),
                  ("queues describe older", "old"), ("queues list", "packers"), ("queues delete older --yes", "older")]
    leader = cluster.leader()
    follower = next(node for node in cluster.nodes.values() if node is not leader)
    for command, expected in steps + [("topics delete old --yes", "old")]:
        own, separator, rest = command.partition(" -- ")
        words = f"{own} --addr 127.0.0.1:{follower.ports['rpc']} --timeout 60{separator}{rest}".split()
        result = subprocess.run([program, *words], capture_output=True, text=True, timeout=TIMEOUT)
        assert result.returncode == 0 and expected in result.stdout, result
    print("the earlier logctl works with today's servers")


def main(site):
    s3 = start_s3(site)
    cluster = ProgLog(site, 3, flags=FLAGS, program=EARLIER, environment=s3)
    cluster.logctl("topics", "create", "orders", "--partitions", "3")
    cluster.logctl("cluster", "hold")
    load = site.start("load", sys.executable, "-B", SCRIPTS / "kafka_steady.py", "orders", "readers",
                      f"bootstrap.servers={cluster.brokers}", "batch.size=1500")
    await_progress(load)
    version = version_in(cluster.logctl("cluster", "status"))
    can_raise = version < newest_version(site)
    has_queues = version >= FIRST_VERSION_WITH_QUEUES
    create_queue = "queues create packers --topic orders"
    work = f"queues work packers --concurrency 8 {' '.join(cluster.access)}"
    done = []

    def check_mixed_cluster():
        if can_raise:
            assert f"the cluster keeps version {version}" in cluster.attempt("cluster", "upgrade", "--yes").stderr
        if has_queues:
            done.extend(logctl(f"{work} --limit 10 -- xargs").split())

    if has_queues:
        cluster.logctl(*create_queue.split())
    roll(cluster, load, LOGD, check_mixed_cluster)
    if not has_queues:
        for command in create_queue, "topics alter orders --config errors.deadletterqueue.group.enable=true":
            refusal = cluster.attempt(*command.split()).stderr
            assert f"cluster version {FIRST_VERSION_WITH_QUEUES}" in refusal, refusal
    roll(cluster, load, EARLIER, check_mixed_cluster)
    before_raising = datetime.datetime.now(datetime.timezone.utc).strftime("%FT%TZ")
    roll(cluster, load, LOGD, check_mixed_cluster)
    assert "the cluster has version" in cluster.logctl("cluster", "upgrade", "--yes")
    assert cluster.logctl("cluster", "upgrade").endswith("the newest that its members support\n")
    if not has_queues:
        cluster.logctl(*create_queue.split())
    done += logctl(f"{work} --limit 50 -- xargs").split()

    for node, end in zip(cluster.nodes.values(), [Logd.stop, Logd.kill]):
        end(node)
        if can_raise:
            expect_refusal_of_data(site, node)
        else:
            expect_use_of_data(node, load)
        await_progress(load)
    add_earlier_member(site, cluster, load, s3, is_raised=can_raise)
    assert "on hold" in cluster.logctl("cluster", "status")
    assert load.stop() == 0, load.output()[-4000:]
    summary = load.output().splitlines()[-1]
    done += logctl(f"{work} --until-empty -- xargs").split()
    assert sorted(map(int, done)) == list(range(int(summary.split()[0])))
    print(f"{summary}; the queue has delivered each once", flush=True)

    logctl(f"restore {ARCHIVE} --to {before_raising} --data-dir {site.folder / 'restored'}", s3)
    restored = Logd(EARLIER, site.folder, "restored", SMALL_FILES)
    site.callback(restored.kill)
    restored.start()
    assert logctl(f"consume --topic orders --addr {restored.await_serving()['rpc']} --timeout 60")
    print("the earlier release serves a restore to a time before the last roll")
    for program in sys.argv[2:]:
        use_earlier_logctl(cluster, program, has_queues)
        result = subprocess.run([program, "restore", ARCHIVE, "--data-dir", site.folder / "restored-by-earlier"], env=os.environ | s3,
                                capture_output=True, text=True, timeout=TIMEOUT)
        if can_raise:
            assert result.returncode > 0 and ("not a batch" in result.stderr or "newer version" in result.stderr), result
            print(f"the earlier release refuses the archive: {result.stderr}")
        else:
            assert result.returncode == 0, result
            print("the earlier release restores the archive")


with tempfile.TemporaryDirectory() as temporary, Site(temporary) as own:
    main(own)
