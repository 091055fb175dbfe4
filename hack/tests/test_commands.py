"""Runs the Makefile's test commands in a copy of the scripts, with stand-ins for Swift and Kubernetes."""

import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
POD_TEST = "KubernetesTests.A/works"
API_TEST = "KubernetesClientTests.RealAPIServerTests/works"


def script(path, body=""):
    Path(path).write_text(f'#!/bin/sh\necho {path} "$@" >>calls\n{body}\n')
    Path(path).chmod(0o755)


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for folder in ("hack", ".ci"):
        shutil.copytree(ROOT / folder, folder, ignore=shutil.ignore_patterns("tests"))
    shutil.copy(ROOT / "Makefile", ".")
    shutil.copy("hack/stand-ins/quick", "hack/quick")
    for target in ROOT.glob("Tests/*Tests"):
        Path("Tests", target.name).mkdir(parents=True)
    for folder in ("bin", "kube/pids"):
        Path(folder).mkdir(parents=True)
    Path(".venv").symlink_to(sys.prefix)
    for path in ("bin/sync", "hack/deps", "hack/build", "hack/lint", "hack/kube/down", "hack/kube/load-image"):
        script(path)
    script("hack/low-priority", 'exec "$@"')
    script("hack/image", "echo logd:1; echo operator:1")
    script("hack/kube/up", "echo 1 >kube/pids/etcd; echo export KUBECONFIG=kube/config")
    Path("pytest.ini").write_text("[pytest]\naddopts = --disable-plugin-autoload -p xdist\n")
    Path("conftest.py").write_text("def pytest_addoption(parser):\n    parser.addoption('--filter')\n")
    declare()


def declare(*tests):
    Path("tests").write_text("".join(f"{test}()/File.swift:1:1\n" for test in tests))


