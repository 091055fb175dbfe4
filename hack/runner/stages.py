"""Lists the stages of hack/release-check. The current directory is the root of the repository."""

import secrets
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from runner import inputs, machine
from runner.inputs import PYTHON_TESTS, QUICK_BUILD, RELEASE_BUILD, SCENARIOS, Inputs, files
from runner.machine import KAFKA, ROOT, SEAWEEDFS, Requirement
from runner.parts import PROCESSORS

# This word names all long stages.
LONG = "long"
PROGRAMS = ".build/release"
QUICK_PROGRAMS = ".build/quick/release"
PYTHON = [".venv/bin/python3", "-B"]
# Each simulation has its arguments, and the number of seeds of its long stage.
SIMULATIONS = {
    "node": (["node"], 20_000),
    "queues": (["node", "--queues"], 20_000),
    "retention": (["retention"], 20_000),
    "log": (["log"], 20_000),
    "cluster": (["cluster"], 100_000),
    "merge": (["merge"], 100_000),
    "gossip": (["gossip"], 2_000),
}
OPERATOR_SEEDS = 100_000
SEEDS_RUN = r"seeds \d+ to \d+"
# The slowest targets would take days for their ten million inputs.
SECONDS_PER_FUZZ_TARGET = 15 * 60
# Two rounds scale the log up and down.
KIND_ROUNDS = 2
UPGRADED_BYTES = 256 << 20
# A seed of this size is new, and still short enough to type.
SEED_BITS = 40
# A long stage gets these environment variables only if it is listed here, and its result then holds only for their values.
SETTINGS = {
    "openapi": ["SEED", "EXAMPLES"],
    "schemas": ["SEED", "ROUNDS", "KARAPACE", "CONFLUENT_JARS"],
    "crash": ["ROUNDS"],
    "cluster-faults": ["ROUNDS", "SEED"],
    "kafka-faults": ["ROUNDS", "SEED", "LOGS"],
    "follower-faults": ["FAULT"],
    "power-faults": ["ROUNDS"],
    "greedy": ["SECONDS", "ONLY", "MEBIBYTES", "NICE", "CGROUP", "LOGS"],
    "mirror": ["ROUNDS", "FILTER", "LOGS"],
    "tier": ["GB", "SECONDS_AWAY"],
    "long-kind": ["ROUNDS"],
}


@dataclass(frozen=True)
class Stage:
    name: str
    command: Sequence[str]
    # A result holds until one of these files changes.
    inputs: Inputs
    # These stages prepare this one. They are incremental, so they run whenever it does.
    needs: Sequence[str] = ()
    variables: Mapping[str, str] = field(default_factory=dict)
    requirements: Sequence[Requirement] = ()
    # The table shows the last match of this expression in the output. A stage without a match has not done its work.
    evidence: str = ""
    # A campaign only computes, so several run side by side.
    is_campaign: bool = False
    # A long stage runs only if it is asked for.
    is_long: bool = False
    # Those of its SETTINGS that the user has given.
    settings: Mapping[str, str] = field(default_factory=dict)


def releases() -> list[str]:
    lines = Path("hack/releases.txt").read_text().splitlines()
    return [line.split()[0] for line in lines if line.strip() and not line.startswith("#")]


def fuzzers() -> list[str]:
    return sorted({path.parent.name for path in Path("Fuzzing").glob("*/Fuzzer.swift")} - {"Driver"})


def release_programs() -> dict[str, str]:
    return {"PROGLOG_PROGRAMS": str(Path.cwd() / PROGRAMS)}


def builds() -> list[Stage]:
    return [
        Stage("deps", ["hack/deps"], inputs.DEPENDENCIES + inputs.TOOLCHAIN),
        Stage("build", ["hack/build"], RELEASE_BUILD, ["deps"]),
        Stage("build-simulators", ["hack/build", "Simulate"], RELEASE_BUILD + inputs.SIMULATORS, ["deps"]),
        Stage("build-tests", ["hack/quick", "build", "--build-tests"], QUICK_BUILD + inputs.ALL_SWIFT, ["deps"]),
    ]


