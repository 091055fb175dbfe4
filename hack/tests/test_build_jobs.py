"""A build runs no more compilers than its memory can hold."""

import pathlib
import subprocess

import pytest

TOOLCHAIN = pathlib.Path(__file__).parents[1] / "toolchain.sh"
GIB = 1 << 20


def run(command):
    script = f'set -euo pipefail; . "$0"; {command}'
    return subprocess.run(["bash", "-c", script, TOOLCHAIN], check=True, capture_output=True, text=True).stdout.strip()


@pytest.mark.parametrize(
    ("processors", "kibibytes", "option"),
    [(12, 8 * GIB, "--jobs=5"), (2, 8 * GIB, ""), (4, GIB, "--jobs=1"), (12, "", "")],
)
def test_the_memory_limits_the_jobs(processors, kibibytes, option):
    assert run(f"build_jobs {processors} '{kibibytes}'") == option


def test_the_memory_is_at_most_the_machines():
    total = int(pathlib.Path("/proc/meminfo").read_text().split()[1])
    assert 0 < int(run("memory_kibibytes")) <= total
