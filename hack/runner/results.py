"""Reads what happened to each test from Swift Testing's event stream and from pytest's JUnit file."""

import enum
import re
from dataclasses import dataclass, field
from typing import Any
from xml.etree import ElementTree


class Outcome(enum.Enum):
    PASSED = "passed"
    FAILED = "failed"
    SKIPPED = "skipped"
    UNFINISHED = "unfinished"


@dataclass
class Result:
    test: str
    outcome: Outcome = Outcome.UNFINISHED
    seconds: float = 0
    skip_reason: str = ""


@dataclass(frozen=True)
class Failure:
    subject: str
    message: str


def without_location(test: str) -> str:
    return re.sub(r"/[^/]+\.swift:\d+:\d+$", "", test)


@dataclass
class Slots:
    """Works out when a test without arguments really began.

    Swift Testing reports such a test as started when it joins the queue for one of `width` slots, and is silent when it
    gets one. The queue is first in, first out, so this replays it. Only the cases of a test with arguments report their
    real start. Tests that join at the same moment may be reported in the other order, and then swap their starts.
    """

    width: int | None
    waiting: list[str] = field(default_factory=list)
    starts: dict[str, float] = field(default_factory=dict)
    running_cases: int = 0

    def join(self, test: str, now: float) -> None:
        self.waiting.append(test)
        self._admit(now)

    def leave(self, test: str, now: float) -> float:
        """Returns the seconds for which the test had its slot."""
        if test in self.starts:
            start = self.starts.pop(test)
        else:
            self.waiting.remove(test)
            start = self._undo_admission() if self.starts else now
        self._admit(now)
        return now - start

    def start_case(self) -> None:
        if self._is_full() and self.starts:
            self._undo_admission()
        self.running_cases += 1

    def end_case(self, now: float) -> None:
        self.running_cases -= 1
        self._admit(now)

    def _is_full(self) -> bool:
        return self.width is not None and len(self.starts) + self.running_cases >= self.width

    def _admit(self, now: float) -> None:
        while self.waiting and not self._is_full():
            self.starts[self.waiting.pop(0)] = now

    def _undo_admission(self) -> float:
        """Takes the last slot back, because another test turned out to have it, and returns when it was given."""
        test, start = self.starts.popitem()
        self.waiting.insert(0, test)
        return start


class SwiftEvents:
    """Follows the records of one run of Swift Testing."""

    VERSION = "6.3"

    def __init__(self, width: int | None) -> None:
        self.results: dict[str, Result] = {}
        self.has_ended = False
        self._slots = Slots(width)
        self._has_arguments: dict[str, bool] = {}
        self._case_starts: dict[str, list[float]] = {}

    @property
    def running(self) -> list[str]:
        return [*self._slots.starts, *(test for test, starts in self._case_starts.items() if starts)]

    def take(self, record: dict[str, Any]) -> Failure | None:
        payload = record["payload"]
        kind = payload["kind"]
        test = payload.get("testID", "")
        text = "\n".join(message["text"] for message in payload.get("messages", []))
        if kind == "function":
            self.results[payload["id"]] = Result(without_location(payload["id"]))
            self._has_arguments[payload["id"]] = payload["isParameterized"]
        elif kind == "runEnded":
            self.has_ended = True
        elif kind == "issueRecorded" and payload["issue"]["isFailure"]:
            if test in self.results:
                self.results[test].outcome = Outcome.FAILED
            place = payload["issue"].get("sourceLocation")
            where = f"{place['fileID']}:{place['line']}: " if place else ""
            return Failure(without_location(test) or "an unknown test", where + text)
        elif test in self.results:
            self._advance(test, kind, payload["instant"]["absolute"], text)
        return None

    def _advance(self, test: str, kind: str, now: float, text: str) -> None:
        result = self.results[test]
        match kind:
            case "testSkipped" | "testCancelled" if result.outcome is Outcome.UNFINISHED:
                result.outcome = Outcome.SKIPPED
                result.skip_reason = text.partition(' skipped: "')[2].removesuffix('"')
            case "testStarted" if not self._has_arguments[test]:
                self._slots.join(test, now)
            case "testCaseStarted" if self._has_arguments[test]:
                self._slots.start_case()
                self._case_starts.setdefault(test, []).append(now)
            case "testCaseEnded" if self._has_arguments[test]:
                self._slots.end_case(now)
                # Cases overlap, so the test's time is that in which at least one of them runs.
                start = self._case_starts[test].pop()
                if not self._case_starts[test]:
                    result.seconds += now - start
            case "testEnded":
                if not self._has_arguments[test]:
                    result.seconds = self._slots.leave(test, now)
                if result.outcome is Outcome.UNFINISHED:
                    result.outcome = Outcome.PASSED


def node_id(class_name: str, name: str) -> str:
    """Restores the ID that pytest takes as an argument. JUnit has dots between folders, module and class."""
    if not class_name:
        return name
    *path, last = class_name.split(".")
    return f"{'/'.join(path)}.py::{last}::{name}" if last[0].isupper() else f"{'/'.join([*path, last])}.py::{name}"


def read_junit(text: str) -> tuple[list[Result], list[Failure]]:
    results: dict[str, Result] = {}
    failures = []
    for case in ElementTree.fromstring(text).iter("testcase"):
        test = node_id(case.get("classname", ""), case.get("name", ""))
        # A test appears twice if it fails and its teardown does too.
        result = results.setdefault(test, Result(test, Outcome.PASSED))
        result.seconds += float(case.get("time", 0))
        if (skipped := case.find("skipped")) is not None:
            result.outcome = Outcome.SKIPPED
            result.skip_reason = skipped.get("message", "")
        for problem in case.findall("failure") + case.findall("error"):
            result.outcome = Outcome.FAILED
            headline = problem.get("message", "").partition("\n")[0]
            failures.append(Failure(test, f"{headline}\n{problem.text or ''}"))
    return list(results.values()), failures