def deployments() -> list[Stage]:
    def stage(name: str, command: list[str], used: Inputs, *required: Requirement, **variables: str) -> Stage:
        return Stage(name, command, RELEASE_BUILD + used, ["build"], release_programs() | variables, required)

    def upgrade(part: str, *required: Requirement, **variables: str) -> Stage:
        last = releases()[-1]
        command, used = ["hack/test-upgrade", last], inputs.upgrade(part)
        return stage(f"upgrade-{part}", command, used, machine.commit(last), *required, PARTS=part, **variables)

    images = stage("images", ["hack/image", "--engine", "none", "--check-size"], inputs.IMAGES)
    return [
        replace(images, evidence=r"\d+ of at most \d+ bytes"),
        stage("install", ["hack/test-install", f"{PROGRAMS}/proglog"], inputs.INSTALL, ROOT),
        stage("package", ["hack/test-package"], inputs.PACKAGE),
        stage("kind", ["hack/test-kind"], inputs.KIND_TEST, ROOT, ROUNDS=str(KIND_ROUNDS)),
        upgrade("data", BYTES=str(UPGRADED_BYTES)),
        upgrade("processes"),
        replace(upgrade("kube", ROOT), needs=["build", "build-tests"]),
        upgrade("kind", ROOT),
    ]


def campaigns(minutes: int) -> list[Stage]:
    def simulation(name: str, arguments: list[str]) -> Stage:
        command = [f"{PROGRAMS}/Simulate", *arguments, "--minutes", str(minutes)]
        used = RELEASE_BUILD + inputs.SIMULATORS
        return Stage(f"simulate-{name}", command, used, ["build-simulators"], evidence=SEEDS_RUN, is_campaign=True)

    def test(name: str, pattern: str, used: Inputs, evidence: str, **variables: str) -> Stage:
        command = ["hack/quick", "run-tests", "--filter", pattern]
        return Stage(name, command, QUICK_BUILD + used, ["build-tests"], variables, evidence=evidence, is_campaign=True)

    def fuzzer(name: str) -> Stage:
        used = inputs.fuzzer(name) + files("Fuzzing/CorpusTests.swift")
        return test(f"fuzz-{name}", "mutationsPass", used, r"\d+ inputs from seed \d+", MUTATE=name, **mutations)

    seconds = str(60 * minutes)
    seed = str(secrets.randbits(SEED_BITS))
    traces = {"PROGLOG_TRACE_SECONDS": seconds, "PROGLOG_TRACE_FIRST": seed}
    mutations = {"MUTATION_SECONDS": seconds, "MUTATION_SEED": seed}
    return [
        *(simulation(name, arguments) for name, (arguments, _) in SIMULATIONS.items()),
        test("simulate-operator", r"^OperatorTests\.TraceTests/traces\(", inputs.TRACES, SEEDS_RUN, **traces),
        *map(fuzzer, fuzzers()),
    ]


def long_builds() -> list[Stage]:
    return [
        Stage("deps-all", ["hack/deps", "--all"], inputs.DEPENDENCIES + inputs.TOOLCHAIN),
        Stage("build-quick", ["hack/quick", "build", "--product", "proglog"], QUICK_BUILD, ["deps"]),
        Stage("build-debug", ["swift", "build"], inputs.SOURCES + inputs.ALL_SWIFT, ["deps"]),
    ]


