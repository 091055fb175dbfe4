"""Runs `make release-check` in a copy of the scripts, with stand-ins for its stages."""

import re
from pathlib import Path

import pytest
from test_commands import ROOT, project, read, run, script  # noqa: F401

from runner.release import files_of
from runner.stages import SETTINGS, all_stages

SIMULATE = ".build/release/Simulate"


@pytest.fixture(autouse=True)
def stages(project):  # noqa: F811
    for folder in (".build/release", "Fuzzing/Gossip", "Sources", "docs/internals"):
        Path(folder).mkdir(parents=True)
    Path("Fuzzing/Gossip/Fuzzer.swift").touch()
    Path(".gitignore").write_text(".build\n__pycache__\ncalls\nbroken\n")
    run("git", "init")
    run("git", "-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "--allow-empty", "--message=old")
    Path("hack/releases.txt").write_text("HEAD 0.1.0\n")
    Path("bin/unshare").symlink_to("/bin/true")
    script("hack/image", "echo 1 of at most 2 bytes")
    script("hack/test-install")
    script("hack/test-package")
    script("hack/test-kind", 'echo "no pod has $PROGLOG_PROGRAMS"; [ ! -e broken ]')
    script("hack/test-upgrade")
    script("hack/quick", 'echo "seeds 1 to 2, 3 inputs from seed $MUTATION_SEED"')
    script(SIMULATE, "echo seeds 5 to 9")


def stages_that_are(verdict, output):
    return set(re.findall(rf"^{verdict} +(\S+)", output.partition("stages have passed")[2], re.MULTILINE))


def test_a_second_run_repeats_only_the_failed_stage_and_its_build():
    Path("broken").touch()
    output = run("make", "release-check", passes=False)
    assert f"no pod has {Path.cwd()}/.build/release" in output
    assert stages_that_are("FAILED", output) == {"kind"}
    assert {"package", "upgrade-kube", "simulate-node", "fuzz-Gossip"} < stages_that_are("ok", output)
    for name in ("broken", "calls"):
        Path(name).unlink()
    assert "seeds 5 to 9" in run("make", "release-check")
    assert read("calls").split() == ["hack/deps", "hack/build", "hack/test-kind"]


def test_an_edit_outdates_the_stages_that_depend_on_it():
    run("make", "release-check", "STAGES=kind simulate-log")
    for path, valid in [
        ("docs/internals/testing.md", {"kind", "simulate-log"}),
        ("docs/tutorial.md", {"simulate-log"}),
        ("Sources/New.swift", set()),
    ]:
        Path(path).write_text("new")
        table = run("hack/release-check", "--table", passes=False)
        assert stages_that_are("ok", table) & {"kind", "simulate-log"} == valid


def test_no_stage_tests_the_program_that_a_failed_build_has_left():
    script("hack/build", "exit 1")
    output = run("make", "release-check", "STAGES=kind fuzz", passes=False)
    assert "kind" in stages_that_are("not run", output)
    assert "fuzz-Gossip" in stages_that_are("ok", output)


def test_a_campaign_that_ran_no_seed_fails():
    script(SIMULATE)
    assert "does not say what it ran" in run("make", "release-check", "STAGES=simulate-log", passes=False)


def test_a_second_run_at_the_same_time_is_refused():
    script("hack/test-kind", "hack/release-check images")
    assert "another run uses this checkout" in run("hack/release-check", "kind", passes=False)


def test_each_run_has_a_new_seed():
    seeds = {re.search(r"from seed (\d+)", run("hack/release-check", "fuzz"))[1] for _ in range(2)}
    assert len(seeds) == 2


def test_an_interrupted_stage_loses_its_earlier_pass():
    run("hack/release-check", "simulate-log")
    script(SIMULATE, "echo seeds 5 to 9; kill $PPID; while kill -0 $PPID; do sleep 0.1; done")
    output = run("hack/release-check", "simulate-log", passes=False)
    assert "interrupted" in output
    assert "simulate-log" not in stages_that_are("ok", output)


@pytest.mark.parametrize("name", ["INT", "TERM", "HUP"])
def test_an_interrupted_run_waits_for_what_its_stage_has_started(name):
    # The outer script ends at once, and the inner one needs time to clean up.
    script("sandbox", f"trap 'sleep 0.3; touch cleaned; exit' TERM; kill -{name} $1; sleep 10")
    script("hack/test-kind", "./sandbox $PPID; true")
    assert "interrupted" in run("env", "--default-signal=HUP", "hack/release-check", "kind", passes=False)
    assert Path("cleaned").exists()


def test_a_run_under_nohup_outlives_its_terminal():
    script("hack/test-kind", "kill -HUP $PPID")
    assert "kind" in stages_that_are("ok", run("nohup", "hack/release-check", "kind"))


def test_long_stages_run_only_when_asked_for():
    run("make", "release-check")
    assert "--all" not in read("calls")
    assert "crash" not in run("hack/release-check", "--table")
    assert "crash" in stages_that_are("not run", run("hack/release-check", "--table", "long", passes=False))


def test_the_word_long_runs_every_listed_stage_and_resumes():
    Path(".venv").unlink()
    for folder in (".venv/bin", "kafka/bin"):
        Path(folder).mkdir(parents=True)
    script(".venv/bin/python3", "echo Ran 2 tests")
    for path in ("hack/test", "hack/sanitize", "hack/fuzz", "bin/swift", "bin/weed", "kafka/bin/kafka-server-start.sh"):
        script(path)
    Path(".build/traces/release").mkdir(parents=True)
    script(".build/traces/release/OperatorTraces")
    listed = set(run("hack/release-check", "--list", "long").split())
    assert {"unit", "tier", "sanitize-thread", "long-upgrade-HEAD", "long-fuzz-Gossip", *SETTINGS} < listed
    assert not listed & {"deps-all", "build-quick", "kind"}

    Path("broken").touch()
    output = run("make", "release-check", "STAGES=long", "KAFKA_HOME=kafka", "MINUTES=1", passes=False)
    assert stages_that_are("FAILED", output) == {"long-kind"}
    assert listed - stages_that_are("ok", output) == {"long-kind"}
    for call in ("Simulate node --queues --seeds 20000", "OperatorTraces --seeds 100000", "greedy_user.py 60"):
        assert f"{call}\n" in read("calls")
    for name in ("broken", "calls"):
        Path(name).unlink()
    run("make", "release-check", "STAGES=long")
    assert read("calls").splitlines() == ["hack/deps --all", "hack/test-kind"]


def test_a_setting_reaches_only_its_stages_and_a_shortened_run_proves_no_full_one():
    script("hack/quick", 'echo "rounds $PROGLOG_CLUSTER_ROUNDS, seed $PROGLOG_CLUSTER_SEED, filter $FILTER." >>calls')
    output = run("make", "release-check", "STAGES=cluster-faults", "ROUNDS=3", "SEED=7", "FILTER=x")
    assert "rounds 3, seed 7, filter ." in read("calls")
    assert "ROUNDS=3 SEED=7" in output
    assert "cluster-faults" in stages_that_are(
        "outdated", run("hack/release-check", "--table", "cluster-faults", passes=False)
    )
    run("make", "release-check", "STAGES=cluster-faults")
    assert "rounds 100, seed , filter ." in read("calls")


def test_the_campaigns_run_before_a_long_stage_replaces_the_test_program():
    run("hack/release-check", "crash", "fuzz")
    assert read("calls").index("mutationsPass") < read("calls").index("CrashTests")


def test_all_that_the_machine_lacks_is_named_before_anything_runs():
    Path("bin/unshare").unlink()
    Path("bin/unshare").symlink_to("/bin/false")
    Path("hack/releases.txt").write_text("0123abcd 0.1.0\n")
    output = run("make", "release-check", "STAGES=package mirror tier upgrade", "WEED=/nonexistent", passes=False)
    for words in ("Apache Kafka 4.3", "SeaweedFS", "network namespaces", "commit 0123abcd"):
        assert output.count(words) == 1
    assert not Path("calls").exists()


def test_a_new_release_outdates_the_upgrade():
    run("hack/release-check", "upgrade-data")
    Path("hack/releases.txt").write_text("HEAD 0.1.0\nnewer 0.2.0\n")
    assert "upgrade-data" in stages_that_are("outdated", run("hack/release-check", "--table", passes=False))


def test_the_stages_of_this_repository_depend_on_what_they_run(monkeypatch):
    monkeypatch.chdir(ROOT)
    known = all_stages(1, {})
    used = {stage.name: files_of(stage) for stage in known}
    # A rename must not leave a stage without one of its files.
    paths = {path for stage in known for pathspecs in stage.inputs for path in pathspecs}
    assert [path for path in paths if "*" not in path and not Path(path.removeprefix(":!")).exists()] == []
    for path, users in {
        "Benchmarks/Python/steady_plot.py": set(),
        "Tests/Scenarios/network_delay.py": {"follower-faults"},
        "Tests/Scenarios/tier_rig.py": {"tier"},
        "Tests/Kind/test_nodes.py": {"kind", "long-kind"},
        "Tests/Kind/test_upgrade.py": {"upgrade-kind"},
        "Tests/Terraform/test_modules.py": set(),
        "docs/internals/testing.md": set(),
        "hack/lint": {"unit"},
        "hack/package": {"install", "unit"},
        "hack/runner/stages.py": {"unit"},
    }.items():
        assert {name for name in used if path in used[name]} == users, path
    assert "Tests/ClusterTests/Python/kafka_steady.py" in used["upgrade-kind"] & used["upgrade-processes"]
    assert "docs/using/mirror.md" in used["mirror"]
    assert "Tests/ClusterTests/Python/test_memory.py" not in used["upgrade-processes"] | used["cluster-faults"]


@pytest.mark.parametrize("setting, advice", [("STAGES=moon", "there are: deps"), ("MINUTES=0", "whole number")])
def test_a_wrong_setting_is_refused_before_anything_runs(setting, advice):
    assert advice in run("make", "release-check", setting, passes=False)
    assert not Path("calls").exists()
