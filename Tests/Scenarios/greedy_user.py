"""One user pushes every limit of docs/reference/limits.md at once, and another team has to go on.

usage: LOGD=PATH LOGCTL=PATH greedy_user.py [SECONDS]

It starts three nodes on loopback, each with MEBIBYTES of memory (1,024) and 1,024 descriptors, and talks to nothing else. It fails if the other team's producer
or consumer pauses for more than 5 s, a new connection of that team fails, a node ends or outgrows its memory, or there is an election.

ONLY=REGEX chooses pushes by their names. CGROUP=0 makes no cgroups; resident memory is then watched instead. LOGS=FOLDER keeps the nodes' logs.
The greedy user has a niceness of 10, so that it does not take the processors from the nodes; NICE=0 lets it compete with them.
"""

import collections
import contextlib
import dataclasses
import gzip
import multiprocessing
import multiprocessing.connection
import os
import pathlib
import re
import resource
import select
import shlex
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import threading
import time
import urllib.request
from collections.abc import Callable, Iterable
from typing import Any

SECONDS = float(sys.argv[1]) if len(sys.argv) > 1 else 60
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "Tests/ClusterTests/Python"))
import confluent_kafka  # noqa: E402
import kafka.errors  # noqa: E402

import logins  # noqa: E402
import greedy_clients as clients  # noqa: E402
from greedy_clients import field, string  # noqa: E402
from logins import FOLDER, Node, eventually, kafka_wire  # noqa: E402

MEMORY_BYTES = int(os.environ.get("MEBIBYTES", "1024")) << 20
DESCRIPTORS = 1024
# Seconds.
LONGEST_PAUSE = 5
# The timeout for one attempt of the greedy user, in seconds.
TIMEOUT = 5
# Floods of connections begin after this part of the time, or they would leave their own user none for the other pushes.
FLOOD_START = 0.25
# The longest time for filling one table.
FILL_SECONDS = 60
GREEDY, POLITE = "greedy", "polite"
# Before a login, a node can tell clients apart only by their addresses.
GREEDY_HOST = "127.0.0.2"
# It has a batch of a few kilobytes that expands to 55 MB.
DENSE = "greedy.dense"
# Each of its partitions has a megabyte that is not compressed.
BULKY, BULKY_PARTITIONS = "greedy.bulky", 15
WIDE, WIDE_PARTITIONS = "greedy.wide", 1000
STEADY = "polite.steady"
ACCEPTED = "accepted"
# The nodes whose limit the kernel does not enforce.
UNCONFINED: list[Node] = []


# The nodes.

def make_cgroup(name: str, stack: contextlib.ExitStack) -> pathlib.Path | None:
    """Below this process's own, so that all limits on that still hold. None: it cannot be made."""
    if os.environ.get("CGROUP") == "0":
        return None
    own = {kinds: path for _, kinds, path in (line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())}
    parent, limit = (f"memory{own['memory']}", "memory.limit_in_bytes") if "memory" in own else (own.get("", ""), "memory.max")
    group = pathlib.Path(f"/sys/fs/cgroup/{parent}/proglog-{os.getpid()}-{name}")
    try:
        group.mkdir()
        stack.callback(group.rmdir)
        (group / limit).write_text(str(MEMORY_BYTES))
    except OSError:
        return None
    return group


