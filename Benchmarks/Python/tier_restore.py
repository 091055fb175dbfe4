"""How long a restore takes until it serves, with a tenth and with all of the gigabytes in object storage.

It needs what tier_load.py needs, and takes the same argument. One node writes the archive, and the store is slow only for the restores.
"""

import json
import os
import statistics
import time

from tier_load import DISK_BYTES, FLAGS, GB, PARTITIONS, STORE_DELAY, Topic, main, restored, say, settle
from tier_rig import ARCHIVE, Store, cluster, eventually

ROUNDS = 9
# A quarter of the archive's retention, and an interval. A base then follows the last merge, so each restore replays equally little.
BASE_SECONDS = 17


def is_idle(store: Store) -> bool:
    """Whether it takes less than a tenth of a processor. It goes on with the copies that a killed node has asked for."""
    def ticks() -> int:
        with open(f"/proc/{store.process.pid}/stat") as stat:
            return sum(int(field) for field in stat.read().split()[13:15])

    before = ticks()
    time.sleep(1)
    return ticks() - before < os.sysconf("SC_CLK_TCK") / 10


def measure(store: Store, folder: str, what: str) -> None:
    times = []
    store.delay = STORE_DELAY
    for _ in range(ROUNDS):
        eventually("the store is idle", lambda: is_idle(store))
        os.sync()
        with restored(store, folder) as (_node, seconds):
            times.append(seconds)
    store.delay = 0
    say(f"  {what}: {statistics.median(times):.2f} s ({min(times):.2f} to {max(times):.2f})")


def run(folder: str, store: Store, size: int) -> None:
    store.create_bucket()
    with cluster(f"{folder}/tiered", store, DISK_BYTES, FLAGS + [f"--archive-url={ARCHIVE}", "--local-bytes=250MB"], size=1) as nodes:
        topic = Topic(nodes, "many", PARTITIONS)
        runs = "tiers/log/" + json.loads(nodes.logctl("cluster", "status", "--format", "json"))["cluster_id"] + "/runs/"
        for part in size // 10, size - size // 10:
            topic.write(part)
            settle(nodes)
            time.sleep(BASE_SECONDS)
            node = nodes.leader()
            say(f"with {node.metric('proglog_remote_bytes') / GB:.1f} GB remote in {node.metric('proglog_merged_files'):.0f} files")
            measure(store, folder, "a restore serves its oldest record")
            store.ask_filer("DELETE", runs + "?recursive=true")
            measure(store, folder, "without the archive's run indexes")


if __name__ == "__main__":
    main(run)
