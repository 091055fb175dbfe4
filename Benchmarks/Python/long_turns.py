"""Fills the tables of one node, sends the requests whose work grows with them, and prints the longest turn of the node's event loop for each.

  LOGD=.build/release/logd LOGCTL=.build/release/logctl long_turns.py

A turn is the processor time that the loop's thread spends while a second connection waits for an answer to ApiVersions. So it does not
depend on other load on the machine, and programs without proglog_event_loop_longest_turn_seconds can be measured too.
"""

import concurrent.futures
import functools
import multiprocessing
import multiprocessing.sharedctypes
import os
import pathlib
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterable

from kafka.record.default_records import DefaultRecordBatchBuilder

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "Tests/ClusterTests/Python"))
from cluster import Logd, eventually, tls_flags  # noqa: E402

PROGRAMS = os.environ.get("PROGLOG_PROGRAMS", ".build/release")
LOGD, LOGCTL = (os.environ.get(name.upper(), f"{PROGRAMS}/{name}") for name in ("logd", "logctl"))
TIMEOUT_SECONDS, LIMIT_MILLISECONDS = 120, 50
# 65,000 partitions, and as many other rows as the default limits of their tables allow, or as can be made in seconds.
WIDE_TOPICS, WIDE_PARTITIONS, SMALL_TOPICS, SMALL_PARTITIONS = 5, 10_000, 5000, 3
GROUPS, OFFSETS_OF_GROUP, TRANSACTIONAL_IDS, PRODUCERS = 10_000, 40, 20_000, 20
ACLS, USERS, QUOTAS, CHANGES_OF_REQUEST = 150_000, 10_000, 10_000, 10_000
# Close to the most that the lists of one request may have.
ELEMENTS = 190_000
# Writes of different connections share a sync.
CONNECTIONS = 32
API = {"Produce": 0, "Fetch": 1, "ListOffsets": 2, "Metadata": 3, "OffsetCommit": 8, "OffsetFetch": 9, "FindCoordinator": 10,
       "DescribeGroups": 15, "ListGroups": 16, "SaslHandshake": 17, "ApiVersions": 18, "CreateTopics": 19, "DeleteRecords": 21,
       "InitProducerId": 22, "DescribeAcls": 29, "CreateAcls": 30, "DeleteAcls": 31, "DescribeConfigs": 32, "DescribeLogDirs": 35,
       "SaslAuthenticate": 36, "DeleteGroups": 42, "ElectLeaders": 43, "DescribeClientQuotas": 48, "AlterClientQuotas": 49,
       "DescribeUserScramCredentials": 50, "AlterUserScramCredentials": 51, "DescribeProducers": 61, "DescribeTransactions": 65,
       "ListTransactions": 66, "DescribeTopicPartitions": 75}
MODEL = """[request_definition]
r = sub, obj, act
[policy_definition]
p = sub, obj, act
[policy_effect]
e = some(where (p.eft == allow))
[matchers]
m = r.sub == p.sub && r.obj == p.obj && r.act == p.act
"""
NULL_TEXT, NULL_LIST, NO_TAGS = b"\xff\xff", b"\xff" * 4, b"\0"
WIDE = [f"wide-{number}" for number in range(WIDE_TOPICS)]
SMALL = [f"small-{number}" for number in range(SMALL_TOPICS)]


def int32(value: int) -> bytes:
    return struct.pack(">i", value)


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


def array(elements: Iterable[bytes]) -> bytes:
    listed = list(elements)
    return int32(len(listed)) + b"".join(listed)


def varint(value: int) -> bytes:
    return bytes([value]) if value < 0x80 else bytes([value & 0x7F | 0x80]) + varint(value >> 7)


def compact_text(value: str) -> bytes:
    return varint(len(value) + 1) + value.encode()


def compact_array(elements: Iterable[bytes]) -> bytes:
    listed = list(elements)
    return varint(len(listed) + 1) + b"".join(listed)


def partitions(topics: list[str], fields: bytes = b"", count: int = WIDE_PARTITIONS) -> bytes:
    return array(text(topic) + array(int32(index) + fields for index in range(count)) for topic in topics)