def start_node(name: str, stack: contextlib.ExitStack, *flags: str) -> Node:
    group = make_cgroup(name, stack)
    print(f"{name}: {DESCRIPTORS} descriptors, and {MEMORY_BYTES >> 20} MiB by {'a cgroup' if group else 'sampling'}", flush=True)
    # The limits have to be there before logd reads them.
    join = f"echo $$ > {shlex.quote(str(group / 'cgroup.procs'))}\n" if group else ""
    if group:
        # The pages of a shared program would count for another cgroup.
        own = shlex.quote(str(FOLDER / f"{name}-program"))
        join += f'install -D "$1" {own}/logd; sync {own}/logd; shift; set -- {own}/logd "$@"\n'
    # Linux shares the processors between sessions. In this one, a node would compete with each of the greedy user's forty threads.
    node = Node(name, *flags, wrapper=["sh", "-ec", f'ulimit -n {DESCRIPTORS}\n{join}exec setsid "$@"', "sh"])
    stack.callback(node.kill)
    if folder := os.environ.get("LOGS"):
        os.makedirs(folder, exist_ok=True)
        stack.callback(shutil.copy, node.log, folder)
    logins.NODES.append(node)
    if not group:
        UNCONFINED.append(node)
    return node


def ask(connection: socket.socket, api: str, version: int, **given: Any) -> Any:
    kind: Any = kafka_wire.MESSAGES[api + "Request"]
    request = kafka_wire.fill(kind, kind._struct.fields, given)
    request.API_VERSION = version
    request.with_header()
    connection.sendall(request.encode(header=True, framed=True))
    answer: Any = kafka_wire.MESSAGES[api + "Response"]
    return answer.decode(clients.kafka_answer(connection)[int(answer.flexible_version_q(version)):], version=version)


def start_cluster(stack: contextlib.ExitStack) -> Node:
    """Each team has all rights to the names that begin with its own. Returns the leader."""
    logins.run(logins.LOGCTL, "certs", "init", "--dir", FOLDER)
    clients.issue("admin", profile="admin")
    clients.issue(GREEDY, POLITE)
    (FOLDER / "model").write_text(logins.MODEL)
    (FOLDER / "policy").write_text(f"p, {GREEDY}, *, produce\np, {GREEDY}, *, consume\n")
    first = start_node("n1", stack, "--bootstrap")
    # Nodes learn each other's Kafka addresses by gossip.
    gossip = first.addresses["gossip"]
    for name in "n2", "n3":
        start_node(name, stack, "--start-join-addrs", gossip)
    # It exits with an error while a member is still joining.
    status = logins.logctl_command("cluster", "status", "--format=json", *logins.ADMIN)
    eventually("all nodes vote", lambda: subprocess.run(status, capture_output=True).stdout.count(b'"voter"') == len(logins.NODES))
    eventually("each node lists all brokers", lambda: all(count_brokers(node) == len(logins.NODES) for node in logins.NODES))
    leader: Node = eventually("a node leads", lambda: next((node for node in logins.NODES if node.metric("proglog_raft_is_leader")), None))
    with clients.connect(leader, "kafka", "admin") as admin:
        for user in GREEDY, POLITE:
            # Kafka's numbers for topics, groups and transactional IDs, and for a prefix, all operations and allowing.
            for kind in 2, 3, 5:
                answer = ask(admin, "CreateAcls", 1, resource_type=kind, resource_name=f"{user}.", resource_pattern_type=4,
                             principal=f"User:{user}", host="*", operation=2, permission_type=3)
                assert answer.results[0].error_code == 0, answer
        for topic, partitions in (DENSE, 1), (BULKY, BULKY_PARTITIONS), (WIDE, WIDE_PARTITIONS), (STEADY, 1):
            assert create_topic(admin, topic, partitions) == 0
    with clients.connect(leader, "kafka", GREEDY) as connection:
        assert clients.produce(connection, DENSE, clients.topic_batch([b"x" * 1_000_000] * 55)) == [0]
        assert not any(clients.produce(connection, BULKY, clients.topic_batch([bytes(1_000_000)], codec=0), BULKY_PARTITIONS))
    with clients.connect(leader, "rpc", GREEDY) as connection:
        clients.open_calls(connection, "/log.v1.Log/Produce", field(3, clients.log_batch([b"x" * 1_000_000] * 16)), count=1)
        eventually("topic log has its batch", lambda: clients.web(leader, GREEDY, "/?offset=0")[0] == 200)
    return leader


