"""Installs, builds and runs what the chosen parts need. The current directory is the root of the repository."""

import os
import shutil
import subprocess
import time
from collections.abc import Iterable, Sequence
from pathlib import Path

from runner import parts, report
from runner.parts import Part, Schedule
from runner.results import Failure
from runner.steps import FAILURE_LINES, LOW_PRIORITY, PytestStep, Step, SwiftStep, wait

PYTEST = [".venv/bin/python", "-B", "-m", "pytest"]
# pytest ends with this status if it finds no test.
NO_TESTS = 5
# This target has logd, logctl and proglog-operator.
PROGRAM = "CombinedMain"
QUICK_PROGRAMS = Path(".build/quick/release")
# All but the first are links to it.
PROGRAM_NAMES = ["proglog", "logd", "logctl", "kubectl-proglog", "proglog-operator"]
BUILD_PROGRAM = ["hack/quick", "build", "--product", "proglog"]


class Abort(Exception):
    """Nothing more can run."""


def output(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def needed_targets(pattern: str) -> set[str]:
    """Returns the targets to build for the tests that the pattern can match, or "all"."""
    return set(output("hack/choose-tests", "matching-or-none", pattern).split(",")) - {""}


class Run:
    def __init__(self, name: str, narrowing: str, is_release: bool) -> None:
        self._name = name
        self._narrowing = narrowing
        self._is_release = is_release
        self._began = time.monotonic()
        self._steps: list[Step] = []
        self._reports: list[report.StepReport] = []
        self._tests: list[str] = []
        self._has_cluster = False
        self._beside_build: Step | None = None
        self._folder = Path(".build/reports") / name
        shutil.rmtree(self._folder, ignore_errors=True)
        self._folder.mkdir(parents=True)
        # Swift Testing takes any file for a terminal.
        self._variables = {"PATH": f"{Path.cwd()}/.venv/bin:{os.environ['PATH']}", "NO_COLOR": "1"}
        self._programs = os.environ.get("PROGLOG_PROGRAMS") or str(QUICK_PROGRAMS.absolute())
        if is_release:
            self._programs = f"{Path.cwd()}/.build/release"
            self._variables["PROGLOG_PROGRAMS"] = self._programs

    def execute(self, chosen: Sequence[Part], only_targets: set[str] | None = None) -> bool:
        """Returns whether everything passed. A part runs even if one before it has failed."""
        print(f"==> testing {self._name}; the full output is in {self._folder}", flush=True)
        try:
            self._run_parts(self._prepare(chosen, only_targets))
        except (Abort, subprocess.CalledProcessError, KeyboardInterrupt) as error:
            self._record("run", [Failure(str(error) or "it was interrupted", "")])
        finally:
            try:
                Step.stop_all(self._steps)
            finally:
                self._stop_cluster()
        if os.environ.get("STRICT_SKIPS"):
            self._record("skips", report.unlisted_skips(self._reports, Path("hack/allowed-skips.txt").read_text()))
        return self._summarize()

    def _prepare(self, chosen: Sequence[Part], only_targets: set[str] | None) -> list[Part]:
        """Returns the parts that have something to run."""
        is_basic = all(part in parts.BASIC for part in chosen)
        self._require("deps", ["hack/deps", *(["--test"] if is_basic else [])])
        if self._narrowing:
            chosen = [part for part in chosen if part.patterns or (part.name == "python" and self._python_matches())]
        if self._is_release:
            self._require("release", ["hack/build"])
        self._build(chosen, only_targets)
        if self._narrowing or only_targets:
            chosen = [part for part in chosen if not part.patterns or part.select(self._tests, self._narrowing)]
            # Someone waits for these few tests, so those that compute come last and keep their priority.
            chosen = sorted(chosen, key=lambda part: part.schedule is Schedule.BACKGROUND)
        if not chosen:
            raise Abort(f"no test of these parts matches FILTER={self._narrowing}")
        return list(chosen)

    def _python_matches(self) -> bool:
        command = [*PYTEST, "--collect-only", f"--filter={self._narrowing}"]
        variables = {**os.environ, "PROGLOG_PROGRAMS": self._programs}
        return subprocess.run(command, capture_output=True, env=variables).returncode != NO_TESTS

    def _build(self, chosen: Sequence[Part], only_targets: set[str] | None) -> None:
        names = {part.name for part in chosen}
        test_targets = {target for part in chosen for target in part.targets}
        if only_targets:
            test_targets &= only_targets
        if self._narrowing and (matching := needed_targets(self._narrowing)) != {"all"}:
            test_targets &= matching
        targets = needed_targets("|".join(test_targets)) if test_targets else set()
        packs_images = any(part.name in parts.KUBERNETES and part.targets & test_targets for part in chosen)
        if packs_images or names & {"python", "manual"}:
            targets.add(PROGRAM)
        # The check of the parts needs every test. This is also the build that compiles the benchmarks and Simulate.
        if "parts" in names:
            targets = {"all"}
        if not targets:
            return
        if targets == {PROGRAM}:
            self._require("build", BUILD_PROGRAM)
        else:
            prefix = []
            if python := next((part for part in chosen if part.name == "python"), None):
                self._require("programs", BUILD_PROGRAM)
                self._keep_programs()
                output("sync")
                self._beside_build = self._add(self._start(python, []))
                self._beside_build.report.note = "beside the build"
                prefix = [LOW_PRIORITY]
            only = ",".join(sorted(targets))
            self._require("build", [*prefix, "hack/quick", "build", "--build-tests", "--only", only])
            self._tests = output("hack/quick", "run-tests", "--list-tests", "--verbose").splitlines()

    def _keep_programs(self) -> None:
        """Gives Python's tests programs that the next build cannot replace, as it would after an edit."""
        if self._programs == str(QUICK_PROGRAMS.absolute()):
            folder = QUICK_PROGRAMS.with_name("tested")
            shutil.rmtree(folder, ignore_errors=True)
            folder.mkdir()
            for name in PROGRAM_NAMES:
                shutil.copy(QUICK_PROGRAMS / name, folder, follow_symlinks=False)
            self._programs = str(folder.absolute())

    def _finish_build(self) -> None:
        if self._beside_build:
            wait([self._beside_build], self._steps)
        # The build has left gigabytes for the disk to write, behind which every fdatasync of the tests would wait.
        output("sync")

    def _run_parts(self, chosen: Sequence[Part]) -> None:
        foreground: list[Step] = []
        first = next(
            (part for part in chosen if part.schedule is not Schedule.BACKGROUND and part.name != "parts"), None
        )
        for position, part in enumerate(chosen):
            if part is first:
                self._finish_build()
            if part.name == "python" and self._beside_build:
                continue
            if part.name == "parts":
                problems = "\n".join(parts.coverage_problems(parts.PARTS, self._tests))
                self._record("parts", [Failure("hack/runner/parts.py is out of date", problems)] if problems else [])
                continue
            if part.name in parts.KUBERNETES and not self._has_cluster and not self._start_cluster():
                break
            if part.schedule is Schedule.BACKGROUND:
                has_foreground = any(other.schedule is not Schedule.BACKGROUND for other in chosen[position:])
                step = self._add(self._start(part, [LOW_PRIORITY] if has_foreground else []))
                step.report.note = "in the background" if has_foreground else ""
                continue
            foreground.append(self._add(self._start(part, [])))
            if part.schedule is Schedule.WITH_NEXT and parts.PARTS[parts.PARTS.index(part) + 1] in chosen:
                foreground[-1].report.note = "beside the next part"
            else:
                wait(foreground, self._steps)
        # Even without work, Kubernetes takes half a processor from the tests that still run.
        self._stop_cluster()
        if any(step.is_running for step in self._steps):
            began = time.monotonic()
            wait(self._steps)
            self._reports.append(report.StepReport("waiting", time.monotonic() - began, note="for the background"))

    def _start(self, part: Part, prefix: list[str]) -> Step:
        match part.name:
            case "python":
                command = [*PYTEST, f"--numprocesses={part.width}", "--dist=loadscope"]
                command += [f"--filter={self._narrowing}"] if self._narrowing else []
                variables = self._variables | {"PROGLOG_PROGRAMS": self._programs}
                return PytestStep(part.name, self._folder, command, variables)
            case "runner":
                return PytestStep(part.name, self._folder, [*PYTEST, "hack/tests"], self._variables)
            case "manual":
                return Step(part.name, self._folder, ["hack/test-manual", self._programs])
            case "shell":
                return Step(part.name, self._folder, ["hack/test-scripts"])
        command = [*prefix, "hack/quick", "run-tests", *part.arguments(self._narrowing)]
        expected = part.select(self._tests, self._narrowing)
        return SwiftStep(part.name, self._folder, command, self._variables, expected, part.width)

    def _start_cluster(self) -> bool:
        # A start that fails halfway leaves something to stop, too.
        self._has_cluster = True
        configuration = "release" if self._is_release else "quick"
        if not self._passes("kube-up", ["hack/test-cluster", "start", str(self._folder), configuration]):
            return False
        lines = (self._folder / "cluster.env").read_text().splitlines()
        self._variables |= dict(line.split("=", 1) for line in lines)
        return True

    def _stop_cluster(self) -> None:
        if self._has_cluster and not os.environ.get("KEEP"):
            self._passes("kube-down", ["hack/test-cluster", "stop", str(self._folder)])
        self._has_cluster = False

    def _add(self, step: Step) -> Step:
        self._steps.append(step)
        self._reports.append(step.report)
        return step

    def _passes(self, name: str, command: Sequence[str]) -> bool:
        step = self._add(Step(name, self._folder, command))
        wait([step], self._steps)
        return not step.report.failures

    def _require(self, name: str, command: Sequence[str]) -> None:
        if not self._passes(name, command):
            raise Abort(f"no further test ran, because the step '{name}' failed")

    def _record(self, name: str, failures: Iterable[Failure]) -> None:
        """Reports a check that needs no process."""
        step = report.StepReport(name, failures=list(failures))
        self._reports.append(step)
        print("\n".join(report.describe(name, each, FAILURE_LINES) for each in step.failures) or report.row(step))

    def _summarize(self) -> bool:
        total = report.StepReport(
            "in all",
            seconds=time.monotonic() - self._began,
            processor_seconds=sum(step.processor_seconds for step in self._reports),
            results=[result for step in self._reports for result in step.results],
            failures=[failure for step in self._reports for failure in step.failures],
        )
        files = {
            "summary.txt": report.summary(self._reports),
            "steps.txt": report.section(f"steps of {self._name}", [*map(report.row, [*self._reports, total])]),
            "failures.txt": report.repeated_failures(self._reports),
            "tests.tsv": report.table_of_tests(self._reports),
        }
        for name, text in files.items():
            (self._folder / name).write_text(text)
        print(files["summary.txt"] + files["failures.txt"])
        print(report.row(total), flush=True)
        return not total.failures
