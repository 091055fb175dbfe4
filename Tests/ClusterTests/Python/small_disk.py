"""A file system that a test may fill."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from collections.abc import Iterator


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
