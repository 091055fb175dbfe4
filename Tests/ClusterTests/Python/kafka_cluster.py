"""A cluster for each class of tests, which the helpers of kafka_support.py then talk to."""

import itertools
import os
import pathlib
import tempfile
import unittest
from collections.abc import Mapping, Sequence

from cluster import Logd, eventually
from kafka_support import HOSTS

USUAL_PORTS = {"gossip": 8401, "rpc": 8400, "http": 8080, "ops": 8402, "kafka": 9092}
# A busy machine is no reason for an election in a test that speaks to one leader.
STEADY_LEADER = "--election-timeout=10s"
NODE_NUMBERS = itertools.count()


def loopback_address() -> str:
    """Returns a new address in 127.128.0.0/10. It includes the process ID, because other tests run at the same time."""
    process = os.getpid()
    return f"127.{128 + process // 256 % 64}.{process % 256}.{1 + next(NODE_NUMBERS) % 254}"


def count_voters(node: Logd) -> float:
    node.check()
    return node.metric("proglog_raft_voters")


class ClusterCase(unittest.TestCase):
    """The tests of a subclass share a new cluster of the newest version. Each node has its own address, and the usual ports."""

    size = 3
    flags: Sequence[str] = (STEADY_LEADER,)
    # Each key is a setting that names a file, and its value is the content of that file.
    files: Mapping[str, str] = {}
    folder: pathlib.Path
    nodes: list[Logd]

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        for setting, content in cls.files.items():
            (cls.folder / setting).write_text(content)
        flags = [*cls.flags, *(f"--{setting}={cls.folder / setting}" for setting in cls.files)]
        HOSTS[:] = [loopback_address() for _ in range(cls.size)]
        cls.addClassCleanup(HOSTS.clear)
        cls.nodes = [
            Logd(
                os.environ["LOGD"],
                cls.folder,
                f"node-{number}",
                *flags,
                host=host,
                ports=USUAL_PORTS,
            )
            for number, host in enumerate(HOSTS, start=1)
        ]
        for node in cls.nodes:
            cls.addClassCleanup(node.kill)
            node.start("--bootstrap" if node is cls.nodes[0] else cls.join_flag())
            node.await_serving()
        for node in cls.nodes:
            node.await_ready()
        eventually(
            "every node knows that all vote",
            lambda: all(count_voters(node) == cls.size for node in cls.nodes),
            every=0.2,
        )

    @classmethod
    def tearDownClass(cls) -> None:
        """A graceful stop shows faults that a kill would hide."""
        for node in cls.nodes:
            if node.process.poll() != 0:
                assert node.stop() == 0, f"{node.name} did not end well: {node.output()[-4000:]}"

    @classmethod
    def join_flag(cls) -> str:
        return "--start-join-addrs=" + ",".join(f"{node.host}:{node.ports['rpc']}" for node in cls.nodes)
