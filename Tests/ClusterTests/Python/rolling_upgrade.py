"""Rolls three nodes with a backup from the previous release to this one, back and again, under Kafka load. The previous release must
then open the data, vote, and restore the archive.

    rolling_upgrade.py EARLIER_LOGD EARLIER_LOGCTL

LOGD and LOGCTL name today's programs."""

import datetime
import os
import subprocess
import sys
import tempfile

from cluster import SMALL_FILES, TIMEOUT, Logd, eventually, fixed_ports
from mirror_clusters import LOGD, ProgLog, Site
from stored_queues import SCRIPTS, logctl, start_s3

EARLIER, EARLIER_LOGCTL = sys.argv[1:]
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


def roll(cluster, load, program, check_mixed_cluster):
    for node in cluster.nodes.values():
        replace(node, program)
        await_progress(load)
        if len({other.command[0] for other in cluster.nodes.values()}) > 1:
            check_mixed_cluster()
    assert "on hold" in cluster.logctl("cluster", "status")
    print(f"rolled to {program}", flush=True)


def expect_use_of_data(node, load):
    node.command[0] = EARLIER
    node.start()
    node.await_ready()
    await_progress(load)
    print("the earlier release opens the data", flush=True)
    replace(node, LOGD)


def add_earlier_member(site, cluster, load, s3):
    def role():
        return next((line.split()[1] for line in cluster.attempt("cluster", "status").stdout.splitlines() if line.startswith("   late")), None)

    # With a gossip address, an earlier release would wait for the leader to add it unasked.
    node = Logd(EARLIER, site.folder, "late", f"--start-join-addrs=127.0.0.1:{cluster.leader().ports['rpc']}", *FLAGS,
                ports=fixed_ports(1)[0], environment=s3)
    site.callback(node.kill)
    node.start()
    eventually("the earlier release votes", lambda: role() == "voter", every=0.5)
    node.await_ready()
    await_progress(load)
    print("the earlier release joins and votes", flush=True)
    replace(node, LOGD)
    eventually("it votes", lambda: role() == "voter", every=0.5)


def use_earlier_logctl(cluster):
    """Each command begins at a follower."""
    steps = [("topics create old --partitions 2", "2 partitions"), ("produce --topic old chair", "0"), ("consume --topic old", "chair"),
             ("produce table", "0"), ("consume", "table"), ("topics alter old --config retention.ms=86400000", "old"),
             ("topics describe old", "old"), ("topics list", "orders"), ("groups list", "readers"), ("groups describe readers", "orders"),
             ("cluster status", "leader"), ("cluster upgrade --yes", "the newest that"),
             ("queues create older --topic old", "older"), ("queues work older --limit 1 -- cat", "chair"), ("queues describe older", "old"),
             ("queues list", "packers"), ("queues delete older --yes", "older"), ("topics delete old --yes", "old")]
    leader = cluster.leader()
    follower = next(node for node in cluster.nodes.values() if node is not leader)
    for command, expected in steps:
        own, separator, rest = command.partition(" -- ")
        words = f"{own} --addr 127.0.0.1:{follower.ports['rpc']} --timeout 60{separator}{rest}".split()
        result = subprocess.run([EARLIER_LOGCTL, *words], capture_output=True, text=True, timeout=TIMEOUT)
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
    work = f"queues work packers --concurrency 8 {' '.join(cluster.access)}"
    done = []

    def check_mixed_cluster():
        done.extend(logctl(f"{work} --limit 10 -- xargs").split())

    cluster.logctl("queues", "create", "packers", "--topic", "orders")
    roll(cluster, load, LOGD, check_mixed_cluster)
    roll(cluster, load, EARLIER, check_mixed_cluster)
    before_last_roll = datetime.datetime.now(datetime.timezone.utc).strftime("%FT%TZ")
    roll(cluster, load, LOGD, check_mixed_cluster)
    assert cluster.logctl("cluster", "upgrade").endswith("the newest that its members support\n")
    done += logctl(f"{work} --limit 50 -- xargs").split()

    for node, end in zip(cluster.nodes.values(), [Logd.stop, Logd.kill]):
        end(node)
        expect_use_of_data(node, load)
        await_progress(load)
    add_earlier_member(site, cluster, load, s3)
    assert "on hold" in cluster.logctl("cluster", "status")
    assert load.stop() == 0, load.output()[-4000:]
    summary = load.output().splitlines()[-1]
    done += logctl(f"{work} --until-empty -- xargs").split()
    assert sorted(map(int, done)) == list(range(int(summary.split()[0])))
    print(f"{summary}; the queue has delivered each once", flush=True)

    logctl(f"restore {ARCHIVE} --to {before_last_roll} --data-dir {site.folder / 'restored'}", s3)
    restored = Logd(EARLIER, site.folder, "restored", SMALL_FILES)
    site.callback(restored.kill)
    restored.start()
    assert logctl(f"consume --topic orders --addr {restored.await_serving()['rpc']} --timeout 60")
    print("the earlier release serves a restore to a time before the last roll")
    use_earlier_logctl(cluster)
    result = subprocess.run([EARLIER_LOGCTL, "restore", ARCHIVE, "--data-dir", site.folder / "restored-by-earlier"], env=os.environ | s3,
                            capture_output=True, text=True, timeout=TIMEOUT)
    assert result.returncode == 0, result
    print("the earlier release restores the archive")


with tempfile.TemporaryDirectory() as temporary, Site(temporary) as own:
    main(own)
