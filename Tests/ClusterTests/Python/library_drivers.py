"""Runs a short program, a driver, for each of Kafka's client libraries.

A driver gets the brokers as its last argument. It reads one command a line from standard input, and ends with it.

    read TOPIC GROUP     starts a consumer in that group, which begins with the oldest record
    write TOPIC VALUE    produces a record, and waits for its acknowledgement. The producer stays for the next command
    groups               lists the groups, with a new client

It answers each command with "done", followed by the groups' names if any, or with "failed" and a reason. For each
record that a consumer delivers, it prints "record TOPIC PARTITION OFFSET VALUE", with the value in hexadecimal. After
an error a consumer tries again. Libraries keep their defaults.

KAFKA_DRIVERS names a folder with further drivers, each an executable file.
"""

import collections
import os
import pathlib
import queue
import subprocess
import sys
import threading
import time
from typing import NamedTuple

from cluster import TIMEOUT

SOURCES = pathlib.Path(__file__).resolve().parent.parent / "KafkaPrograms" / "Drivers"
JARS = pathlib.Path(sys.prefix, "java")
DEBIANS_GO = {"GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "GOFLAGS": "", "CGO_ENABLED": "0"}


def build_drivers(folder: pathlib.Path) -> dict[str, list[object]]:
    """Returns each library's command."""

    def build(*command: object) -> None:
        result = subprocess.run(command, cwd=SOURCES, env=os.environ | DEBIANS_GO, capture_output=True, text=True)
        assert result.returncode == 0, f"a driver does not build; run 'make deps' first: {result.stderr}"

    build("javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", f"{JARS}/*", "-d", folder, "Driver.java")
    commands = {"java": ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{JARS}/*:{folder}", "Driver"]}
    for name in "librdkafka", "kafka-python", "aiokafka":
        commands[name] = [sys.executable, "-B", SOURCES / "driver.py", name]
    for name, source in ("sarama-1.22", "sarama.go"), ("kafka-go-0.2.1", "kafka_go.go"):
        build("go", "build", "-o", folder / name, "commands.go", source)
        commands[name] = [folder / name]
    if further := os.environ.get("KAFKA_DRIVERS"):
        commands |= {path.name: [path] for path in sorted(pathlib.Path(further).resolve().iterdir())}
    return commands


class Delivery(NamedTuple):
    offset: int
    value: bytes
    # By `time.monotonic`.
    time: float


class Driver:
    def __init__(self, name: str, command: list[object], brokers: str, log: pathlib.Path) -> None:
        self.name = name
        self.log = log
        # The key is a topic and a partition.
        self.deliveries: dict[tuple[str, int], list[Delivery]] = collections.defaultdict(list)
        self._answers: queue.Queue[str] = queue.Queue()
        with log.open("w") as errors:
            self._process = subprocess.Popen(
                [*command, brokers], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True, bufsize=1
            )
        self._listener = threading.Thread(target=self._listen)
        self._listener.start()

    def _listen(self) -> None:
        for line in self._process.stdout:
            if line.startswith("record "):
                _, topic, partition, offset, value = line.rstrip("\n").split(" ")
                delivery = Delivery(int(offset), bytes.fromhex(value), time.monotonic())
                self.deliveries[topic, int(partition)].append(delivery)
            elif line.startswith(("done", "failed")):
                self._answers.put(line.strip())

    def ask(self, command: str) -> str:
        assert self._process.poll() is None, f"{self.name} has ended: {self.errors()}"
        print(command, file=self._process.stdin)
        try:
            return self._answers.get(timeout=TIMEOUT)
        except queue.Empty:
            raise AssertionError(f"{self.name} does not answer '{command}': {self.errors()}") from None

    def group(self, topic: str) -> str:
        return f"{self.name}-{topic}"

    def errors(self) -> str:
        return self.log.read_text(errors="replace")[-600:]

    def kill(self) -> None:
        self._process.kill()
        self._process.wait()
        self._listener.join()
        self._process.stdin.close()
        self._process.stdout.close()