def count_brokers(node: Node) -> int:
    with clients.connect(node, "kafka", "admin") as admin:
        return len(ask(admin, "Metadata", 1, topics=[]).brokers)


def create_topic(connection: socket.socket, name: str, partitions: int) -> int:
    answer = ask(connection, "CreateTopics", 4, name=name, num_partitions=partitions, replication_factor=-1, assignments=[], configs=[],
                 timeout_ms=30_000)
    return int(answer.topics[0].error_code)


# The greedy user.

@dataclasses.dataclass
class Push:
    """Repeats one step until the time is over or it was taken `times` times.

    A push that `holds` takes each step on a new connection, which it keeps and never reads. It replaces those that the node closes.
    """

    name: str
    port: str
    times: int
    # It is given a connection and the number of the step, and returns Kafka's error codes, if any.
    step: Callable[[socket.socket, int], Iterable[int] | None]
    holds: bool = True
    user: str | None = GREEDY
    is_flood: bool = False
    node: Node | None = None
    outcomes: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)
    most_open: int = 0

    def run(self, leader: Node, end: float) -> None:
        time.sleep(SECONDS * FLOOD_START * self.is_flood)
        held: dict[int, socket.socket] = {}
        closings = select.poll()
        connection = None
        number = 0
        while time.monotonic() < end and (self.holds or number < self.times):
            for descriptor, _ in closings.poll(100 if len(held) >= self.times else 0):
                closings.unregister(descriptor)
                with held.pop(descriptor) as closed:
                    self.outcomes[self.last_word(closed) or "closed by the node"] += 1
            if len(held) >= self.times:
                continue
            number += 1
            try:
                connection = connection or clients.connect(self.node or leader, self.port, self.user, TIMEOUT, GREEDY_HOST)
                codes = self.step(connection, number)
                self.outcomes.update(kafka.errors.for_code(code).__name__ if code else ACCEPTED for code in codes or [0])
                if self.holds:
                    held[connection.fileno()] = connection
                    closings.register(connection, select.POLLRDHUP)
                    connection = None
                self.most_open = max(self.most_open, len(held), 1)
            except OSError as error:
                self.outcomes["no answer in time" if isinstance(error, TimeoutError) else "closed by the node"] += 1
                if connection:
                    connection.close()
                connection = None
                # As clients back off.
                time.sleep(0.05)
        self.outcomes.update(filter(None, map(self.last_word, held.values())))

    def last_word(self, connection: socket.socket) -> str | None:
        """The status with which HTTP has refused a request, if it has."""
        if self.port not in ("http", "ops"):
            return None
        connection.setblocking(False)
        with contextlib.suppress(OSError):
            if found := re.match(rb"HTTP/1.1 ([45]\d\d)", connection.recv(12)):
                return f"HTTP {found[1].decode()}"
        return None


def sending(request: bytes) -> Callable[[socket.socket, int], None]:
    return lambda connection, _: connection.sendall(request)


def calling(path: str, message: bytes, count: int = 256, ends: bool = True, window: int = 0) -> Callable[[socket.socket, int], None]:
    return lambda connection, _: clients.open_calls(connection, path, message, count, ends, window)


def commit_offsets(connection: socket.socket, number: int) -> list[int]:
    """For a new group: 100 offsets with the most metadata."""
    offsets = b"".join(struct.pack(">iq", index, 0) + string("m" * 4096) for index in range(100))
    group = string(f"greedy.{number}") + struct.pack(">i", -1) + string("") + struct.pack(">qi", -1, 1)
    connection.sendall(clients.kafka_request(8, 2, group + string(WIDE) + struct.pack(">i", 100) + offsets))
    return [code for _, code in struct.iter_unpack(">ih", clients.kafka_answer(connection)[8 + len(string(WIDE)):])]


