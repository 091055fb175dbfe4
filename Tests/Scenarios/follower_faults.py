"""Fills the leader's link until it moves consumers with default settings, and then breaks a follower.

It prints how far each consumer fell behind, and fails if that is too far, or if a record is skipped or repeated.
The argument is a folder for the nodes' data. FAULT is a regular expression that chooses faults by name.
"""

import contextlib
import functools
import os
import pathlib
import re
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator

from confluent_kafka import Consumer, Producer

from cluster import eventually
from network_rig import CLIENTS, PORTS, Host, ProgLogRig, create, isolate, run, settings, shape

TOPIC = "orders"
PARTITIONS = 4
RECORD_BYTES = 50_000
# Two followers and three consumers want 3 MB/s from the leader.
RECORDS_A_SECOND = 12
LEADER_LINK = "tbf rate 2200000bps burst 32kb latency 50ms"
SLOW_LINK = "tbf rate 50000bps burst 32kb latency 50ms"
KAFKA_CONSUMERS = 3
FAULT_SECONDS = 20
LONGEST_DELAY_SECONDS = 12
TAIL = pathlib.Path(__file__).with_name("Tail.java")


class Reader:
    """Follows the numbers of the records that a consumer gets. Record n is in partition n % PARTITIONS."""

    def __init__(self) -> None:
        self.expected: dict[int, int] = {}
        self.surprises: list[int] = []

    def read(self, values: Iterator[bytes]) -> None:
        for value in values:
            number = int(value.split()[0])
            if self.expected.get(number % PARTITIONS, number) != number:
                self.surprises.append(number)
            self.expected[number % PARTITIONS] = number + PARTITIONS


