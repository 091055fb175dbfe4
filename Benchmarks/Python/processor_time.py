"""The processor time of other processes, to the nanosecond. The ticks of /proc/PID/stat are too coarse for seconds of light load."""

import collections
import ctypes
import os
import pathlib
import time

LIBC = ctypes.CDLL(None)


def process_seconds(pid: int) -> float:
    clock = ctypes.c_int()
    if error := LIBC.clock_getcpuclockid(pid, ctypes.byref(clock)):
        raise OSError(error, os.strerror(error))
    return time.clock_gettime(clock.value)


def seconds_by_thread(pid: int) -> dict[str, float]:
    """By the names of the threads that still run."""
    seconds: dict[str, float] = collections.defaultdict(float)
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        try:
            seconds[thread_name(task)] += task_seconds(task)
        except OSError:
            continue  # It has ended.
    return seconds


def threads_named(pid: int, prefixes: tuple[str, ...]) -> list[pathlib.Path]:
    found = []
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        try:
            if thread_name(task).startswith(prefixes):
                found.append(task)
        except OSError:
            continue  # It has ended.
    return found


def thread_name(task: pathlib.Path) -> str:
    return (task / "comm").read_text().strip()


def task_seconds(task: pathlib.Path) -> float:
    return int((task / "schedstat").read_text().split()[0]) / 1e9
