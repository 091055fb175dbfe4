"""The sizes and the sources that the benchmarks' Kafka clients share."""

import pathlib
import subprocess
import sys

from mirror_clusters import Site

SOURCES = pathlib.Path(__file__).parent.parent / "KafkaLoad"
RECORD_BYTES = 1024
LARGE = {"batch.size": "262144", "linger.ms": "10"}


def megabytes(records: float) -> float:
    return records * RECORD_BYTES / 1e6


def compile_with_librdkafka(site: Site, name: str) -> pathlib.Path:
    # The one of Python's package, which is newer than Debian's.
    library = next(pathlib.Path(sys.prefix).glob("lib/python3*/site-packages/confluent_kafka.libs/librdkafka*"))
    program = site.folder / name
    subprocess.run(
        ["cc", "-O2", "-pthread", "-o", program, SOURCES / f"{name}.c", library, f"-Wl,-rpath,{library.parent}"],
        check=True,
    )
    return program
