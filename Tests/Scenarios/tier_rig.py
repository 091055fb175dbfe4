"""What tier_load.py runs on: SeaweedFS behind a proxy that adds a delay, and nodes on small disks."""

import collections
import contextlib
import functools
import json
import os
import pathlib
import shutil
import socket
import subprocess
import sys
import threading
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "Tests/ClusterTests/Python"))
import cluster as launcher  # noqa: E402

PROGRAMS = os.environ.get("PROGLOG_PROGRAMS", ".build/release")
ARCHIVE = "s3://tiers/log"
KEYS = {"AWS_ACCESS_KEY_ID": "tester", "AWS_SECRET_ACCESS_KEY": "sesame"}
SEAWEED_PARTS = ["master", "volume", "filer", "s3"]
# A port may be closed, and logctl may fail, while a node or the store starts.
eventually = functools.partial(launcher.eventually, tolerating=(OSError, RuntimeError))


class Exchange:
    """The last request on one connection."""

    is_answered = True


class Store:
    """SeaweedFS as the nodes reach it. The proxy delays each request, counts it, and can be away."""

    def __init__(self, folder: str) -> None:
        self.delay, self.is_away = 0.0, False
        self.requests: collections.Counter[str] = collections.Counter()
        unused = launcher.free_ports(2 * len(SEAWEED_PARTS))
        ports = {part: unused.pop() for part in SEAWEED_PARTS}
        self.port, self.filer = ports["s3"], f"http://127.0.0.1:{ports['filer']}/buckets"
        os.makedirs(folder)
        identity = {"name": "tester", "actions": ["Admin", "Read", "Write", "List"],
                    "credentials": [{"accessKey": KEYS["AWS_ACCESS_KEY_ID"], "secretKey": KEYS["AWS_SECRET_ACCESS_KEY"]}]}
        with open(f"{folder}/s3.json", "w") as file:
            json.dump({"identities": [identity]}, file)
        flags = [flag for part, port in ports.items() for flag in (f"-{part}.port={port}", f"-{part}.port.grpc={unused.pop()}")]
        with open(f"{folder}/log", "w") as log:
            self.process = subprocess.Popen(
                [os.environ.get("WEED", "weed"), "server", f"-dir={folder}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-filer", "-s3",
                 f"-s3.config={folder}/s3.json", "-master.telemetry=false", "-s3.port.iceberg=0",
                 "-master.volumeSizeLimitMB=2000", "-volume.max=100", *flags],
                stdout=log, stderr=log, cwd=folder)
        self.listener = socket.create_server(("127.0.0.1", 0), backlog=256)
        self.environment = {**os.environ, **KEYS, "AWS_ENDPOINT_URL": f"http://127.0.0.1:{self.listener.getsockname()[1]}"}
        threading.Thread(target=self.accept, daemon=True).start()

    def create_bucket(self) -> None:
        eventually("SeaweedFS has a bucket", lambda: self.ask_filer("POST", "tiers/") is not None, every=0.5)
        eventually("SeaweedFS serves S3", lambda: socket.create_connection(("127.0.0.1", self.port)), every=0.5).close()

    def ask_filer(self, method: str, path: str, body: bytes | None = None) -> bytes:
        """Past S3, as a mistake or a fault of the store would go."""
        with urllib.request.urlopen(urllib.request.Request(f"{self.filer}/{path}", body, {"Accept": "application/json"}, method=method)) as answer:
            return bytes(answer.read())

    def accept(self) -> None:
        while True:
            client = self.listener.accept()[0]
            if self.is_away:
                client.close()
                continue
            server, exchange = socket.create_connection(("127.0.0.1", self.port)), Exchange()
            # Before a thread can close one.
            for end in client, server:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for source, sink in (client, server), (server, client):
                threading.Thread(target=self.forward, args=(source, sink, source is client, exchange), daemon=True).start()

    def forward(self, source: socket.socket, sink: socket.socket, is_request: bool, exchange: Exchange) -> None:
        buffer = memoryview(bytearray(1 << 20))
        with contextlib.suppress(OSError):
            while (count := source.recv_into(buffer)) and not self.is_away:
                if is_request and exchange.is_answered:
                    line = bytes(buffer[:min(count, 300)]).split(b"\r")[0].decode(errors="replace")
                    self.requests["LIST" if "list-type" in line else line.split(" ")[0]] += 1
                    time.sleep(self.delay)
                exchange.is_answered = not is_request
                sink.sendall(buffer[:count])
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
        source.close()


