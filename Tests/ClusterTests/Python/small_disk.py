"""A file system that a test may fill."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from collections.abc import Iterator

# A little more than the least that mkfs.btrfs accepts.
BTRFS_BYTES = 160 << 20


@contextlib.contextmanager
def small_disk(size_bytes: int) -> Iterator[pathlib.Path]:
    """Mounts a tmpfs and yields its folder. Without root, it skips the test."""
    if os.geteuid() != 0 or not shutil.which("mount"):
        raise unittest.SkipTest("needs root, to mount a small file system")
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size_bytes}", "proglog-test", folder], check=True)
        # The shell unmounts when its input closes, which also happens when this process is killed.
        with subprocess.Popen(
            ["sh", "-c", 'read -r _; umount --lazy "$0"', folder], stdin=subprocess.PIPE, start_new_session=True
        ):
            yield pathlib.Path(folder)


@contextlib.contextmanager
def small_btrfs() -> Iterator[pathlib.Path]:
    """Yields the folder of a file system that copies on write, and so needs space even to overwrite."""
    if "btrfs" not in pathlib.Path("/proc/filesystems").read_text():
        raise unittest.SkipTest("needs a kernel with btrfs")
    # The outer file system takes this one along when it is unmounted.
    with small_disk(BTRFS_BYTES) as outer:
        with (outer / "image").open("wb") as image:
            image.truncate(BTRFS_BYTES)
        subprocess.run(["mkfs.btrfs", "--quiet", outer / "image"], check=True)
        subprocess.run(["mount", "--mkdir", "-o", "loop", outer / "image", outer / "btrfs"], check=True)
        yield outer / "btrfs"


def fill_nearly(disk: pathlib.Path) -> None:
    """Writes in small steps, because a server may take or release space meanwhile."""
    with (disk / "filler").open("wb", buffering=0) as filler:
        while shutil.disk_usage(disk).free > 64 << 10:
            filler.write(bytes(16 << 10))
