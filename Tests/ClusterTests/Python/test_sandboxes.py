"""Where a file system or a sandbox lacks something, logd does without it, or stops and names it."""

import errno
import os
import pathlib
import subprocess

import pytest

from cluster import SMALL_FILES, TIMEOUT, Logd, eventually

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="namespaces need root")


def run(*command, **options):
    return subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT, check=False, **options)


def hiding(*folders):
    mounts = "".join(f"mount -t tmpfs none {folder}; " for folder in folders)
    return ["unshare", "--mount", "sh", "-ec", mounts + 'exec "$@"', "sh"]


@pytest.fixture(scope="module")
def lacking(tmp_path_factory):
    library = tmp_path_factory.mktemp("library") / "missing_call.so"
    source = pathlib.Path(__file__).with_name("missing_call.c")
    subprocess.run(["clang", "-shared", "-fPIC", "-o", library, source], check=True)
    return lambda call, code: ["env", f"LD_PRELOAD={library}", f"MISSING_CALL={call}", f"MISSING_ERRNO={code}"]


@pytest.fixture
def start(tmp_path):
    nodes = []

    def start_node(wrapper, *flags):
        nodes.append(Logd(os.environ["LOGD"], tmp_path, "n1", "--bootstrap", SMALL_FILES, *flags, wrapper=wrapper))
        nodes[-1].start()
        return nodes[-1]

    yield start_node
    for node in nodes:
        node.kill()


def logctl(node, *arguments, **options):
    address = node.await_serving()["rpc"]
    node.await_ready()
    result = run(os.environ["LOGCTL"], *arguments, "--addr", address, **options)
    assert result.returncode == 0, result.stderr
    return result.stdout


def assert_keeps_a_record(node):
    logctl(node, "produce", "kept")
    node.kill()
    node.start()
    assert logctl(node, "consume") == "kept\n"


@pytest.mark.parametrize(
    ("call", "code"),
    [
        ("fallocate", errno.ENOSYS),
        ("fallocate", errno.EPERM),
        ("fallocate", errno.EINVAL),
        ("fsync of /", errno.EINVAL),
    ],
)
def test_a_node_does_without_an_optional_call(start, lacking, call, code):
    node = start(lacking(call, code))
    assert_keeps_a_record(node)
    assert "the call was refused" in node.log.read_text()


def test_a_node_merges_on_a_volume_of_unknown_size(start, lacking):
    sizes = ["--max-store-bytes=64KiB", "--max-record-bytes=16KiB", "--max-batch-bytes=32KiB"]
    node = start(lacking("statvfs", errno.ENOSYS), *sizes, "--retention-interval=100ms")
    for topic, size in ("kept", 1), ("dropped", 10_000):
        logctl(node, "topics", "create", topic)
        logctl(node, "produce", "--topic", topic, input=f"{'x' * size}\n" * 40)
    logctl(node, "topics", "delete", "dropped", "--purge", "--yes")
    eventually("the node has merged", lambda: node.metric("proglog_merged_files", 0))
    assert "statvfs reports no size" in node.output()


@pytest.mark.parametrize(
    ("call", "code"),
    [
        ("mmap", errno.ENODEV),
        ("flock", errno.ENOLCK),
        ("fsync", errno.EINVAL),
        ("fdatasync", errno.ENOSYS),
        ("ftruncate", errno.EPERM),
        ("list", errno.ENOSYS),
        ("rename", errno.EOPNOTSUPP),
    ],
)
def test_a_necessary_call_is_named_with_a_remedy(start, lacking, call, code):
    node = start(lacking(call, code))
    assert node.process.wait(TIMEOUT) == 1
    [line] = node.log_lines("the node stopped")
    need, _, rest = line["error"].partition(", which fails for ")
    assert need.startswith("--data-dir: logd needs ") and call in need
    assert os.strerror(code) in rest and "ext4" in rest


def test_a_call_that_a_library_needs_is_named(start, lacking):
    node = start(lacking("signalfd", errno.EPERM))
    assert node.process.wait(TIMEOUT) == 1
    assert "the system call signalfd fails: Operation not permitted; allow it" in node.output()


@needs_root
def test_a_node_does_without_the_boot_id_and_cgroups(start):
    assert_keeps_a_record(start(hiding("/proc/sys", "/sys")))


@needs_root
@pytest.mark.parametrize("program", ["logd", "logctl"])
def test_a_missing_proc_is_named(program):
    result = run(*hiding("/proc"), os.environ[program.upper()], "--version")
    assert (result.returncode, result.stdout) == (1, "")
    assert result.stderr.startswith(f"{program}: cannot read /proc/self/stat") and "mount -t proc" in result.stderr


@needs_root
def test_the_proc_of_another_namespace_is_named():
    assert "another PID namespace" in run("unshare", "--pid", "--fork", os.environ["LOGD"], "--version").stderr


def test_the_arguments_are_found_after_a_preloaded_library_has_set_a_variable(tmp_path):
    source = tmp_path / "early.c"
    # A constructor would come after that of a shared Swift runtime, which opens /proc/self/maps first.
    source.write_text("""
        #include <dlfcn.h>
        #include <stdio.h>
        #include <stdlib.h>
        FILE *fopen(const char *path, const char *mode) {
          setenv("EARLY", "1", 0);
          return ((__typeof__(fopen) *)dlsym(RTLD_NEXT, "fopen"))(path, mode);
        }""")
    library = tmp_path / "early.so"
    subprocess.run(["clang", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", library, source], check=True)
    assert "USAGE: logd" in run("env", f"LD_PRELOAD={library}", os.environ["LOGD"], "--help").stdout