class Node(Logd):
    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        for words in ("init", "issue --profile admin --name admin", "issue --profile node --name n1 --ip 127.0.0.1"):
            subprocess.run([LOGCTL, "certs", *words.split(), "--dir", folder], check=True, capture_output=True)
        (folder / "model").write_text(MODEL)
        (folder / "policy").write_text("")
        self.tls = ssl.create_default_context(cafile=folder / "ca.pem")
        self.tls.load_cert_chain(folder / "admin.pem", folder / "admin-key.pem")
        super().__init__(LOGD, folder, "n1", "--bootstrap", f"--acl-model-file={folder}/model", f"--acl-policy-file={folder}/policy",
                         *tls_flags(folder, "n1"))
        self.start()

    def logctl(self, *words: str) -> bytes:
        result = subprocess.run([LOGCTL, *words, f"--addr=127.0.0.1:{self.ports['rpc']}", *tls_flags(self.folder, "admin", [""])], capture_output=True)
        return result.stdout or result.stderr

    def get(self, scheme: str, port: str, path: str) -> bytes:
        with urllib.request.urlopen(f"{scheme}://127.0.0.1:{self.ports[port]}{path}", timeout=TIMEOUT_SECONDS, context=self.tls) as answer:
            return bytes(answer.read())

    def loop_nanoseconds(self) -> dict[pathlib.Path, int]:
        """The processor time of each thread that is an event loop."""
        threads = pathlib.Path(f"/proc/{self.process.pid}/task").iterdir()
        return {thread: nanoseconds(thread) for thread in threads if (thread / "comm").read_text().startswith("NIO-ELT")}


def nanoseconds(thread: pathlib.Path) -> int:
    return int((thread / "schedstat").read_text().split()[0])


class Connection:
    def __init__(self, node: Node) -> None:
        self.socket = node.tls.wrap_socket(socket.create_connection(("127.0.0.1", node.ports["kafka"]), TIMEOUT_SECONDS), server_hostname="127.0.0.1")
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.answers = self.socket.makefile("rb")

    def ask(self, api: str, version: int, body: bytes) -> bytes:
        """The body of a flexible version begins with the tags of the header."""
        request = struct.pack(">hhih", API[api], version, 0, -1) + body
        self.socket.sendall(int32(len(request)) + request)
        answer = self.answers.read(int.from_bytes(self.answers.read(4), "big"))
        assert answer, f"{api} was not answered"
        return answer[4:]


class Meter:
    """Probes from a process of its own, which does not wait for this one's interpreter."""

    def __init__(self, node: Node) -> None:
        self.node, self.connection = node, Connection(node)
        before = node.loop_nanoseconds()
        for _ in range(500):
            self.connection.ask("ApiVersions", 0, b"")
        after = node.loop_nanoseconds()
        self.thread = max(before, key=lambda thread: after[thread] - before[thread])
        self.longest = multiprocessing.sharedctypes.RawValue("q", 0)
        self.probes = multiprocessing.sharedctypes.RawValue("q", 0)
        self.prober = multiprocessing.get_context("fork").Process(target=self.probe, daemon=True)
        self.prober.start()

    def probe(self) -> None:
        connection = Connection(self.node)
        while True:
            before = nanoseconds(self.thread)
            connection.ask("ApiVersions", 0, b"")
            self.longest.value = max(self.longest.value, nanoseconds(self.thread) - before)
            self.probes.value += 1
            time.sleep(0.002)

    def await_probe(self) -> None:
        seen = self.probes.value
        eventually("the node answers a probe", lambda: self.probes.value > seen + 1, TIMEOUT_SECONDS, every=0.002)

    def measure(self, what: str, work: Callable[[], bytes]) -> bytes:
        self.await_probe()
        self.longest.value, start = 0, time.monotonic()
        answer = work()
        seconds = time.monotonic() - start
        self.await_probe()
        turn = self.longest.value / 1e6
        print(f"{what:<56}{turn:>9.0f}{seconds * 1000:>10.0f}{len(answer):>12,}{'  over' if turn > LIMIT_MILLISECONDS else ''}", flush=True)
        return answer

    def ask(self, api: str, what: str, version: int, body: bytes) -> bytes:
        return self.measure(f"{api}, {what}", functools.partial(self.connection.ask, api, version, body))


def ask_all(node: Node, api: str, version: int, bodies: list[bytes]) -> list[bytes]:
    def ask_share(first: int) -> list[bytes]:
        connection = Connection(node)
        return [connection.ask(api, version, body) for body in bodies[first::CONNECTIONS]]

    with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
        return [answer for share in pool.map(ask_share, range(min(CONNECTIONS, len(bodies)))) for answer in share]