def join_by_pattern(connection: socket.socket, number: int) -> list[int]:
    return [ask(connection, "ConsumerGroupHeartbeat", 1, group_id=f"greedy.members{number % 50}", member_id=f"member{number}",
                rebalance_timeout_ms=60_000, subscribed_topic_regex=f"greedy\\..*|(a?){{200}}{number}", topic_partitions=[]).error_code]


def join_with_large_offer(connection: socket.socket, number: int) -> list[int]:
    """Only the first protocol is stored, so the second counts against the leader's memory alone."""
    offers = b"".join(string(f"{length}") + struct.pack(">i", length) + bytes(length) for length in (0, 8_000_000))
    member = string(f"greedy.classic{number}") + struct.pack(">ii", 1_800_000, 1_800_000) + string("") + string("other")
    connection.sendall(clients.kafka_request(11, 1, member + struct.pack(">i", 2) + offers))
    return list(struct.unpack_from(">h", clients.kafka_answer(connection)))


def open_session(connection: socket.socket, _: int) -> list[int]:
    """A second request keeps the next session of the connection from replacing this one."""
    def fetch(session: int, epoch: int, topics: bytes) -> tuple[int, ...]:
        limits = struct.pack(">iiiibii", -1, 0, 0, 1, 0, session, epoch)
        connection.sendall(clients.kafka_request(1, 7, limits + topics + struct.pack(">i", 0)))
        return struct.unpack_from(">hi", clients.kafka_answer(connection), 4)

    partitions = b"".join(struct.pack(">iqqi", index, 0, -1, 1) for index in range(WIDE_PARTITIONS))
    code, session = fetch(0, 0, struct.pack(">i", 1) + string(WIDE) + struct.pack(">i", WIDE_PARTITIONS) + partitions)
    # A session that was declined has the ID 0, which is then not found.
    return [code or fetch(session, 1, struct.pack(">i", 0))[0]]


def fills() -> list[Push]:
    """These also run beforehand, one after the other: among all the other pushes they would not reach their limits in time."""
    return [
        Push("fetch sessions of 1,000 partitions", "kafka", 110, open_session, holds=False),
        Push("topics of 1,000 partitions", "kafka", 80, holds=False,
             step=lambda connection, number: [create_topic(connection, f"greedy.{number}".ljust(249, "a"), 1000)]),
        Push("pairs of producer and partition", "kafka", 240, holds=False,
             step=lambda connection, number: clients.produce(connection, WIDE, clients.topic_batch([b"x"], 0, number), WIDE_PARTITIONS)),
        Push("transactional IDs of 30 kB", "kafka", 800, holds=False, step=lambda connection, number: [
            ask(connection, "InitProducerId", 1, transactional_id=f"greedy.{number}".ljust(30_000, "a"), transaction_timeout_ms=60_000).error_code]),
        Push("classic members of 8 MB", "kafka", 12, join_with_large_offer, holds=False),
        Push("groups that read every partition", "kafka", 30, join_by_pattern, holds=False),
        Push("offsets of groups, 4 KiB each", "kafka", 120, commit_offsets, holds=False),
    ]


