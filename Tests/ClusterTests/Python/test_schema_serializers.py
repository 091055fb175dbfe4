"""Runs one round of `make release-check STAGES=schemas`."""

import os
import pathlib
import subprocess
import sys

from programs import PROGRAMS


def test_checking_topics_accept_what_confluents_serializers_write():
    # The script has a process of its own, because it changes the environment and Protobuf's pool of descriptors.
    script = pathlib.Path(__file__).with_name("schema_comparison.py")
    seed, rounds = "1", "1"
    environment = os.environ | {"KARAPACE": "", "CONFLUENT_JARS": ""}
    subprocess.run([sys.executable, "-B", script, *PROGRAMS, seed, rounds], env=environment, check=True)