def measure_topics(meter: Meter) -> None:
    def creation(topic: str, count: int) -> bytes:
        return array([text(topic) + struct.pack(">ihii", count, -1, 0, 0)]) + int32(TIMEOUT_SECONDS * 1000)

    answers = [meter.ask("CreateTopics", "10,000 partitions", 0, creation(WIDE[0], WIDE_PARTITIONS))]
    answers += ask_all(meter.node, "CreateTopics", 0, [creation(topic, WIDE_PARTITIONS) for topic in WIDE[1:]]
                       + [creation(topic, SMALL_PARTITIONS) for topic in SMALL])
    assert all(answer.endswith(b"\0\0") for answer in answers), "a topic was refused"
    meter.ask("Metadata", "all, with operations", 8, NULL_LIST + b"\0\1\1")
    meter.ask("Metadata", "190,000 unknown topics", 4, array(text(f"t{number}") for number in range(ELEMENTS)) + b"\0")
    meter.ask("DescribeTopicPartitions", "first page", 0, NO_TAGS + compact_array([]) + int32(2000) + b"\xff" + NO_TAGS)
    meter.ask("DescribeConfigs", "5,000 topics", 1, array(b"\2" + text(topic) + NULL_LIST for topic in SMALL) + b"\1")
    meter.ask("DescribeConfigs", "190,000 names", 1, array([b"\2" + text(WIDE[0]) + array([text("x")] * ELEMENTS)]) + b"\0")
    meter.ask("DescribeLogDirs", "all", 1, NULL_LIST)
    meter.ask("ElectLeaders", "all", 0, NULL_LIST + int32(1000))
    meter.ask("ElectLeaders", "50,000 partitions", 0, partitions(WIDE) + int32(1000))
    meter.ask("ListOffsets", "50,000 partitions", 1, int32(-1) + partitions(WIDE, struct.pack(">q", -1)))
    meter.ask("DeleteRecords", "50,000 partitions", 0, partitions(WIDE, struct.pack(">q", 0)) + int32(1000))
    meter.ask("Fetch", "50,000 partitions", 4, struct.pack(">iiiib", -1, 0, 0, 1 << 20, 0) + partitions(WIDE, struct.pack(">qi", 0, 1 << 20)))
    meter.measure("logctl topics list", lambda: meter.node.logctl("topics", "list"))
    meter.measure("logctl topics describe, unknown", lambda: meter.node.logctl("topics", "describe", "smell-12345"))
    meter.measure("GET /topics", lambda: meter.node.get("https", "http", "/topics"))


def measure_producers(meter: Meter) -> None:
    for number in range(PRODUCERS):
        builder = DefaultRecordBatchBuilder(2, 0, False, number + 1, 0, 0, 1 << 10)
        builder.append(0, None, None, b"x", [])
        batch = bytes(builder.build())
        body = NULL_TEXT + struct.pack(">hi", -1, TIMEOUT_SECONDS * 1000) + partitions(WIDE[:1], int32(len(batch)) + batch)
        if number == 0:
            meter.ask("Produce", "10,000 partitions", 3, body)
        else:
            meter.connection.ask("Produce", 3, body)
    for count in (1, WIDE_PARTITIONS):
        topic = compact_text(WIDE[0]) + compact_array(map(int32, range(count))) + NO_TAGS
        meter.ask("DescribeProducers", f"{count:,} of 10,000 partitions", 0, NO_TAGS + compact_array([topic]) + NO_TAGS)
    names = [f"transaction-{number}" for number in range(TRANSACTIONAL_IDS)]
    answers = ask_all(meter.node, "InitProducerId", 0, [text(name) + int32(60_000) for name in names])
    assert all(answer[4:6] == b"\0\0" for answer in answers), "a transactional ID was refused"
    meter.ask("ListTransactions", "20,000", 0, NO_TAGS + compact_array([]) * 2 + NO_TAGS)
    meter.ask("ListTransactions", "190,000 states", 0, NO_TAGS + compact_array([compact_text("x")] * ELEMENTS) + compact_array([]) + NO_TAGS)
    meter.ask("DescribeTransactions", "20,000", 0, NO_TAGS + compact_array(map(compact_text, names)) + NO_TAGS)


