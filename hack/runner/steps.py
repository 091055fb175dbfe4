"""Runs commands with their output in files, and prints only their progress and their failures."""

import json
import os
import re
import signal
import subprocess
import time
from collections.abc import Mapping, Sequence
from pathlib import Path

from runner import report
from runner.results import Failure, Outcome, SwiftEvents, read_junit

LOW_PRIORITY = "hack/low-priority"
POLL_SECONDS = 0.1
PROGRESS_SECONDS = 60
PROGRESS_CHARACTERS = 100
# A failure is shown with this many lines when it happens. The log has all of them.
FAILURE_LINES = 60
# A command that is told to stop has this long to clean up, and is then killed.
STOP_SECONDS = 20
# Compilers, Swift's runtime and hack/test-scripts mark causes so, and may print much more after them.
CAUSE = re.compile(r"\berror: |Precondition failed|\*\*\* |^FAILED ")
COLOUR = re.compile(r"\x1b\[[0-9;]*[A-Za-z]")

_caught_signals: set[int] = set()


def catch_interruptions() -> None:
    """Makes `wait` raise KeyboardInterrupt after a signal. Raised anywhere else, it could lose a step that just began."""
    # A shell's background job ignores some of these, and its children would too. Tests send them to their programs.
    numbers = [signal.SIGINT, signal.SIGQUIT, signal.SIGTERM]
    # The terminal's signals do not reach the steps. Under nohup, the run outlives its terminal.
    if signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN:
        numbers.append(signal.SIGHUP)
    for number in numbers:
        signal.signal(number, lambda caught, _: _caught_signals.add(caught))


