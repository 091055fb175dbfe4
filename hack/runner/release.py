"""Runs the stages of hack/release-check, and keeps their results so that a later run can resume."""

import hashlib
import json
import re
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from runner import report, stages
from runner.parts import PROCESSORS
from runner.run import output
from runner.stages import Stage
from runner.steps import Step, wait

FOLDER = Path(".build/release-check")


@dataclass(frozen=True)
class StageResult:
    fingerprint: str
    has_passed: bool
    seconds: float
    note: str


def fingerprint(stage: Stage) -> str:
    """Returns a hash of the stage's files, whether they are committed or not."""
    digest = hashlib.sha256()
    for pathspecs in stage.inputs:
        listing = output("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", *pathspecs)
        for name in sorted(listing.split("\0")):
            if Path(name).is_file():
                digest.update(name.encode() + hashlib.sha256(Path(name).read_bytes()).digest())
    return digest.hexdigest()


def result_file(stage: Stage) -> Path:
    return FOLDER / f"{stage.name}.json"


def stored_result(stage: Stage) -> StageResult | None:
    try:
        return StageResult(**json.loads(result_file(stage).read_text()))
    except (FileNotFoundError, ValueError, TypeError):
        return None


def verdict(stage: Stage) -> str:
    result = stored_result(stage)
    if result is None:
        return "not run"
    if result.fingerprint != fingerprint(stage):
        return "outdated"
    return "ok" if result.has_passed else "FAILED"


class ReleaseCheck:
    def __init__(self, known: Sequence[Stage]) -> None:
        self._known = known
        self._passed: set[str] = set()
        self._fingerprints: dict[str, str] = {}

    def unproven(self, candidates: Sequence[Stage]) -> list[Stage]:
        return [stage for stage in candidates if verdict(stage) != "ok"]

    def run(self, chosen: Sequence[Stage]) -> None:
        planned = stages.with_needs(chosen, self._known)
        print(f"==> running {len(planned)} of {len(self._known)} stages; the full output is in {FOLDER}", flush=True)
        for stage in planned:
            result_file(stage).unlink(missing_ok=True)
            # This is taken before the builds, so an edit during the run outdates the results.
            self._fingerprints[stage.name] = fingerprint(stage)
        campaigns = [stage for stage in planned if stage.is_campaign]
        batches = [[stage] for stage in planned if not stage.is_campaign]
        batches += [campaigns[start : start + PROCESSORS] for start in range(0, len(campaigns), PROCESSORS)]
        try:
            for batch in batches:
                self._run_together([stage for stage in batch if self._passed.issuperset(stage.needs)])
        except KeyboardInterrupt:
            print("interrupted: 'make release-check' resumes")

    def _run_together(self, batch: Sequence[Stage]) -> None:
        steps: list[Step] = []
        try:
            for stage in batch:
                steps.append(Step(stage.name, FOLDER, stage.command, {**stage.variables, "NO_COLOR": "1"}))
            wait(steps)
        finally:
            for stage, step in zip(batch, steps, strict=False):
                step.stop()
                self._store(stage, step)

    def _store(self, stage: Stage, step: Step) -> None:
        evidence = re.findall(stage.evidence, step.log.read_text(errors="replace")) if stage.evidence else [""]
        has_passed = bool(evidence) and not step.report.failures
        if has_passed:
            self._passed.add(stage.name)
            note = evidence[-1]
        else:
            note = f"see {step.log}" if step.report.failures else f"{step.log} does not say what it ran"
        result = StageResult(self._fingerprints[stage.name], has_passed, step.report.seconds, note)
        result_file(stage).write_text(json.dumps(asdict(result)))

    def table(self) -> str:
        width = max(len(stage.name) for stage in self._known)
        verdicts = [verdict(stage) for stage in self._known]
        rows = []
        for stage, word in zip(self._known, verdicts, strict=True):
            result = stored_result(stage)
            details = f"{report.duration(result.seconds):>6}  {result.note}" if result else ""
            rows.append(f"{word:8} {stage.name:{width}} {details}".rstrip())
        return report.section(f"{verdicts.count('ok')} of {len(verdicts)} stages have passed", rows)