def measure_groups(meter: Meter) -> None:
    def commit(group: str, offsets: bytes) -> bytes:
        return text(group) + struct.pack(">ihq", -1, 0, -1) + offsets

    offset, names = struct.pack(">qh", 1, 0), [f"group-{number}" for number in range(GROUPS)]
    few = partitions(WIDE[:1], offset, OFFSETS_OF_GROUP)
    answers = ask_all(meter.node, "OffsetCommit", 2, [commit(name, few) for name in names])
    answers += [meter.connection.ask("OffsetCommit", 2, commit("large", partitions([topic], offset))) for topic in WIDE[1:]]
    answers.append(meter.ask("OffsetCommit", "10,000 partitions", 2, commit("large", partitions(WIDE[:1], offset))))
    assert all(answer.endswith(b"\0\0") for answer in answers), "an offset was refused"
    meter.ask("OffsetFetch", "all 50,000 of a group", 2, text("large") + NULL_LIST)
    meter.ask("OffsetFetch", "all of 10,000 groups", 8,
              NO_TAGS + compact_array(compact_text(name) + b"\0" + NO_TAGS for name in names) + b"\0" + NO_TAGS)
    meter.ask("ListGroups", "10,000", 0, b"")
    meter.ask("ListGroups", "1,000 states", 4, NO_TAGS + compact_array([compact_text("x")] * 1000) + NO_TAGS)
    meter.ask("DescribeGroups", "10,000", 3, array(map(text, names)) + b"\1")
    meter.ask("FindCoordinator", "190,000 keys", 4, NO_TAGS + b"\0" + compact_array([compact_text("g")] * ELEMENTS) + NO_TAGS)
    meter.measure("logctl groups list", lambda: meter.node.logctl("groups", "list"))
    meter.measure("GET /metrics", lambda: meter.node.get("http", "ops", "/metrics"))
    meter.ask("DeleteGroups", "10,000", 0, array(map(text, names)))


def measure_access(meter: Meter) -> None:
    def acls(first: int) -> bytes:
        return array(b"\2" + text(f"topic-{number}") + b"\3" + text(f"User:u{number % 1000}") + text("*") + b"\3\3"
                     for number in range(first, first + CHANGES_OF_REQUEST))

    def selecting(name: bytes, pattern: bytes) -> bytes:
        return b"\1" + name + pattern + NULL_TEXT * 2 + b"\1\1"

    users = (compact_text(f"u{number}") + b"\1" + int32(4096) + compact_text("s" * 16) + compact_text("p" * 32) + NO_TAGS for number in range(USERS))
    meter.ask("AlterUserScramCredentials", "10,000", 0, NO_TAGS + compact_array([]) + compact_array(users) + NO_TAGS)
    rate = array([text("producer_byte_rate") + struct.pack(">d?", 1e6, False)])
    meter.ask("AlterClientQuotas", "10,000", 0, array(array([text("user") + text(f"u{number}")]) + rate for number in range(QUOTAS)) + b"\0")
    for first in range(CHANGES_OF_REQUEST, ACLS, CHANGES_OF_REQUEST):
        assert meter.connection.ask("CreateAcls", 1, acls(first))[8:10] == b"\0\0", "ACLs were refused"
    meter.ask("CreateAcls", "10,000", 1, acls(0))
    meter.ask("CreateAcls", "1", 1, array([b"\2" + text("one") + b"\3" + text("User:u1") + text("*") + b"\3\3"]))
    meter.ask("DescribeAcls", "150,000", 1, selecting(NULL_TEXT, b"\1"))
    meter.ask("DeleteAcls", "50 filters", 1, array(selecting(text(f"topic-{number}"), b"\2") for number in range(50)))
    meter.ask("DescribeUserScramCredentials", "10,000", 0, NO_TAGS + b"\0" + NO_TAGS)
    meter.ask("DescribeClientQuotas", "10,000", 0, array([]) + b"\0")
    meter.measure("logctl acl list", lambda: meter.node.logctl("acl", "list"))
    login, token = Connection(meter.node), b"n,,n=nobody,r=nonce"
    login.ask("SaslHandshake", 1, text("SCRAM-SHA-256"))
    meter.measure("SaslAuthenticate, 10,000 users", lambda: login.ask("SaslAuthenticate", 0, int32(len(token)) + token))


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        node = Node(pathlib.Path(folder))
        try:
            node.await_serving()
            node.await_ready()
            meter = Meter(node)
            print(f"{'request':<56}{'turn, ms':>9}{'all, ms':>10}{'bytes':>12}")
            for measure in (measure_topics, measure_producers, measure_groups, measure_access):
                measure(meter)
            meter.prober.kill()
            print(f"the node's own longest turn of late: {node.metric('proglog_event_loop_longest_turn_seconds', default=0) * 1000:.0f} ms")
        except Exception:
            print(f"logd's status is {node.process.poll()}, and its log ends with:\n{node.output()[-3000:]}")
            raise
        finally:
            node.kill()


if __name__ == "__main__":
    main()