def pushes() -> list[Push]:
    dense, bulky = field(1, DENSE.encode()), field(1, BULKY.encode())
    bomb, log_bomb = clients.topic_batch([b"x" * 1_000_000] * 60), clients.log_batch([b"x" * 1_000_000] * 60)
    megabyte = clients.topic_batch([bytes(1_000_000)], codec=0)
    json_body = b'{"record":{"value_text":"' + b"\\u0001" * 1_000_000 + b'"}}'
    records, http = f"/topics/{BULKY}/records", clients.http_request
    return [
        Push("slow log.v2 streams, 256 each", "rpc", 8, calling("/log.v2.Log/ConsumeStream", dense)),
        Push("slow log.v2 reads, 256 each", "rpc", 8, calling("/log.v2.Log/Consume", dense)),
        Push("slow log.v2 reads with open windows, 256 each", "rpc", 8, calling("/log.v2.Log/Consume", bulky, window=1 << 30)),
        Push("slow log.v1 streams, 256 each", "rpc", 8, calling("/log.v1.Log/ConsumeStream", b"")),
        Push("slow log.v1 reads, 256 each", "rpc", 8, calling("/log.v1.Log/Consume", field(2, 100))),
        Push("slow event streams", "http", 40, sending(http(f"/topics/{DENSE}/events?from=earliest"))),
        Push("slow HTTP reads, 8 each", "http", 20, sending(http(f"{records}?offset=0") * 8 + http(f"/topics/{DENSE}?offset=0"))),
        Push("slow Fetch, 8 each", "kafka", 30, sending(clients.fetch_request(BULKY, 4, BULKY_PARTITIONS) * 8)),
        Push("slow Fetch that is converted, 8 each", "kafka", 20, sending(clients.fetch_request(DENSE, 3) * 8)),
        Push("Fetch that waits for more", "kafka", 20, sending(clients.fetch_request(BULKY, 4, 3, minimum_bytes=1 << 30))),
        Push("idle calls, 256 each", "rpc", 30, calling("/log.v2.Log/ConsumeStream", field(1, WIDE.encode()))),
        Push("unfinished Kafka requests of 16 MB", "kafka", 30, sending(struct.pack(">i", 16_000_000) + bytes(15_000_000))),
        Push("unfinished gRPC requests of 4 MB, 12 each", "rpc", 20, calling("/log.v2.Log/Produce", bytes(4_000_000), 12, ends=False)),
        Push("unfinished HTTP requests of 6 MB", "http", 30, sending(http(records, json_body, missing=1))),
        Push("HTTP requests that expand to 6 MB", "http", 10, sending(http(records, gzip.compress(json_body)))),
        Push("Produce that expands to 60 MB, 20 each", "kafka", 20, sending(clients.produce_request(DENSE, bomb) * 20)),
        Push("log.v1 batches that expand to 60 MB", "rpc", 20, calling("/log.v1.Log/Produce", field(3, log_bomb), 1)),
        Push("largest Produce: batches of 1 MB", "kafka", 10, holds=False,
             step=lambda connection, number: clients.produce(connection, WIDE, megabyte, 15 if number % 2 else 99)),
        *fills(),
        Push("members that subscribe by pattern", "kafka", 20_000, join_by_pattern, holds=False),
        Push("patterns of ListTransactions", "kafka", 1000, holds=False, step=lambda connection, number: [
            ask(connection, "ListTransactions", 2, transactional_id_pattern=f".*(a?){{{number % 100}}}b").error_code]),
        Push("Metadata of all topics, 8 each", "kafka", 10, sending(clients.kafka_request(3, 1, struct.pack(">i", -1)) * 8)),
        Push("idle event streams", "http", DESCRIPTORS, sending(http(f"/topics/{BULKY}/events")), is_flood=True),
        Push("idle gRPC connections", "rpc", DESCRIPTORS, calling("", b"", 0), is_flood=True),
        Push("idle Kafka connections", "kafka", DESCRIPTORS, sending(clients.kafka_request(18, 0, b"")), is_flood=True),
        *(Push(f"silent connections to {node.log.stem}'s {port} port", port, DESCRIPTORS + 100, sending(b""), user=None, is_flood=True, node=node)
          for node in logins.NODES for port in ("rpc", "http", "kafka", "ops", "gossip")),
    ]


def be_greedy(leader: Node, pipe: multiprocessing.connection.Connection) -> None:
    """In a process of its own, so that it does not hold up the other team's Python."""
    os.setsid()
    with contextlib.suppress(OSError):
        pathlib.Path("/proc/self/autogroup").write_text(os.environ.get("NICE", "10"))
    first, chosen = ([push for push in some if re.search(os.environ.get("ONLY", ""), push.name)] for some in (fills(), pushes()))
    pipe.send("ready")
    pipe.recv()
    for push in first:
        push.run(leader, time.monotonic() + FILL_SECONDS)
        push.name = f"beforehand: {push.name}"
    pipe.send("filled")
    end = time.monotonic() + SECONDS
    threads = [threading.Thread(target=push.run, args=(leader, end), daemon=True) for push in chosen]
    for thread in threads:
        thread.start()
    # Until the time is over, or the run has failed.
    pipe.recv()
    for thread in threads:
        thread.join(max(0, end + 1 - time.monotonic()) if time.monotonic() >= end - 1 else 0)
    pipe.send([(push.name, push.most_open, dict(push.outcomes)) for push in first + chosen])


