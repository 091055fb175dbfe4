"""Tests the runner's rules: which part has a test, how long it took, and which skips are allowed."""

import pytest

from runner import report
from runner.parts import Part, coverage_problems
from runner.results import Outcome, Result, SwiftEvents


def test_a_test_in_no_part_or_two_and_a_stale_pattern_are_named():
    tests = ["A.Fast/a()", "A.Slow/b()"]
    slow = Part("slow", [r"A\.Slow"])
    parts = [Part("fast", ["A"], excluded=slow.patterns), slow, Part("script")]
    assert list(coverage_problems(parts, tests)) == []
    assert list(coverage_problems(parts, [*tests, "AB.c()"])) == ["AB.c() is in no part"]
    assert list(coverage_problems([Part("fast", ["A"]), slow], tests)) == ["A.Slow/b() is in fast and slow"]
    assert list(coverage_problems(parts, tests[:1])) == [r"no test of the part slow matches A\.Slow"]


# Each event is a test, a sign and a time. The test p has arguments, and the parentheses are its cases.
@pytest.mark.parametrize(
    "width, history, seconds",
    [
        (None, "a+0 b+1 b-3 a-9", {"a": 9, "b": 2}),
        (2, "a+0 b+0 c+0 d+0 b-7 c-8 d-8 a-9", {"a": 9, "b": 7, "c": 1, "d": 0}),
        (1, "a+0 p+0 b+0 a-2 p(2 p)3 p(3 p)8 p-8 b-9", {"a": 2, "p": 6, "b": 1}),
        (None, "p+0 p(1 p(2 p)4 p)5 p-5", {"p": 4}),
        (1, "a+0 b+0 b-8 a-9", {"a": 1, "b": 8}),
    ],
)
def test_the_wait_for_a_slot_does_not_count(width, history, seconds):
    kinds = {"+": "testStarted", "-": "testEnded", "(": "testCaseStarted", ")": "testCaseEnded"}
    events = SwiftEvents(width)
    for test in seconds:
        events.take({"payload": {"kind": "function", "id": test, "isParameterized": test == "p"}})
    for test, sign, now in history.split():
        events.take({"payload": {"kind": kinds[sign], "testID": test, "instant": {"absolute": int(now)}}})
    assert {test: result.seconds for test, result in events.results.items()} == seconds


def test_the_summary_has_the_slowest_of_each_long_part():
    steps = [
        report.StepReport(
            name, sum(seconds), results=[Result(f"{name}{each}", Outcome.PASSED, each) for each in seconds]
        )
        for name, seconds in {"a": [70, 90, 60, 80], "b": [1, 59], "c": [9]}.items()
    ]
    assert [line.split()[-1] for line in report.summary(steps).splitlines()[2:]] == ["a90", "a80", "a70", "b59"]


@pytest.mark.parametrize(
    "test, reason, is_allowed",
    [
        ("A/a()", "set KAFKA_HOME", True),
        ("A/a()", "needs root", False),
        ("B/a()", "set KAFKA_HOME", False),
        ("C/a()", "", False),
    ],
)
def test_a_skip_needs_its_listed_reason(test, reason, is_allowed):
    steps = [report.StepReport("part", results=[Result(test, Outcome.SKIPPED, skip_reason=reason)])]
    assert (not list(report.unlisted_skips(steps, "# A comment.\n\nA/ | KAFKA_HOME\nC/\n"))) == is_allowed
