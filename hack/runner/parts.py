"""Divides the tests into parts.

Swift Testing starts all tests of a process at once. Tests that compute would keep the threads from tests that wait for
sockets, and real nodes would keep the processors from both. So each kind of test runs in a process of its own.

A test's target decides its part. A pattern is either a target's name, or a regular expression that begins with one and
matches the start of a test's ID: Target.Suite/function()/File.swift:line:column.
"""

import enum
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

PROCESSORS = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1


class Schedule(enum.Enum):
    IN_TURN = enum.auto()
    WITH_NEXT = enum.auto()
    # The part has no time limits, so it runs at the lowest priority beside all later parts.
    BACKGROUND = enum.auto()


@dataclass(frozen=True)
class Part:
    name: str
    # A part without patterns is not written in Swift, and run.py knows its command.
    patterns: Sequence[str] = ()
    excluded: Sequence[str] = ()
    # The number of test cases that run at once. Without it, all do.
    width: int | None = None
    schedule: Schedule = Schedule.IN_TURN

    @property
    def targets(self) -> set[str]:
        return {pattern.partition("\\.")[0] for pattern in self.patterns}

    def select(self, tests: Iterable[str], narrowing: str = "") -> list[str]:
        wanted = re.compile(expression(self.patterns, narrowing))
        unwanted = re.compile(expression(self.excluded))
        return [test for test in tests if wanted.match(test) and not unwanted.match(test)]

    def arguments(self, narrowing: str = "") -> list[str]:
        """Returns the arguments with which Swift Testing runs the tests that `select` returns."""
        skip = ["--skip", expression(self.excluded)] if self.excluded else []
        return ["--filter", expression(self.patterns, narrowing), *skip]


def expression(patterns: Sequence[str], narrowing: str = "") -> str:
    """Returns a regular expression that Swift and Python read alike. Without patterns, it matches no ID."""
    choices = "|".join(pattern + r"\." if pattern.isalnum() else pattern for pattern in patterns) or "$"
    return f"^(?={choices}).*(?:{narrowing})" if narrowing else f"^(?:{choices})"


def tests_of(modules: str) -> list[str]:
    return [f"{module}Tests" for module in modules.split()]


# These suites differ in kind from the rest of their targets.
TIMED = [
    r"OperatorTests\.(Controller|Leader|OpsServer)Tests",
    r"AuthorizationTests\.ReloadTests",
    r"ArchiveTests\.CredentialIssuerTests",
]
GOSSIP_NODES = [r"GossipTests\.(GossipNode|Refusal)Tests"]
SERF = [r"GossipTests\.(SerfInteroperation|StockAgent)Tests"]
GRPC_CLIENTS = [r"RPCServerTests\.InteropTests", r"RPCServerTests\.TLSTests/grpcio"]
STORAGE = [r"ArchiveTests\.S3StoreTests", r"CommitLogTests\.FullDiskTests"]
API_SERVER = [r"KubernetesClientTests\.RealAPIServerTests"]
CRASHES = [r"OperatorTests\.OperatorCrashTests"]
EARLY_OPERATOR = [r"OperatorTests\.[A-M]"]
PLANTED = [
    r"SimulationTests\..*[pP]lanted",
    r"NodeSimulationTests\..*[pP]lanted",
    r"GossipTests\.GossipSimulationTests/planted",
    r"OperatorTests\.TraceTests/planted",
    r"MirrorTests\.MirrorSimulationTests/`The faults of other copiers",
]
CLUSTERS = [r"ClusterTests\.ReplicationTests"]
EARLY_CLUSTERS = [r"ClusterTests\.ReplicationTests/[A-F]"]
MIDDLE_CLUSTERS = [r"ClusterTests\.ReplicationTests/[G-JL]"]
LATE_CLUSTERS = [r"ClusterTests\.ReplicationTests/Me"]
KAFKA = [r"ClusterTests\.ReplicationTests/KafkaTests"]
ORACLE = [r"ClusterTests\.ReplicationTests/KafkaTests/Oracle"]
FAILOVER = [r"ClusterTests\.ReplicationTests/ClientTests/faults\("]

# Swift has one thread for each processor. If tests that compute take them all, a finished test cannot report its end,
# and every test seems as slow as its part. So these parts leave a thread free, and several of them run side by side.
COMPUTING_WIDTH = max(1, PROCESSORS - 1)


def background(name: str, patterns: Sequence[str], excluded: Sequence[str] = ()) -> Part:
    return Part(name, patterns, excluded, COMPUTING_WIDTH, Schedule.BACKGROUND)


