"""Old data is raised to cluster version 6 even on a disk that is nearly full, and after a restore."""

import shutil

import pytest

from cluster import Logd
from mirror_clusters import Site
from programs import LOGD
from small_disk import fill_nearly, small_disk
from stored_queues import JOBS, SCRIPTS, TIERED, Server, logctl, start_s3

GOLDEN = SCRIPTS.parent / "Golden"
ARCHIVES = SCRIPTS.parents[1] / "ArchiveTests/Golden"
DISK_BYTES = 24 << 20
# Retention has removed the earlier records of Golden/1.
FIRST_KEPT = 64


class UnarchivedServer(Server):
    def __init__(self, site, data):
        sizes = [flag for flag in TIERED if flag.startswith(("--max-", "--preallocation-"))]
        Logd.__init__(self, LOGD, site.folder, "golden", "--bootstrap", *sizes, data=data)
        site.callback(self.kill)
        self.start()
        self.addresses = self.await_serving()


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as site:
        yield site


def copy_to_full_disk(site, name):
    disk = site.enter_context(small_disk(DISK_BYTES))
    shutil.copytree(GOLDEN / name, disk / "data")
    fill_nearly(disk)
    return disk / "data"


def test_a_log_of_version_1_is_raised_on_a_nearly_full_disk(site):
    server = UnarchivedServer(site, copy_to_full_disk(site, "1/killed"))
    server.await_raise()
    records = [
        f"record {group}-{at}, of the first version of the format" for group in range(1, 61) for at in range(1, 7)
    ]
    assert server.logctl(f"consume --from {FIRST_KEPT}").splitlines() == [*records[FIRST_KEPT:], "last"]


def test_a_log_of_version_5_is_raised_on_a_nearly_full_disk(site):
    server = Server(site, copy_to_full_disk(site, "5/killed"), "logs", start_s3(site, GOLDEN / "5/bucket"))
    server.await_raise()
    assert server.logctl("consume --topic jobs").splitlines() == JOBS


def test_an_archive_of_version_2_is_raised_after_its_restore(site):
    logctl(f"restore s3://backups --data-dir {site.folder / 'data'}", start_s3(site, ARCHIVES / "2"))
    server = UnarchivedServer(site, site.folder / "data")
    server.await_raise()
    assert server.logctl("consume").splitlines() == [f"value {number}" for number in range(1, 15)]
    assert server.logctl("consume --topic orders").splitlines() == [f"order {number}" for number in range(1, 15)]
