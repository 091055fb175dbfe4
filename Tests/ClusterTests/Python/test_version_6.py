"""The data directory and the archive in Golden/6 have the records of Golden/0.5.0, without the finished jobs.

`test_version_6.py FOLDER` writes such files, with the programs that LOGD and LOGCTL name.
"""

import pathlib
import sys
import tempfile

import pytest

import test_release_0_5 as earlier
from mirror_clusters import Site
from stored_queues import SCRIPTS
from test_release_0_5 import DEAD, DUE_AGAIN, PERIODS, SKIPPED, UNTOUCHED

GOLDEN = SCRIPTS.parent / "Golden/6"
# The time of the last entry, in seconds since 1970.
WRITTEN_AT = 1_799_175_787


def write_period(server, step):
    earlier.write_period(server, step)
    server.logctl("log merge")


def expect_finished_jobs_gone(server):
    earlier.expect_kept(server)
    for period in PERIODS:
        assert server.offsets(f"{period}-mail") == {DUE_AGAIN, *DEAD, UNTOUCHED}
        assert server.offsets(f"{period}-alerts") == {*DEAD, UNTOUCHED}
        assert server.offsets(f"{period}-skipped") == set(range(SKIPPED))
        assert server.offsets(f"{period}-forever") == set()


@pytest.mark.parametrize("is_restored", [False, True])
def test_a_log_of_version_6_and_its_archive_keep_their_records(tmp_path, is_restored):
    earlier.check(GOLDEN, WRITTEN_AT, tmp_path, is_restored, expect_finished_jobs_gone)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary, Site(temporary) as own:
        earlier.write(own, pathlib.Path(sys.argv[1]), write_period)
