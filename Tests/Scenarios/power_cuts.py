"""Shuts the file systems of three nodes down without a flush, under load, and looks for acknowledged records that are lost.

It needs root, for file systems on loop devices. LOGD and LOGCTL name the programs, and ROUNDS is the number of cuts for each setup
(default 5). After a cut only the two followers start at first, so that their direct writes have to hold every record. The last setup
makes syncs do nothing, and has to lose records. A loop device has no volatile cache: the simulators cover writes that a disk drops.
"""

import fcntl
import os
import pathlib
import random
import struct
import subprocess
import tempfile
import time
import zlib
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition
from mirror_clusters import TIMEOUT, ProgLog, Site, eventually

ROUNDS = int(os.environ.get("ROUNDS") or 5)
TOPIC = "orders"
# The ioctl with which ext4 and XFS stop at once, and its flag for flushing neither data nor the journal.
SHUTDOWN, NO_FLUSH = 0x8004587D, 2
# In bytes: within a block, across blocks, and too large for zeros to be written ahead.
RECORD_SIZES = [100] * 20 + [3000] * 20 + [20_000] * 8 + [200_000]


class RecordsLost(Exception):
    pass


def run(*command: object) -> str:
    return subprocess.run([str(word) for word in command], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


class Disk:
    def __init__(self, site: Site, folder: pathlib.Path, kind: str, sector_bytes: int) -> None:
        self.folder, image = folder, folder.with_suffix(".image")
        folder.mkdir()
        run("truncate", "--size", "4G", image)
        self.device = run("losetup", "--find", "--show", "--sector-size", sector_bytes, image)
        site.callback(run, "losetup", "--detach", self.device)
        run(f"mkfs.{kind}", "-q", self.device)
        run("mount", self.device, folder)
        site.callback(run, "umount", "--lazy", folder)

    def cut_power(self) -> None:
        descriptor = os.open(self.folder, os.O_RDONLY | os.O_DIRECTORY)
        try:
            # Without the mount, this would stop the machine's own file system.
            if os.fstat(descriptor).st_dev != os.stat(self.device).st_rdev:
                raise RuntimeError(f"{self.folder} is not on {self.device}")
            fcntl.ioctl(descriptor, SHUTDOWN, struct.pack("I", NO_FLUSH))
        finally:
            os.close(descriptor)

    def remount(self) -> None:
        run("umount", self.folder)
        run("mount", self.device, self.folder)


class Trial:
    def __init__(self, site: Site, kind: str, sector_bytes: int, syncs: bool) -> None:
        self.disks = [Disk(site, site.folder / f"node-{number}", kind, sector_bytes) for number in range(3)]
        library = site.folder / "no-sync.so"
        run("cc", "-shared", "-fPIC", "-o", library, site.file("no-sync.c", "int fdatasync(int descriptor) { return 0; }"))
        # Small segments put some cuts near the start of one. Without syncs, a new segment would keep the node from starting.
        self.cluster = (ProgLog(site, 3, flags=["--max-store-bytes=4MiB"]) if syncs
                        else ProgLog(site, 3, flags=["--no-direct-io"], environment={"LD_PRELOAD": str(library)}))
        self.cluster.logctl("topics", "create", TOPIC)
        self.random = random.Random(sector_bytes)
        # Checksums by offset.
        self.acknowledged: dict[int, int] = {}

    def delivered(self, error: object, message: Any) -> None:
        if not error:
            self.acknowledged[message.offset()] = zlib.crc32(message.value())

    def produce(self, producer: Producer, seconds: float) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            producer.produce(TOPIC, self.random.randbytes(self.random.choice(RECORD_SIZES)), partition=0, on_delivery=self.delivered)
            producer.poll(0.1 if len(producer) > 2 else 0.001)

    def cut(self) -> None:
        eventually("all nodes vote", lambda: self.cluster.attempt("cluster", "status", "--format=json").stdout.count('"voter"') == 3)
        # Even without syncs, the members and the topic have to survive.
        for disk in self.disks:
            run("sync", "--file-system", disk.folder)
        leader, nodes = self.cluster.leader(), list(self.cluster.nodes.values())
        followers = [node for node in nodes if node is not leader]
        producer = Producer(self.cluster.settings(enable_idempotence=True, linger_ms=0))

        def are_write_only() -> bool:
            self.produce(producer, 0.05)
            return all(node.metric("proglog_log_write_only", default=0) for node in followers)

        eventually("both followers are write-only", are_write_only)
        self.produce(producer, self.random.uniform(0.1, 0.5))
        for disk in self.random.sample(self.disks, len(self.disks)):
            disk.cut_power()
        for node in nodes:
            node.kill()
        producer.purge()
        producer.flush(TIMEOUT)
        for disk in self.disks:
            disk.remount()
        for node in followers:
            node.start()
        self.verify()
        leader.start()

    def verify(self) -> None:
        end, missing = self.cluster.ends([(TOPIC, 0)])[TOPIC, 0], dict(self.acknowledged)
        consumer = Consumer(self.cluster.settings(group_id="check", enable_auto_commit=False, check_crcs=True))
        consumer.assign([TopicPartition(TOPIC, 0, 0)])
        for offset in range(end):
            message: Any = consumer.poll(TIMEOUT)
            assert message and not message.error() and message.offset() == offset, f"offset {offset} cannot be read"
            if missing.get(offset) == zlib.crc32(message.value()):
                del missing[offset]
        consumer.close()
        if missing:
            raise RecordsLost(f"{len(missing):,} of {len(self.acknowledged):,} acknowledged records are lost or changed")


def run_setup(kind: str, sector_bytes: int, syncs: bool = True) -> None:
    with tempfile.TemporaryDirectory() as folder, Site(folder) as site:
        trial = Trial(site, kind, sector_bytes, syncs)
        for _ in range(ROUNDS):
            trial.cut()
        print(f"{kind}, sectors of {sector_bytes} bytes: {len(trial.acknowledged):,} records intact after {ROUNDS} cuts", flush=True)


def main() -> None:
    for kind in "ext4", "xfs":
        for sector_bytes in 512, 4096:
            run_setup(kind, sector_bytes)
    try:
        run_setup("ext4", 512, syncs=False)
    except RecordsLost as loss:
        print(f"without syncs, as expected: {loss}")
    else:
        raise AssertionError("no record was lost without syncs, so the cuts prove nothing")


if __name__ == "__main__":
    main()