def start(*command):
    variables = {"PATH": f"{Path.cwd()}/bin:{os.environ['PATH']}", "KUBE_DIR": "kube"}
    return subprocess.Popen(command, env=variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def run(*command, passes=True):
    process = start(*command)
    output = process.communicate()[0]
    assert (process.returncode == 0) == passes, output
    return output


def read(path):
    return Path(path).read_text()


def test_a_run_keeps_its_output_and_its_list_of_tests_in_files():
    declare("LogctlTests.A/works", "RaftTests.A/works")
    assert "chatter" not in run("make", "test", "PARTS=logctl")
    assert "chatter" in read(".build/reports/logctl/logctl.log")
    [row] = read(".build/reports/logctl/tests.tsv").splitlines()
    assert row.startswith("LogctlTests.A/works()\tpassed\t")


def test_make_test_installs_and_builds_its_share_and_stops_at_a_broken_build():
    output = run("make", "test", "BUILD_ERROR=A.swift:1: error: no such type" + "\nnoise" * 500, passes=False)
    assert output.count("error: no such type") == 2
    assert read("calls") == "hack/deps --test\n"
    assert "OperatorTests" in read("built") and "KubernetesTests" not in read("built")


def test_make_test_system_builds_everything():
    run("make", "test-system", "BUILD_ERROR=stop", passes=False)
    assert read("calls") == "hack/deps\nbin/sync\nhack/low-priority hack/quick build --build-tests --only all\n"
    assert read("built") == "all"


def test_a_failure_shows_at_once_and_at_the_end_and_later_parts_run():
    declare("RaftTests.A/fails", "RaftTests.A/waits", "ArchiveTests.A/works")
    process = start("hack/test", "simulations", "files")
    assert any("1 == 2" in line for line in process.stdout)
    Path("gate").touch()
    rest = process.stdout.read()
    assert "1 == 2" in rest and "2 passed, 1 failed" in rest
    assert process.wait() == 1


@pytest.mark.parametrize(
    "names, first, second",
    [
        ("simulations files", "RaftTests.A", "ArchiveTests.A"),
        ("clusters-1 clusters-2", "ClusterTests.ReplicationTests/A", "ClusterTests.ReplicationTests/G"),
    ],
)
def test_parts_overlap(names, first, second):
    declare(f"{first}/waits", f"{second}/opens")
    assert "2 passed" in run("hack/test", *names.split())


def test_python_runs_while_the_swift_tests_are_built_and_ends_before_they_begin():
    declare("LogctlTests.A/works")
    Path("test_a.py").write_text(
        "import os, pathlib, time\n"
        "def test_opens():\n"
        "    pathlib.Path('gate').touch()\n"
        "    assert os.environ['PROGLOG_PROGRAMS'].endswith('/.build/quick/tested')\n"
        "    while 'Logctl' not in pathlib.Path('built').read_text(): time.sleep(0.05)\n"
    )
    output = run("env", "BUILD_WAITS=1", "hack/test", "logctl", "python")
    assert "2 passed" in output
    assert output.index("ok     python") < output.index("ok     logctl")


@pytest.mark.parametrize(
    "tests, words",
    [
        (["LogctlTests.A/traps"], ["signal 9", "Index out of range", "LogctlTests.A/traps"]),
        (["LogctlTests.A/vanishes"], ["missing: LogctlTests.A/vanishes"]),
        ([], ["status 69"]),
    ],
)
def test_a_part_fails_unless_it_runs_all_its_tests(tests, words):
    declare(*tests)
    end = run("hack/test", "logctl", passes=False).partition("==> failures")[2]
    assert all(word in end for word in words), end


def test_an_unlisted_skip_is_named_and_fails_only_a_strict_run():
    declare("LogctlTests.A/skips")
    assert "LogctlTests.A/skips(): needs a moon" in run("make", "test", "PARTS=logctl")
    run("make", "test", "PARTS=logctl", "STRICT_SKIPS=1", passes=False)
    Path("hack/allowed-skips.txt").write_text("LogctlTests.A/ | moon\n")
    run("make", "test", "PARTS=logctl", "STRICT_SKIPS=1")


def test_a_filter_reaches_every_part_and_starts_only_what_it_needs():
    declare("OperatorTests.OperatorCrashTests/one", "OperatorTests.A/one", "OperatorTests.A/fails", POD_TEST)
    assert "2 passed" in run("make", "test", "FILTER=^OperatorTests.*one")
    assert read("built") == "OperatorTests"
    assert "kube" not in read("calls")
    assert "no test of these parts matches" in run("make", "test", "PARTS=unit", "FILTER=Nothing", passes=False)


def test_pytest_reports_like_swift():
    Path("test_a.py").write_text(
        "import os, pytest\n"
        "def test_works(): assert os.environ['PROGLOG_PROGRAMS'].endswith('/.build/release')\n"
        "def test_fails(): raise ValueError('a wrong offset')\n"
        "class TestB:\n    def test_skips(self): pytest.skip('needs a moon')\n"
    )
    output = run("make", "test-release", "PARTS=python", "FILTER=test_", passes=False)
    assert "1 passed, 1 failed, 1 skipped" in output
    assert "FAILED test_a.py::test_fails" in output
    assert "test_a.py::TestB::test_skips: needs a moon" in output
    assert "a wrong offset" in output.partition("==> failures")[2]


def test_kubernetes_is_stopped_only_by_the_run_that_started_it():
    declare(POD_TEST, API_TEST)
    run("make", "test", "PARTS=kube", "KEEP=1")
    run("make", "test", "PARTS=kube")
    assert "logd:1" in read(".build/reports/kube/pods.log")
    assert "down" not in read("calls")
    Path("kube/pids/etcd").unlink()
    run("make", "test", "PARTS=kube")
    assert read("calls").count("hack/kube/down --wipe") == 1


def test_a_kubernetes_that_does_not_start_is_cleaned_up_and_the_background_finishes():
    declare("OperatorTests.OperatorCrashTests/waits", POD_TEST, API_TEST)
    script("hack/kube/up", "echo no cgroups >&2; exit 1")
    script("hack/kube/down", "touch gate")
    end = run("hack/test", "crashes", "kube", passes=False).partition("==> failures")[2]
    assert "no cgroups" in end and "1 passed" in end


def test_an_interrupted_run_stops_its_tests_and_its_kubernetes():
    declare("KubernetesTests.A/fails", "KubernetesTests.A/waits")
    process = start("hack/test", "pods")
    assert any("1 == 2" in line for line in process.stdout)
    process.terminate()
    assert "interrupted" in process.stdout.read()
    assert process.wait() == 1
    assert "hack/kube/down" in read("calls")
    assert not Path("/proc", read(".build/reports/pods/pods.log").split()[1]).exists()


@pytest.mark.parametrize("number", [signal.SIGHUP, signal.SIGINT])
def test_a_run_whose_output_is_closed_stops_all_tests_even_those_in_the_background(number):
    shutil.copy(ROOT / "hack/low-priority", "hack")
    declare("RaftTests.A/fails", "RaftTests.A/waits", "KubernetesTests.A/fails", "KubernetesTests.A/waits")
    process = start("env", "--default-signal=HUP", "hack/test", "simulations", "pods")
    for _ in range(2):
        assert any("1 == 2" in line for line in process.stdout)
    process.stdout.close()
    process.send_signal(number)
    assert process.wait() != 0
    assert "hack/kube/down" in read("calls")
    for part in ("simulations", "pods"):
        assert not Path("/proc", read(f".build/reports/simulations+pods/{part}.log").split()[1]).exists()


def test_a_logged_command_ends_with_its_terminal():
    script("build", "echo $$ >pid; kill -HUP $PPID; exec sleep 60")
    assert "interrupted" in run("env", "--default-signal=HUP", "hack/logged", "build", "./build", passes=False)
    assert not Path("/proc", read("pid").strip()).exists()


@pytest.mark.parametrize("broken", ["nothing", "all", "lint"])
def test_ci_runs_everything_and_ends_with_the_causes(broken):
    script("hack/lint", f"echo cause of lint; [ lint != {broken} ]")
    script(
        "hack/test",
        f"""mkdir .build/reports/$1 && cd .build/reports/$1 && touch steps.txt
        echo cause of $1 >failures.txt; [ $1 != {broken} ] && [ "$STRICT_SKIPS" ]""",
    )
    end = run(".ci/run", passes=broken == "nothing").partition("the whole run")[2]
    assert "cause of all" in end
    assert ("cause of lint" in end) == (broken == "lint")


def test_make_check_tests_the_changed_target_even_if_lint_fails():
    declare("RaftTests.A/works")
    script("hack/choose-tests", "echo RaftTests")
    run("make", "check")
    script("hack/lint", "exit 1")
    assert "1 passed" in run("make", "check", passes=False)
