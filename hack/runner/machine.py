"""Describes what a stage of hack/release-check may need, and hack/deps cannot install."""

import os
import shutil
import subprocess
from collections.abc import Callable
from dataclasses import dataclass


@dataclass(frozen=True)
class Requirement:
    description: str
    is_met: Callable[[], bool]


def succeeds(*command: str) -> bool:
    return shutil.which(command[0]) is not None and subprocess.run(command, capture_output=True).returncode == 0


def can_get_seaweedfs() -> bool:
    named = os.environ.get("WEED")
    return any(shutil.which(program) for program in ([named] if named else ["weed", "micromamba"]))


def commit(name: str) -> Requirement:
    return Requirement(
        f"the released commit {name}: run 'git fetch --unshallow'",
        lambda: succeeds("git", "cat-file", "-e", f"{name}^{{commit}}"),
    )


ROOT = Requirement(
    "root, with the permission to make network namespaces and to mount: in a container, --privileged",
    lambda: succeeds("unshare", "--net", "--mount", "true"),
)
KAFKA = Requirement(
    "Apache Kafka 4.3 (kafka.apache.org/downloads): name its folder in KAFKA_HOME",
    lambda: os.access(f"{os.environ.get('KAFKA_HOME', '')}/bin/kafka-server-start.sh", os.X_OK),
)
SEAWEEDFS = Requirement(
    "SeaweedFS: name its program 'weed' in WEED, or install micromamba, with which hack/deps gets it", can_get_seaweedfs
)