# The other team.

class Pace:
    """The longest time without a record."""

    def __init__(self) -> None:
        self.count, self.last, self.longest = 0, time.monotonic(), 0.0

    def note(self) -> None:
        self.longest = self.pause()
        self.count += 1
        self.last = time.monotonic()

    def pause(self) -> float:
        return max(self.longest, time.monotonic() - self.last)


class PoliteTeam:
    def __init__(self, leader: Node) -> None:
        self.leader = leader
        self.settings = {"bootstrap.servers": ",".join(node.addresses["kafka"] for node in logins.NODES), "log_level": 0,
                         "security.protocol": "SSL", "ssl.ca.location": logins.AUTHORITY,
                         "ssl.certificate.location": f"{FOLDER}/{POLITE}.pem", "ssl.key.location": f"{FOLDER}/{POLITE}-key.pem"}
        self.produced, self.consumed = Pace(), Pace()
        self.connections: dict[str, list[float]] = collections.defaultdict(list)
        self.failures: list[str] = []
        self.is_done = threading.Event()
        self.threads = [threading.Thread(target=work, daemon=True) for work in (self.produce, self.consume, self.connect)]
        for thread in self.threads:
            thread.start()
        eventually("the other team has records", lambda: self.consumed.count)
        self.produced, self.consumed = Pace(), Pace()

    def stop(self) -> None:
        self.is_done.set()
        for thread in self.threads:
            thread.join(4 * LONGEST_PAUSE)

    def produce(self) -> None:
        def delivered(error: object, _: object) -> None:
            if error:
                self.failures.append(f"the producer lost a record: {error}")
            else:
                self.produced.note()

        producer = confluent_kafka.Producer({**self.settings, "enable.idempotence": True, "compression.type": "lz4"})
        while not self.is_done.wait(0.02):
            # Half of it is random, so that the consumer's answers are large enough to count against the node's memory.
            producer.produce(STEADY, os.urandom(10_000) + bytes(10_000), on_delivery=delivered)
            producer.poll(0)

    def consume(self) -> None:
        consumer = confluent_kafka.Consumer({**self.settings, "group.id": "polite.readers", "auto.offset.reset": "earliest"})
        consumer.subscribe([STEADY])
        while not self.is_done.is_set():
            if (message := consumer.poll(0.1)) is None:
                continue
            if message.error():
                print(f"the other team's consumer: {message.error()}", flush=True)
            else:
                self.consumed.note()

    def connect(self) -> None:
        def over_kafka() -> bool:
            with clients.connect(self.leader, "kafka", POLITE, LONGEST_PAUSE) as connection:
                return clients.produce(connection, STEADY, clients.topic_batch([b"new"])) == [0]

        def over_http() -> bool:
            return clients.web(self.leader, POLITE, f"/topics/{STEADY}?offset=0&max_records=1", LONGEST_PAUSE)[0] == 200

        def over_grpc() -> bool:
            with clients.channel(self.leader, POLITE) as channel:
                return bool(channel.unary_unary("/log.v2.Log/Consume")(field(1, STEADY.encode()) + field(4, 1), timeout=LONGEST_PAUSE))

        while not self.is_done.wait(1):
            for name, attempt in ("Kafka", over_kafka), ("HTTP", over_http), ("gRPC", over_grpc):
                if not self.consumed.count or self.is_done.is_set():
                    break
                began = time.monotonic()
                try:
                    problem = None if attempt() else "it was refused"
                except Exception as error:  # Each library has its own.
                    problem = f"{type(error).__name__}: {error}"
                self.connections[name].append(time.monotonic() - began)
                if problem:
                    self.failures.append(f"a new connection over {name} failed: {problem}")