class Trial(ProgLogRig):
    def begin(self) -> None:
        self.start(os.environ["LOGD"], sys.argv[1])
        create({TOPIC: PARTITIONS})
        self.leader = next(host for host in self.hosts if self.nodes[host.number].metric("proglog_raft_is_leader"))
        self.followers = [host for host in self.hosts if host != self.leader]
        self.record_bytes = RECORD_BYTES
        self.acknowledged: dict[int, float] = {}
        self.is_over = threading.Event()
        self.spawn(self.produce)
        java = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{sys.prefix}/java/*", str(TAIL)]
        logctl = [os.environ["LOGCTL"], "consume", f"--addr={self.leader.address}:{PORTS['rpc']}"]
        sources = {
            "librdkafka in a group": self.librdkafka("one"),
            "in another": self.librdkafka("another"),
            "Java": self.lines(*java, settings()["bootstrap.servers"], TOPIC),
            "logctl": self.lines(*logctl, "--topic", TOPIC, "--follow"),
        }
        self.readers = {name: Reader() for name in sources}
        for name, values in sources.items():
            self.spawn(functools.partial(self.readers[name].read, values))
        self.callback(self.is_over.set)
        eventually("all read", lambda: all(len(reader.expected) == PARTITIONS for reader in self.readers.values()))

    def spawn(self, work: Callable[[], None]) -> None:
        thread = threading.Thread(target=work, daemon=True)
        thread.start()
        self.callback(thread.join, 1)

    def produce(self) -> None:
        producer = Producer(settings(enable_idempotence=True))
        start = time.monotonic()
        number = 0
        while not self.is_over.wait(start + number / RECORDS_A_SECOND - time.monotonic()):
            value = f"{number} ".ljust(self.record_bytes, "x")
            producer.produce(
                TOPIC, value, partition=number % PARTITIONS, on_delivery=functools.partial(self.note, number)
            )
            producer.poll(0)
            number += 1

    def note(self, number: int, *_: object) -> None:
        self.acknowledged[number] = time.monotonic()

    def librdkafka(self, group: str) -> Iterator[bytes]:
        with contextlib.closing(Consumer(settings(group_id=group))) as consumer:
            consumer.subscribe([TOPIC])
            while not self.is_over.is_set():
                if (record := consumer.poll(0.1)) and not record.error():
                    yield record.value() or b""

    def lines(self, *command: str) -> Iterator[bytes]:
        process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.callback(process.kill)
        return iter(process.stdout or [])

    def delay(self, reader: Reader) -> float:
        """Returns the age of the oldest acknowledged record that the consumer lacks."""
        now = time.monotonic()
        return now - min(self.acknowledged.get(number, now) for number in reader.expected.values())

    def fetches(self, host: Host) -> float:
        return self.nodes[host.number].metric('proglog_kafka_requests_total{api="Fetch"}', 0)

    def moves(self) -> int:
        """Asks on the leader's own host. Through its full link, an answer can take ten seconds."""
        page = run(f"{self.leader.enter} curl -fsS --noproxy * http://{self.leader.address}:{PORTS['ops']}/metrics")
        found = re.search(r"^proglog_kafka_moved_consumers_total (\d+)", page, re.MULTILINE)
        return int(found[1]) if found else 0

    def move(self) -> None:
        """Leaves the leader's link fast again, so that a consumer there has no delay."""

        def are_moved() -> bool:
            # Both of librdkafka's consumers are one client, so a move that fails for one keeps the other back.
            return self.moves() >= KAFKA_CONSUMERS or bool(self.recalls())

        with shape(self.leader.enter, "eth0", LEADER_LINK):
            eventually("the consumers are moved", are_moved, every=0.5)

    def recalls(self) -> list[str]:
        return [line["cause"] for line in self.nodes[self.leader.number].log_lines("recalled Kafka consumers")]

    def settle(self) -> Host:
        """Moves the consumers, and returns the follower that has most of them."""
        self.move()
        eventually("followers serve", lambda: sum(map(self.fetches, self.followers)) > 100, every=0.5)
        return max(self.followers, key=self.fetches)

    def watch(self) -> dict[str, float]:
        delays = dict.fromkeys(self.readers, 0.0)
        end = time.monotonic() + FAULT_SECONDS
        while time.monotonic() < end:
            delays = {name: max(delays[name], self.delay(reader)) for name, reader in self.readers.items()}
            time.sleep(0.1)
        assert max(self.acknowledged.values()) > end - LONGEST_DELAY_SECONDS, "the producer is stuck"
        assert not any(reader.surprises for reader in self.readers.values()), "records were skipped or repeated"
        return delays


def drop_clients(host: Host, *ports: str) -> None:
    for port in ports:
        run(f"{host.enter} iptables -A INPUT -s {CLIENTS} -p tcp --dport {PORTS[port]} -j DROP")


def lag(trial: Trial) -> None:
    trial.enter_context(shape("", trial.settle().name, SLOW_LINK))


def slow_answers(trial: Trial) -> None:
    trial.enter_context(shape(trial.settle().enter, "eth0", SLOW_LINK))


def power_loss(trial: Trial) -> None:
    follower = trial.settle()
    run(f"ip link set {follower.name} nomaster")
    trial.nodes[follower.number].kill()


def unreachable(trial: Trial) -> None:
    drop_clients(trial.settle(), "kafka", "rpc")


def never_reachable(trial: Trial) -> None:
    for follower in trial.followers:
        drop_clients(follower, "kafka")
    trial.move()


def room(trial: Trial) -> None:
    trial.settle()
    trial.record_bytes = 100
    start = time.monotonic()
    counts = [0.0]

    def are_idle() -> bool:
        counts.append(sum(map(trial.fetches, trial.followers)))
        return counts[-1] == counts[-2]

    eventually("the consumers are back", are_idle, seconds=FAULT_SECONDS, every=1)
    print(f"room: all were back after {time.monotonic() - start:.0f} s")


def main() -> None:
    isolate()
    longest = 0.0
    for fault in (lag, slow_answers, power_loss, unreachable, never_reachable, room):
        if not re.search(os.environ.get("FAULT", ""), fault.__name__):
            continue
        with Trial() as trial:
            trial.begin()
            fault(trial)
            delays = trial.watch()
            causes = trial.recalls()
        print(
            f"{fault.__name__}:",
            *(f"{name} {delay:.1f} s," for name, delay in delays.items()),
            "recalls:",
            causes,
            flush=True,
        )
        longest = max(longest, *delays.values())
    if longest > LONGEST_DELAY_SECONDS:
        sys.exit(f"a consumer fell more than {LONGEST_DELAY_SECONDS} s behind")


if __name__ == "__main__":
    main()
