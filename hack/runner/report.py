"""Turns the outcomes of steps into the text that a person reads."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field

from runner.results import Failure, Outcome, Result

# A test or a part that takes less is not worth a look.
SLOW_TEST_SECONDS = 5
SLOW_PART_SECONDS = 60
# Parts differ in priority and in how many tests share the processors, so only times within a part can be compared.
SLOWEST_PER_PART = 3
# Often only the end of a CI log is kept, so the failures that are repeated there have to be short.
REPEATED_FAILURES_PER_STEP = 5
REPEATED_LINES = 12
LINE_CHARACTERS = 400


@dataclass
class StepReport:
    name: str
    seconds: float = 0
    # This counts the step's process and the children that it waited for, so it leaves out pods.
    processor_seconds: float = 0
    note: str = ""
    results: list[Result] = field(default_factory=list)
    failures: list[Failure] = field(default_factory=list)


def duration(seconds: float) -> str:
    return "{}:{:02}".format(*divmod(round(seconds), 60))


def counts(results: Iterable[Result]) -> list[str]:
    outcomes = [result.outcome for result in results]
    return [f"{outcomes.count(outcome)} {outcome.value}" for outcome in Outcome if outcome in outcomes]


def row(step: StepReport) -> str:
    times = f"{duration(step.seconds):>6} wall {duration(step.processor_seconds):>6} processor"
    remarks = ", ".join(filter(None, [*counts(step.results), step.note]))
    return f"{'FAILED' if step.failures else 'ok':6} {step.name:12} {times}  {remarks}".rstrip()


def describe(step: str, failure: Failure, most_lines: int) -> str:
    """Shortens a long message in the middle: Swift names the cause first, and Python last."""
    lines = [line[:LINE_CHARACTERS] for line in failure.message.splitlines() if line.strip()]
    if len(lines) > most_lines:
        half = most_lines // 2
        lines[half:-half] = [f"[{len(lines) - 2 * half} more lines]"]
    return "\n    ".join([f"FAILED {step}: {failure.subject}", *lines])


def skipped(steps: Sequence[StepReport]) -> list[Result]:
    return [result for step in steps for result in step.results if result.outcome is Outcome.SKIPPED]


def unlisted_skips(steps: Sequence[StepReport], listing: str) -> Iterator[Failure]:
    """Checks the skipped tests against the text of hack/allowed-skips.txt."""
    allowed = [line.partition(" | ") for line in listing.splitlines() if line and not line.startswith("#")]
    for result in skipped(steps):
        if not result.skip_reason:
            yield Failure(result.test, "It was skipped without a reason.")
        elif not any(result.test.startswith(test) and words in result.skip_reason for test, _, words in allowed):
            yield Failure(result.test, f"hack/allowed-skips.txt does not list this skip: {result.skip_reason}")


def section(title: str, lines: Sequence[str]) -> str:
    return "\n".join([f"\n==> {title}", *lines, ""]) if lines else ""


def summary(steps: Sequence[StepReport]) -> str:
    slowest = [
        f"{duration(result.seconds):>6}  {step.name:12} {result.test}"
        for step in steps
        for result in sorted(step.results, key=lambda result: -result.seconds)[:SLOWEST_PER_PART]
        if result.seconds >= SLOW_TEST_SECONDS and step.seconds >= SLOW_PART_SECONDS
    ]
    skips = sorted(f"{result.test}: {result.skip_reason or 'NO REASON'}" for result in skipped(steps))
    return section("the slowest tests of each long part", slowest) + section("skipped", skips)


def repeated_failures(steps: Sequence[StepReport]) -> str:
    lines = []
    for step in steps:
        firsts: dict[str, Failure] = {}
        for failure in step.failures:
            firsts.setdefault(failure.subject, failure)
        for number, failure in enumerate(firsts.values()):
            text = describe(step.name, failure, REPEATED_LINES)
            lines.append(text if number < REPEATED_FAILURES_PER_STEP else text.partition("\n")[0])
    return section("failures", lines)


def table_of_tests(steps: Sequence[StepReport]) -> str:
    rows = [
        f"{result.test}\t{result.outcome.value}\t{result.seconds:.2f}\t{step.name}\n"
        for step in steps
        for result in step.results
    ]
    return "".join(sorted(rows))