class Tail:
    """Reads the complete lines that a file has gained."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._position = 0

    def read(self) -> list[str]:
        if not self._path.exists():
            return []
        with self._path.open("rb") as file:
            file.seek(self._position)
            lines = file.read().split(b"\n")[:-1]
        self._position += sum(len(line) + 1 for line in lines)
        return [line.decode(errors="replace") for line in lines]


class Step:
    """A running command, which passes if its exit status is 0."""

    def __init__(
        self, name: str, folder: Path, command: Sequence[str], variables: Mapping[str, str] | None = None
    ) -> None:
        self.report = report.StepReport(name)
        self.log = folder / f"{name}.log"
        self._tail = Tail(self.log)
        self._last_line = ""
        self._began = time.monotonic()
        # The output goes to a file and not a pipe, because a daemon that inherited a pipe would keep it open.
        with self.log.open("wb") as log:
            environment = {**os.environ, **(variables or {})}
            # That script starts its own group. If it led one already, setsid(1) would fork, and its child would escape.
            group = None if command[0] == LOW_PRIORITY else 0
            self._process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment, process_group=group
            )

    @property
    def is_running(self) -> bool:
        return self._process.returncode is None

    def poll(self) -> None:
        if not self.is_running:
            return
        has_ended, status, usage = os.wait4(self._process.pid, os.WNOHANG)
        self.report.seconds = time.monotonic() - self._began
        self._follow(self._tail.read())
        if has_ended:
            self._process.returncode = os.waitstatus_to_exitcode(status)
            self.report.processor_seconds = usage.ru_utime + usage.ru_stime
            self._conclude(self._process.returncode)
            print(report.row(self.report), flush=True)

    @staticmethod
    def stop_all(steps: Sequence["Step"], seconds: float = STOP_SECONDS) -> None:
        """Prints only after all have ended, because printing fails if the terminal or the pipe has closed."""
        running = [step for step in steps if step.is_running]
        deadline = time.monotonic() + seconds
        # A script does not pass a signal on to the command that it waits for, so the whole process group gets it.
        for step in running:
            step._signal_group(signal.SIGTERM)
        for step in running:
            while step._signal_group(0) and time.monotonic() < deadline:
                time.sleep(POLL_SECONDS)
                step._process.poll()
            step._signal_group(signal.SIGKILL)
            step._process.kill()
            step._process.wait()
        for step in running:
            step._fail(Failure("it was interrupted", step.progress()))

    def progress(self) -> str:
        return COLOUR.sub("", self._last_line)[:PROGRESS_CHARACTERS]

    def _signal_group(self, number: int) -> bool:
        """Returns whether the group still has a process."""
        try:
            os.killpg(self._process.pid, number)
        except ProcessLookupError:
            return False
        return True

    def _follow(self, lines: list[str]) -> None:
        self._last_line = next(filter(None, reversed(lines)), self._last_line)

    def _conclude(self, status: int) -> None:
        if status != 0:
            self._fail_from_log(status)

    def _fail(self, failure: Failure) -> None:
        # An expectation in a loop may fail thousands of times.
        if all(known.subject != failure.subject for known in self.report.failures):
            print(report.describe(self.report.name, failure, FAILURE_LINES), flush=True)
        self.report.failures.append(failure)

    def _fail_from_log(self, status: int) -> None:
        lines = COLOUR.sub("", self.log.read_text(errors="replace")).splitlines()
        if len(lines) > FAILURE_LINES:
            causes = [line for line in lines if CAUSE.search(line)]
            details = lines[lines.index(causes[0]) :][: FAILURE_LINES // 2] if causes else []
            lines = list(dict.fromkeys([*causes, *details, *lines[-FAILURE_LINES // 2 :]]))
        ending = f"signal {-status}" if status < 0 else f"status {status}"
        self._fail(Failure(f"it ended with {ending}, see {self.log}", "\n".join(lines)))


class SwiftStep(Step):
    """A run of Swift Testing, which passes if it runs exactly the expected tests and none fails."""

    def __init__(
        self,
        name: str,
        folder: Path,
        command: Sequence[str],
        variables: Mapping[str, str],
        expected: Sequence[str],
        width: int | None,
    ) -> None:
        stream = folder / f"{name}.jsonl"
        self._stream = Tail(stream)
        self._events = SwiftEvents(width)
        self._expected = set(expected)
        self._python_causes: list[str] = []
        options = ["--event-stream-output-path", str(stream), "--event-stream-version", SwiftEvents.VERSION]
        if width:
            options += ["--experimental-maximum-parallelization-width", str(width)]
        super().__init__(name, folder, [*command, *options], variables)

    def progress(self) -> str:
        done = sum(result.outcome is not Outcome.UNFINISHED for result in self.report.results)
        oldest = [f"running {self._events.results[test].test}" for test in self._events.running[:1]]
        return ", ".join([f"{done} of {len(self._expected)} tests", *oldest])

    def _follow(self, lines: list[str]) -> None:
        # The tests' ChildProcess prints these, because a test's own message may have only a part of a script's errors.
        self._python_causes += re.findall(r"Python failed: (.*)", "\n".join(lines))
        for line in self._stream.read():
            if failure := self._events.take(json.loads(line)):
                self._fail(failure)
        self.report.results = list(self._events.results.values())

    def _conclude(self, status: int) -> None:
        if not self._events.has_ended or (status != 0 and not self.report.failures):
            self._fail_from_log(status)
            if self._events.running:
                self._fail(Failure("these tests were running", "\n".join(self._events.running)))
        elif difference := self._expected ^ self._events.results.keys():
            lines = [f"{'missing' if test in self._expected else 'extra'}: {test}" for test in sorted(difference)]
            self._fail(Failure("it ran other tests than the part has", "\n".join(lines)))
        if self.report.failures and self._python_causes:
            self._fail(Failure("Python scripts failed", "\n".join(self._python_causes)))


class PytestStep(Step):
    """A run of pytest. It writes the causes of failures only at its end, so until then they are just named."""

    def __init__(self, name: str, folder: Path, command: Sequence[str], variables: Mapping[str, str]) -> None:
        self._junit = folder / f"{name}.xml"
        self._percentage = "0%"
        super().__init__(name, folder, [*command, "--verbose", f"--junitxml={self._junit}"], variables)

    def progress(self) -> str:
        return f"{self._percentage} of the tests"

    def _follow(self, lines: list[str]) -> None:
        for line in lines:
            if share := re.search(r"\[ *(\d+%)\]", line):
                self._percentage = share[1]
                if re.search(r" (SUBFAILED|FAILED|ERROR)\b", line):
                    print(f"FAILED {self.report.name}: {line}", flush=True)

    def _conclude(self, status: int) -> None:
        if self._junit.exists():
            self.report.results, failures = read_junit(self._junit.read_text())
            for failure in failures:
                self._fail(failure)
        if not self.report.failures and (status != 0 or not self.report.results):
            self._fail_from_log(status)


def wait(awaited: Sequence[Step], others: Sequence[Step] = ()) -> None:
    """Waits for some steps. It follows the others too, so that their failures show at once."""
    next_progress = time.monotonic() + PROGRESS_SECONDS
    while running := [step for step in awaited if step.is_running]:
        if time.monotonic() >= next_progress:
            next_progress += PROGRESS_SECONDS
            for step in running:
                elapsed = report.duration(step.report.seconds)
                print(f"...    {step.report.name:12} {elapsed:>6} {step.progress()}", flush=True)
        time.sleep(POLL_SECONDS)
        if _caught_signals:
            _caught_signals.clear()
            raise KeyboardInterrupt
        for step in dict.fromkeys([*running, *others]):
            step.poll()
