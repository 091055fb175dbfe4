"""Runs the stages of hack/release-check, and keeps their results so that a later run can resume."""

import hashlib
import itertools
import json
import re
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

from runner import report
from runner.parts import PROCESSORS
from runner.run import output
from runner.stages import Stage
from runner.steps import STOP_SECONDS, Step, wait

FOLDER = Path(".build/release-check")
# A stage may be hack/test, which first stops its own steps and then Kubernetes.
STAGE_STOP_SECONDS = 3 * STOP_SECONDS


@dataclass(frozen=True)
class StageResult:
    fingerprint: str
    has_passed: bool
    seconds: float
    note: str


def files_of(stage: Stage) -> set[str]:
    listing = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--"]
    names = {name for pathspecs in set(stage.inputs) for name in output(*listing, *pathspecs).split("\0")}
    return {name for name in names if Path(name).is_file()}


def fingerprint(stage: Stage) -> str:
    """Returns a hash of the stage's command and of its files, whether they are committed or not."""
    # A campaign's command has its seed and its duration, and any of them will do.
    call = [] if stage.is_campaign else [stage.command, stage.variables, stage.settings]
    digest = hashlib.sha256(json.dumps(call, sort_keys=True).encode())
    for name in sorted(files_of(stage)):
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


def unproven(candidates: Sequence[Stage]) -> list[Stage]:
    return [stage for stage in candidates if verdict(stage) != "ok"]


def table(shown: Sequence[Stage]) -> str:
    width = max(len(stage.name) for stage in shown)
    verdicts = [verdict(stage) for stage in shown]
    rows = []
    for stage, word in zip(shown, verdicts, strict=True):
        result = stored_result(stage)
        details = f"{report.duration(result.seconds):>6}  {result.note}" if result else ""
        rows.append(f"{word:8} {stage.name:{width}} {details}".rstrip())
    return report.section(f"{verdicts.count('ok')} of {len(verdicts)} stages have passed", rows)


def batches(planned: Sequence[Stage]) -> Iterator[list[Stage]]:
    for is_campaign, group in itertools.groupby(planned, lambda stage: stage.is_campaign):
        while batch := list(itertools.islice(group, PROCESSORS if is_campaign else 1)):
            yield batch


class ReleaseCheck:
    def __init__(self) -> None:
        self._passed: set[str] = set()
        self._fingerprints: dict[str, str] = {}

    def run(self, planned: Sequence[Stage]) -> None:
        print(f"==> running {len(planned)} stages; the full output is in {FOLDER}", flush=True)
        for stage in planned:
            result_file(stage).unlink(missing_ok=True)
            # This is taken before the builds, so an edit during the run outdates the results.
            self._fingerprints[stage.name] = fingerprint(stage)
        try:
            for batch in batches(planned):
                self._run_together([stage for stage in batch if self._passed.issuperset(stage.needs)])
        except KeyboardInterrupt:
            print("interrupted: 'make release-check' resumes the default stages, and STAGES=long the long ones")

    def _run_together(self, batch: Sequence[Stage]) -> None:
        steps: list[Step] = []
        try:
            for stage in batch:
                variables = {**stage.settings, **stage.variables, "NO_COLOR": "1"}
                steps.append(Step(stage.name, FOLDER, stage.command, variables))
            wait(steps)
        finally:
            Step.stop_all(steps, STAGE_STOP_SECONDS)
            for stage, step in zip(batch, steps, strict=False):
                self._store(stage, step)

    def _store(self, stage: Stage, step: Step) -> None:
        evidence = re.findall(stage.evidence, step.log.read_text(errors="replace")) if stage.evidence else [""]
        has_passed = bool(evidence) and not step.report.failures
        if has_passed:
            self._passed.add(stage.name)
            note = evidence[-1]
        else:
            note = f"see {step.log}" if step.report.failures else f"{step.log} does not say what it ran"
        note = " ".join([*(f"{name}={value}" for name, value in stage.settings.items()), note]).strip()
        result = StageResult(self._fingerprints[stage.name], has_passed, step.report.seconds, note)
        result_file(stage).write_text(json.dumps(asdict(result)))