def long_suites() -> Iterator[Stage]:
    """These run the everyday tests at full length, or with another build."""
    full = {"PROGLOG_LONG_TESTS": "1"}
    tests = inputs.all_tests()
    pods = inputs.pod_tests() + inputs.TEST_RUNNER
    pods += files("hack/test-cluster", "Tests/Alerts", "Tests/KubernetesClientTests")
    scripts = files("hack", ".ci", ".github", "Makefile", "Dockerfile", ".dockerignore", "packaging", "LICENSE")
    programs = RELEASE_BUILD + inputs.MANUAL_PAGES + inputs.PYTEST + inputs.CHARTS
    programs += inputs.python("Tests/ClusterTests", "Tests/LogctlTests")

    everything = tests + inputs.ALL_SWIFT
    yield Stage("unit", ["hack/test", "unit", "scripts"], everything + scripts, [], full, [KAFKA, ROOT])
    yield Stage("swiftpm", ["swift", "test"], everything, ["build-debug"])
    yield Stage("kube", ["hack/test", "kube"], pods, [], full, [KAFKA, ROOT])
    yield Stage("release", ["hack/test", "programs", "kube"], programs + pods, [], {"CONFIGURATION": "release"}, [ROOT])
    for name in ("thread", "address"):
        used = tests + files("hack/sanitize", f"hack/{name}-sanitizer*")
        yield Stage(f"sanitize-{name}", ["hack/sanitize", name], used, requirements=[ROOT])


def scenarios(given: Mapping[str, str]) -> Iterator[Stage]:
    """Each of these tests one feature, or one kind of fault."""
    programs = {"LOGD": f"{PROGRAMS}/logd", "LOGCTL": f"{PROGRAMS}/logctl", "PYTHONPATH": PYTHON_TESTS}
    seed = {"PROGLOG_CLUSTER_SEED": given["SEED"]} if "SEED" in given else {}
    logs = {"PROGLOG_KAFKA_LOGS": given["LOGS"]} if "LOGS" in given else {}

    def comparison(name: str, script: str, count: str) -> Stage:
        path = f"{PYTHON_TESTS}/{script}"
        command = [*PYTHON, path, f"{QUICK_PROGRAMS}/logd", f"{QUICK_PROGRAMS}/logctl", given.get("SEED", "1"), count]
        return Stage(name, command, QUICK_BUILD + inputs.python(path), ["build-quick"])

    def swift(name: str, pattern: str, used: Inputs, *required: Requirement, **variables: str) -> Stage:
        return Stage(name, ["hack/quick", "test", "--filter", pattern], used, [], variables, required)

    def python(name: str, script: str, arguments: list[str], *required: Requirement) -> Stage:
        used = RELEASE_BUILD + inputs.python(script)
        return Stage(name, [*PYTHON, script, *arguments], used, ["build"], programs, required)

    def with_java(stage: Stage) -> Stage:
        return replace(stage, inputs=stage.inputs + files(f"{SCENARIOS}/Tail.java"))

    yield comparison("openapi", "http_openapi.py", given.get("EXAMPLES", "1000"))
    yield comparison("schemas", "schema_comparison.py", given.get("ROUNDS", "5"))

    used = QUICK_BUILD + inputs.TEST_SUPPORT + files("Tests/ClusterTests/*.swift")
    yield swift("crash", "ClusterTests.CrashTests", used, PROGLOG_CRASH_ROUNDS=given.get("ROUNDS", "200"))
    variables = {"PROGLOG_CLUSTER_ROUNDS": given.get("ROUNDS", "100")} | seed | release_programs()
    used = inputs.CLUSTER_TESTS + RELEASE_BUILD + files("docs/reference/kafka-differences.md", "docs/using/queues.md")
    faults = swift("cluster-faults", "ClusterTests.ReplicationTests", used, ROOT, **variables)
    yield replace(faults, needs=["build"])
    variables = {"PROGLOG_KAFKA_FAULTS": given.get("ROUNDS", "300")} | seed | logs
    yield swift("kafka-faults", "ClusterTests.*UnderFaults", inputs.CLUSTER_TESTS, ROOT, **variables)
    variables = {"PROGLOG_MONITORING": str(Path.cwd() / "manifests/monitoring")}
    used = inputs.CLUSTER_TESTS + files("manifests/monitoring")
    yield swift("monitoring", "ClusterTests.ReplicationTests/MetricsTests", used, KAFKA, **variables)

    yield with_java(python("disk-faults", f"{SCENARIOS}/half_broken_disk.py", [], ROOT))
    yield with_java(python("follower-faults", f"{SCENARIOS}/follower_faults.py", [".build"], ROOT))
    yield python("power-faults", f"{SCENARIOS}/power_cuts.py", [], ROOT)
    yield python("greedy", f"{SCENARIOS}/greedy_user.py", [given.get("SECONDS", "60")])
    narrowing = ["-k", given["FILTER"]] if "FILTER" in given else []
    mirror = python("mirror", f"{PYTHON_TESTS}/mirror_from_kafka.py", narrowing, KAFKA)
    yield replace(mirror, evidence=r"Ran [1-9]\d* tests?")
    yield python("tier", f"{SCENARIOS}/tier_load.py", [given.get("GB", "20")], SEAWEEDFS, ROOT)