# The run.

def watch(peaks: dict[Node, int], end: float) -> list[str]:
    """Returns at the end, or with the first node that is lost."""
    while time.monotonic() < end:
        for node in logins.NODES:
            peaks[node] = max(peaks[node], clients.peak_bytes(node))
            if node in UNCONFINED and peaks[node] > MEMORY_BYTES:
                # As the kernel would.
                node.process.kill()
                return [f"{node.log.stem} outgrew {MEMORY_BYTES >> 20} MiB"]
            if (status := node.process.poll()) is not None:
                return [f"{node.log.stem} ended with status {status}"]
        time.sleep(0.05)
    return []


def terms() -> list[float]:
    return [node.metric("proglog_raft_term") for node in logins.NODES]


def print_refusals(leader: Node) -> None:
    """gRPC's statuses are only here, because the greedy user does not read them."""
    with urllib.request.urlopen(f"http://{leader.addresses['ops']}/metrics", timeout=60) as answer:
        lines = answer.read().decode().splitlines()
    print("\nThe leader's counts of refusals:")
    for line in lines:
        if re.match(r'\w*(refus|shortage|rejected)|grpc_server_handled_total(?!.*"OK")', line) and float(line.split()[-1]):
            print(f"  {line}")


def main() -> int:
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with contextlib.ExitStack() as stack:
        stack.callback(logins.TEMPORARY.cleanup)
        leader = start_cluster(stack)
        # Forked before any library has threads.
        pipe, far_end = multiprocessing.Pipe()
        greedy = multiprocessing.get_context("fork").Process(target=be_greedy, args=(leader, far_end))
        greedy.start()
        far_end.close()
        stack.callback(greedy.kill)
        pipe.recv()
        team = PoliteTeam(leader)
        stack.callback(team.stop)
        first_terms, peaks = terms(), dict.fromkeys(logins.NODES, 0)
        pipe.send("begin")
        pipe.recv()
        began = time.monotonic()
        lost = watch(peaks, began + SECONDS)
        lasted = time.monotonic() - began
        pauses = {"producer": team.produced.pause(), "consumer": team.consumed.pause()}
        failures = lost + sorted(set(team.failures))
        pipe.send("end")
        rows = pipe.recv()
        greedy.join()

        print(f"\n| Pushed for {lasted:.0f} s | Most connections | Got through | Refused |\n|---|---|---|---|")
        for name, most_open, outcomes in rows:
            accepted = outcomes.pop(ACCEPTED, 0)
            print(f"| {name} | {most_open:,} | {accepted:,} | {', '.join(f'{how}: {count:,}' for how, count in outcomes.items())} |")
        print("\nMost resident memory: " + ", ".join(f"{node.log.stem} {peak >> 20} MiB" for node, peak in peaks.items()))
        print(f"The other team: {team.produced.count:,} records produced, {team.consumed.count:,} consumed")
        for name, times in team.connections.items():
            print(f"Its first answer on {len(times)} new connections over {name}: median {statistics.median(times):.1f} s, at most {max(times):.1f} s")
        for client, pause in pauses.items():
            print(f"The longest pause of its {client}: {pause:.1f} s")
            if pause > LONGEST_PAUSE:
                failures.append(f"the {client} paused for {pause:.1f} s")
        if not lost:
            try:
                if (last_terms := terms()) != first_terms:
                    failures.append(f"there was an election: the terms went from {first_terms} to {last_terms}")
                print_refusals(leader)
            except OSError as error:
                failures.append(f"a node has no metrics after the run: {error}")
        for failure in failures:
            print(f"FAILED: {failure}")
        return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