class Node(launcher.Logd):
    """`folder` is its disk. The log lies outside, so that it takes none of the disk space."""

    def __init__(self, name: str, folder: str, store: Store, flags: list[str]) -> None:
        super().__init__(f"{PROGRAMS}/logd", pathlib.Path(folder), name, *flags, ports=launcher.fixed_ports(1)[0],
                         data=pathlib.Path(folder, "data"), log=pathlib.Path(f"{folder}.log"), environment=store.environment)
        self.folder = folder
        self.address = f"{self.host}:{self.ports['rpc']}"
        self.broker = f"{self.host}:{self.ports['kafka']}"

    def metric(self, series: str, default: float | None = 0) -> float:
        return super().metric(series, default)

    def resident_bytes(self) -> int:
        with open(f"/proc/{self.process.pid}/status") as status:
            return next(int(line.split()[1]) << 10 for line in status if line.startswith("VmRSS"))


class Cluster:
    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = nodes
        self.addresses, self.brokers = ",".join(node.address for node in nodes), ",".join(node.broker for node in nodes)

    def logctl(self, *words: str) -> str:
        result = subprocess.run([f"{PROGRAMS}/logctl", *words, "--addr", self.addresses], capture_output=True, text=True)
        if result.returncode != 0 and not result.stdout:
            raise RuntimeError(result.stderr)
        return result.stdout

    def members(self) -> list[dict[str, Any]]:
        return list(json.loads(self.logctl("cluster", "status", "--format", "json"))["members"])

    def leader(self) -> Node:
        name = eventually("a node leads", lambda: next((m["name"] for m in self.members() if m.get("state") == "leader"), None))
        return next(node for node in self.nodes if node.name == name)

    def join(self, node: Node) -> None:
        node.start("--start-join-addrs=" + ",".join(f"127.0.0.1:{other.ports['gossip']}" for other in self.nodes if other is not node))

    def await_voters(self) -> None:
        def are_voters() -> bool:
            return sum(m.get("role") == "voter" and m.get("state") in ("leader", "follower") for m in self.members()) == len(self.nodes)

        eventually("all are voters", are_voters, seconds=300)

    def replace(self, node: Node) -> float:
        """Gives a node an empty disk. Returns the seconds until it votes again."""
        node.kill()
        shutil.rmtree(f"{node.folder}/data")
        eventually("it is removed", lambda: self.logctl("cluster", "remove", node.name), every=0.5)
        start = time.monotonic()
        self.join(node)
        self.await_voters()
        return time.monotonic() - start


@contextlib.contextmanager
def disk(folder: str, size: int) -> Iterator[str]:
    """A tmpfs of that size."""
    os.makedirs(folder)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "proglog-tiers", folder], check=True)
    try:
        yield folder
    finally:
        subprocess.run(["umount", "--lazy", folder], check=True)
        shutil.rmtree(folder)


@contextlib.contextmanager
def cluster(folder: str, store: Store, disk_bytes: int, flags: list[str]) -> Iterator[Cluster]:
    with contextlib.ExitStack() as stack:
        nodes = [Node(f"n{number}", stack.enter_context(disk(f"{folder}-{number}", disk_bytes)), store, flags) for number in range(3)]
        made = Cluster(nodes)
        for node in nodes:
            stack.callback(node.kill)
        nodes[0].start("--bootstrap")
        for node in nodes[1:]:
            made.join(node)
        made.await_voters()
        yield made