def long_forms() -> Iterator[Stage]:
    """Each of these has a shorter form among the default stages."""
    yield Stage("long-kind", ["hack/test-kind"], QUICK_BUILD + RELEASE_BUILD + inputs.KIND_TEST, requirements=[ROOT])
    *older, last = releases()
    stopped = inputs.upgrade("stopped")
    for commit in older:
        command = ["hack/test-upgrade", commit]
        required = [machine.commit(commit)]
        yield Stage(f"long-upgrade-{commit}", command, stopped, variables={"PARTS": "stopped"}, requirements=required)
    used = stopped + inputs.upgrade("processes") + inputs.upgrade("kube")
    yield Stage(f"long-upgrade-{last}", ["hack/test-upgrade", last], used, requirements=[machine.commit(last), ROOT])
    for name, (arguments, seeds) in SIMULATIONS.items():
        command = [f"{PROGRAMS}/Simulate", *arguments, "--seeds", str(seeds)]
        used = RELEASE_BUILD + inputs.SIMULATORS
        yield Stage(f"long-simulate-{name}", command, used, ["build-simulators"], evidence=SEEDS_RUN)
    command = ["make", "simulate", "WHAT=operator", f"SEEDS={OPERATOR_SEEDS}"]
    yield Stage("long-simulate-operator", command, inputs.SOURCES + inputs.TRACES + files("Makefile"))
    command = ["hack/fuzz", "--seconds", str(SECONDS_PER_FUZZ_TARGET), "--jobs", str(PROCESSORS)]
    for name in fuzzers():
        used = inputs.SOURCES + inputs.fuzzer(name) + files("hack/fuzz", "Fuzzing/Driver")
        yield Stage(f"long-fuzz-{name}", command, used, variables={"FOLDERS": name})


def long_stages(given: Mapping[str, str]) -> Iterator[Stage]:
    yield from (replace(stage, is_long=True) for stage in long_builds())
    for stage in (*long_suites(), *scenarios(given), *long_forms()):
        settings = {name: given[name] for name in SETTINGS.get(stage.name, []) if name in given}
        # Some tests pass over a program that is missing, so each stage gets all of them.
        yield replace(stage, needs=["deps-all", *stage.needs], is_long=True, settings=settings)


def all_stages(minutes: int, given: Mapping[str, str]) -> list[Stage]:
    """Returns the stages in the order in which they run. Each comes after those that it needs.

    The campaigns come before the long stages, some of which build the test program anew with fewer tests.
    """
    return [*builds(), *deployments(), *campaigns(minutes), *long_stages(given)]


def named(names: Sequence[str], known: Sequence[Stage]) -> list[Stage]:
    """A name is LONG, that of a stage, or else the first words of several."""
    builders = {name for stage in known for name in stage.needs}
    groups = {stage.name: [stage] for stage in known}
    groups[LONG] = [stage for stage in known if stage.is_long and stage.name not in builders]
    chosen: set[str] = set()
    for name in names:
        matches = groups.get(name) or [stage for stage in known if stage.name.startswith(f"{name}-")]
        if not matches:
            raise ValueError(f"there is no stage '{name}'; there are: {' '.join(stage.name for stage in known)}")
        chosen.update(stage.name for stage in matches)
    return [stage for stage in known if stage.name in chosen]


def with_needs(chosen: Sequence[Stage], known: Sequence[Stage]) -> list[Stage]:
    names = {stage.name for stage in chosen}
    for stage in reversed(known):
        if stage.name in names:
            names.update(stage.needs)
    return [stage for stage in known if stage.name in names]
