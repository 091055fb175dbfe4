"""Lists the stages of hack/release-check. The current directory is the root of the repository."""

import secrets
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

# These are pathspecs of git.
CODE = ["Package.swift", "Sources", "Tests/TestSupport", "hack/build", "hack/quick*", "hack/toolchain.sh"]
DEPLOYED = [".", ":!*.md", ":!Fuzzing"]
PAGES_THAT_RUN = {
    "install": ["docs/quickstart.md", "docs/operating/standalone.md"],
    "package": ["README.md", "Sources/Clients/ProgLogClient/ProgLogClient.docc"],
    "kind": [
        "README.md",
        "docs/quickstart.md",
        "docs/kubernetes/install.md",
        "docs/operating/production.md",
        "docs/kubernetes/teams.md",
        "docs/kubernetes/queue-resource.md",
        "docs/using/application-tests.md",
    ],
}

PROGRAMS = ".build/release"
SIMULATIONS = {
    "node": ["node"],
    "queues": ["node", "--queues"],
    "retention": ["retention"],
    "log": ["log"],
    "cluster": ["cluster"],
    "merge": ["merge"],
    "gossip": ["gossip"],
}
# Two rounds scale the log up and down.
KIND_ROUNDS = 2
UPGRADED_BYTES = 256 << 20
# A seed of this size is new, and still short enough to type.
SEED_BITS = 40


@dataclass(frozen=True)
class Stage:
    name: str
    command: Sequence[str]
    # These stages prepare this one. They are incremental, so they run whenever it does.
    needs: Sequence[str] = ()
    # A result holds until a file changes that one of these lists of pathspecs matches.
    inputs: Sequence[Sequence[str]] = (CODE,)
    variables: Mapping[str, str] = field(default_factory=dict)
    # A campaign only computes, so several run side by side.
    is_campaign: bool = False
    # The table shows the last match of this expression in the output. A stage without a match has not done its work.
    evidence: str = ""


def last_release() -> str:
    lines = Path("hack/releases.txt").read_text().splitlines()
    return [line.split()[0] for line in lines if line.strip() and not line.startswith("#")][-1]


def builds() -> list[Stage]:
    return [
        Stage("deps", ["hack/deps"]),
        Stage("build", ["hack/build"], ["deps"]),
        Stage("build-simulators", ["hack/build", "Simulate"], ["deps"]),
        Stage("build-tests", ["hack/quick", "build", "--build-tests"], ["deps"]),
    ]


def deployments() -> list[Stage]:
    def stage(name: str, command: list[str], needs: list[str], evidence: str = "", **variables: str) -> Stage:
        variables["PROGLOG_PROGRAMS"] = str(Path.cwd() / PROGRAMS)
        inputs = [DEPLOYED, PAGES_THAT_RUN[name]] if name in PAGES_THAT_RUN else [DEPLOYED]
        return Stage(name, command, needs, inputs, variables, evidence=evidence)

    upgrade = ["hack/test-upgrade", last_release()]
    return [
        stage("images", ["hack/image", "--engine", "none", "--check-size"], ["build"], r"\d+ of at most \d+ bytes"),
        stage("install", ["hack/test-install", f"{PROGRAMS}/proglog"], ["build"]),
        stage("package", ["hack/test-package"], ["build"]),
        stage("kind", ["hack/test-kind"], ["build"], ROUNDS=str(KIND_ROUNDS)),
        stage("upgrade-data", upgrade, ["build"], PARTS="data", BYTES=str(UPGRADED_BYTES)),
        stage("upgrade-processes", upgrade, ["build"], PARTS="processes"),
        stage("upgrade-kube", upgrade, ["build", "build-tests"], PARTS="kube"),
        stage("upgrade-kind", upgrade, ["build"], PARTS="kind"),
    ]


def campaigns(minutes: int) -> list[Stage]:
    seeds = r"seeds \d+ to \d+"

    def simulation(name: str, arguments: list[str]) -> Stage:
        command = [f"{PROGRAMS}/Simulate", *arguments, "--minutes", str(minutes)]
        return Stage(f"simulate-{name}", command, ["build-simulators"], is_campaign=True, evidence=seeds)

    def test(name: str, pattern: str, folder: str, evidence: str, **variables: str) -> Stage:
        command = ["hack/quick", "run-tests", "--filter", pattern]
        return Stage(name, command, ["build-tests"], [[*CODE, folder]], variables, is_campaign=True, evidence=evidence)

    seconds = str(60 * minutes)
    seed = str(secrets.randbits(SEED_BITS))
    traces = {"PROGLOG_TRACE_SECONDS": seconds, "PROGLOG_TRACE_FIRST": seed}
    mutations = {"MUTATION_SECONDS": seconds, "MUTATION_SEED": seed}
    fuzzers = sorted({path.parent.name for path in Path("Fuzzing").glob("*/Fuzzer.swift")} - {"Driver"})
    return [
        *(simulation(name, arguments) for name, arguments in SIMULATIONS.items()),
        test("simulate-operator", r"^OperatorTests\.TraceTests/traces\(", "Tests/OperatorTests", seeds, **traces),
        *(
            test(f"fuzz-{name}", "mutationsPass", "Fuzzing", r"\d+ inputs from seed \d+", MUTATE=name, **mutations)
            for name in fuzzers
        ),
    ]


def all_stages(minutes: int) -> list[Stage]:
    """Returns the stages in the order in which they run. Each comes after those that it needs."""
    return builds() + deployments() + campaigns(minutes)


def named(names: Sequence[str], known: Sequence[Stage]) -> list[Stage]:
    """A name is that of a stage, or else the first word of several."""
    chosen: list[Stage] = []
    for name in names:
        matches = [stage for stage in known if stage.name == name]
        matches = matches or [stage for stage in known if stage.name.startswith(f"{name}-")]
        if not matches:
            raise ValueError(f"there is no stage '{name}'; there are: {' '.join(stage.name for stage in known)}")
        chosen += matches
    return chosen


def with_needs(chosen: Sequence[Stage], known: Sequence[Stage]) -> list[Stage]:
    names = {stage.name for stage in chosen}
    for stage in reversed(known):
        if stage.name in names:
            names.update(stage.needs)
    return [stage for stage in known if stage.name in names]