BASIC = [
    background("nodes", tests_of("Damage NodeSimulation"), excluded=PLANTED),
    background("simulations", tests_of("Gossip Mirror Raft Simulation"), excluded=PLANTED + GOSSIP_NODES + SERF),
    # In one part, these would run alone for minutes after all others.
    background("operator-1", EARLY_OPERATOR, excluded=TIMED),
    background("operator-2", tests_of("Operator"), excluded=EARLY_OPERATOR + TIMED + PLANTED + CRASHES),
    Part("libraries", tests_of("Basics Certificates KafkaClient Schemas Telemetry WebConsole")),
    Part("logctl", tests_of("Logctl")),
    # These wait out real timeouts of a few seconds, and expect a server's answer within them.
    Part("client", tests_of("ProgLogClient")),
    # If all 600 begin together on a slow machine, a test waits 25 seconds for its first connection.
    Part(
        "servers",
        tests_of("BearerTokens Broker GroupProtocols HTTPAPI KafkaServer KubernetesClient Logd RPCServer")
        + tests_of("Replica Transport"),
        excluded=GRPC_CLIENTS + API_SERVER,
        width=24 * PROCESSORS,
    ),
    Part("failover", FAILOVER),
    # Gossip's tests only wait.
    Part("gossip", GOSSIP_NODES, schedule=Schedule.WITH_NEXT),
    Part("oracle", ORACLE),
    # These have a minute or less, and would wait about as long for a thread among tests that compute.
    Part("timed", TIMED),
    Part("files", tests_of("Archive"), excluded=TIMED + STORAGE, schedule=Schedule.WITH_NEXT),
    # These compute, but within time limits.
    Part("logic", tests_of("CommitLog Compression"), excluded=STORAGE, width=COMPUTING_WIDTH),
    Part("properties", tests_of("Authorization FuzzCorpus"), excluded=TIMED, width=COMPUTING_WIDTH),
]

SYSTEM = [
    Part("parts"),
    background("planted", PLANTED),
    background("crashes", CRASHES),
    # This fills Go's build cache with gRPC, before tests with many processes need it.
    Part("grpc", GRPC_CLIENTS, width=24 * PROCESSORS),
    # More nodes at once would keep each other waiting for longer than their clients wait, and finish no sooner.
    Part("processes", tests_of("Cluster"), excluded=CLUSTERS, width=3 * PROCESSORS),
    # Many of these have three nodes and several clients. They need only the programs, so they run while the other tests are built.
    Part("python", width=PROCESSORS + 1),
    # A cluster uses a third of a processor, so the suites run in four parts of about equal length.
    Part("clusters-1", EARLY_CLUSTERS, excluded=FAILOVER, schedule=Schedule.WITH_NEXT),
    Part("clusters-2", MIDDLE_CLUSTERS, schedule=Schedule.WITH_NEXT),
    Part("clusters-3", LATE_CLUSTERS, schedule=Schedule.WITH_NEXT),
    Part("clusters-4", CLUSTERS, excluded=EARLY_CLUSTERS + MIDDLE_CLUSTERS + LATE_CLUSTERS + KAFKA),
    # Serf's agents mostly wait.
    Part("serf", SERF, schedule=Schedule.WITH_NEXT),
    # These have many clients, which would slow all other processes down.
    Part("kafka", KAFKA, excluded=ORACLE),
    Part("storage", STORAGE),
    # The tests of the scripts have no time limits, so they run while Kubernetes and its first pods start.
    Part("manual", schedule=Schedule.WITH_NEXT),
    Part("runner", schedule=Schedule.WITH_NEXT),
    Part("shell", schedule=Schedule.WITH_NEXT),
    Part("pods", tests_of("Kubernetes")),
    Part("api-server", API_SERVER),
]

PARTS = BASIC + SYSTEM
KUBERNETES = {"pods", "api-server"}
SCRIPTS = {"runner", "shell"}
REAL_NODES = {part.name for part in PARTS if "ClusterTests" in part.targets} | {"python"}
GROUPS = {
    "basic": {part.name for part in BASIC},
    "system": {part.name for part in SYSTEM},
    "all": {part.name for part in PARTS},
    "unit": {part.name for part in PARTS} - KUBERNETES - SCRIPTS,
    "programs": REAL_NODES | {"logctl", "manual"},
    "clusters": {"clusters-1", "clusters-2", "clusters-3", "clusters-4"},
    "operator": {"operator-1", "operator-2"},
    "scripts": SCRIPTS,
    "kube": KUBERNETES,
}


def named(names: Iterable[str]) -> list[Part]:
    """Returns the parts and the members of the groups with these names, each once, in the order in which they run."""
    known = GROUPS | {part.name: {part.name} for part in PARTS}
    chosen: set[str] = set()
    for name in names:
        if name not in known:
            raise ValueError(f"there is no part '{name}'; there are: {' '.join(known)}")
        chosen |= known[name]
    return [part for part in PARTS if part.name in chosen]


def coverage_problems(parts: Sequence[Part], tests: Sequence[str]) -> Iterator[str]:
    """Names each test that is not in exactly one part, and each pattern that a rename has left without a test."""
    owners: dict[str, list[str]] = {test: [] for test in tests}
    for part in parts:
        selected = part.select(tests)
        for test in selected:
            owners[test].append(part.name)
        for pattern in part.patterns:
            if not Part(part.name, [pattern]).select(selected):
                yield f"no test of the part {part.name} matches {pattern}"
    for test, names in owners.items():
        if len(names) != 1:
            yield f"{test} is in {' and '.join(names) or 'no part'}"
