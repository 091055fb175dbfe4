"""The memory that clients can make a node hold, against one node on loopback."""

import contextlib
import json
import re
import unittest
import urllib.request

import logins
import greedy_clients as clients
from greedy_clients import field
from logins import FOLDER, TIMEOUT, eventually

# The budget of 256 MiB, 192 MiB to decompress, an idle node, and what the allocator keeps. Without a bound, each case takes gigabytes.
MOST_BYTES = 768 << 20
# They are too many for one window of a reader.
VALUES = [letter * 400_000 for letter in (b"a", b"b", b"c", b"d", b"e", b"f", b"g", b"h")]


def node():
    return logins.NODES[0]


def setUpModule():
    logins.create_authority()
    unittest.addModuleCleanup(clients.tls.cache_clear)
    clients.issue("admin", profile="admin")
    clients.issue("greedy", "polite")
    (FOLDER / "model").write_text(logins.MODEL)
    (FOLDER / "policy").write_text("".join(f"p, {user}, {topic}, {action}\n" for user in ("greedy", "polite")
                                           for topic in ("*", "dense", "letters") for action in ("produce", "consume")))
    logins.NODES.append(logins.Node("n1", "--bootstrap"))
    for topic, values in ("dense", [b"x" * 1_000_000] * 55), ("letters", VALUES):
        logins.logctl("topics", "create", topic, *logins.ADMIN)
        with clients.connect(node(), "kafka", "greedy") as connection:
            assert clients.produce(connection, topic, clients.topic_batch(values)) == [0]
    with clients.channel(node(), "greedy") as channel:
        channel.unary_unary("/log.v1.Log/Produce")(field(3, clients.log_batch(VALUES)), timeout=TIMEOUT)


def ended():
    with urllib.request.urlopen(f"http://{node().addresses['ops']}/metrics") as answer:
        found = re.search(r'^proglog_client_memory_shortages_total\{outcome="ended"} (\S+)', answer.read().decode(), re.MULTILINE)
    return float(found[1]) if found else 0


class ClientMemory(unittest.TestCase):
    def read_everything(self):
        """The other user gets each record of a large batch once, in every way."""
        letters = [value[:1] for value in VALUES]
        with clients.channel(node(), "polite") as channel:
            for path, request in (("/log.v1.Log/ConsumeStream", b""), ("/log.v1.Log/ConsumeStream", field(2, 100)),
                                  ("/log.v2.Log/ConsumeStream", field(1, b"letters"))):
                answers, seen = channel.unary_stream(path)(request, timeout=TIMEOUT), []
                while len(seen) < len(VALUES):
                    answer = next(answers)
                    seen += [value[:1] for value in VALUES for _ in range(answer.count(value))]
                answers.cancel()
                self.assertEqual(seen, letters, path)
        for topic in "letters", "log":
            _, events = clients.web(node(), "polite", f"/topics/{topic}/events?from=earliest&follow=false")
            streamed = [json.loads(line[6:]) for line in events.splitlines() if line.startswith(b'data: {"partition":')]
            paged = []
            while len(paged) < len(VALUES):
                status, page = clients.web(node(), "polite", f"/topics/{topic}/records?offset={len(paged)}")
                self.assertEqual(status, 200, page)
                paged += json.loads(page)["records"]
            for records in streamed, paged:
                self.assertEqual([(record["offset"], record["value_text"][-1].encode()) for record in records], list(enumerate(letters)))

    @contextlib.contextmanager
    def pushing(self):
        """Gives a function that connects as the greedy user. What it sends has to cost it a connection or a call, and nobody else."""
        before = ended()
        with contextlib.ExitStack() as stack:
            yield lambda port: stack.enter_context(clients.connect(node(), port, "greedy"))
            eventually("a holder is ended", lambda: ended() > before)
            self.read_everything()
            self.assertLess(clients.peak_bytes(node()), MOST_BYTES)
        eventually("all memory is given back", lambda: node().metric("proglog_client_memory_bytes") == 0)
        self.assertIn('"user":"greedy"', next(line for line in node().log.read_text().splitlines() if "share of the memory" in line))

    def test_a_large_batch_is_read_whole(self):
        self.read_everything()

    def test_slow_readers_of_compressed_batches(self):
        with self.pushing() as connect:
            for _ in range(5):
                connect("http").sendall(clients.http_request("/topics/dense/events?from=earliest"))
                connect("http").sendall(clients.http_request("/topics/dense?offset=0"))
                connect("kafka").sendall(clients.fetch_request("dense", version=3))
            for method in "Consume", "ConsumeStream":
                clients.open_calls(connect("rpc"), f"/log.v2.Log/{method}", field(1, b"dense"), count=70)
                clients.open_calls(connect("rpc"), f"/log.v1.Log/{method}", field(2, 100), count=30)

    def test_compressed_requests_that_never_end(self):
        with self.pushing() as connect:
            for _ in range(30):
                # The node may close it before all is sent.
                with contextlib.suppress(OSError):
                    clients.open_calls(connect("rpc"), "/log.v2.Log/Produce", bytes(4_000_000), count=10, ends=False)
