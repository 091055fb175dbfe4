"""Lists the files that the stages of hack/release-check run. The current directory is the root of the repository.

A file too many only repeats a stage. A missing one lets an old result stand, so list a file when in doubt.
"""

import re
from collections.abc import Iterator
from pathlib import Path

# Each inner tuple holds pathspecs of git, whose exclusions apply only to that tuple.
Inputs = tuple[tuple[str, ...], ...]

PYTHON_TESTS = "Tests/ClusterTests/Python"
SCENARIOS = "Tests/Scenarios"
IMPORT = re.compile(r"^\s*(?:from|import) ([\w, ]+)", re.MULTILINE)
QUOTED_SCRIPT = re.compile(r"(\w+)\.py\"")
QUOTED_PAGE = re.compile(r"(\w[\w/-]*\.md)\"")


def files(*pathspecs: str) -> Inputs:
    return (pathspecs,)


def programs_in(*paths: str) -> Iterator[Path]:
    for path in map(Path, paths):
        yield from (file for file in [path, *path.rglob("*")] if file.suffix in (".py", ".swift") and file.is_file())


def scripts(*paths: str) -> Inputs:
    """Returns these files and folders, the Python scripts that they import or start, and the pages that all these read.

    It finds a script or a page by its name in an import or a string, so it misses a name that is put together.
    """
    modules = {file.stem: file for file in programs_in(PYTHON_TESTS, SCENARIOS)}
    pending = list(programs_in(*paths))
    seen = set(pending)
    found = set(paths)
    while pending:
        file = pending.pop()
        text = file.read_text()
        imported = re.findall(r"\w+", " ".join(IMPORT.findall(text))) if file.suffix == ".py" else []
        named = {modules[name] for name in imported + QUOTED_SCRIPT.findall(text) if name in modules} - seen
        seen |= named
        pending += named
        found.update(map(str, named))
        found.update(page if Path(page).exists() else f"docs/*{page}" for page in QUOTED_PAGE.findall(text))
    return files(*sorted(found))


def python(*paths: str) -> Inputs:
    """Adds the packages of the scripts, and the data and foreign programs that lie beside them."""
    data = files(PYTHON_TESTS, "Tests/ClusterTests/Golden", "Tests/ClusterTests/KafkaPrograms", "Proto", ":!*.py")
    return scripts(*paths) + data + DEPENDENCIES


DEPENDENCIES = files("hack/deps", "hack/requirements.txt", "hack/java-clients.sha256")
TOOLCHAIN = files("Package.swift", ".swift-version", "hack/common.sh", "hack/toolchain.sh", "hack/precompiled.h")
SOURCES = TOOLCHAIN + files("Sources", ":!Sources/Simulators", ":!*.md")
TEST_SUPPORT = files("Tests/TestSupport")
SIMULATORS = TEST_SUPPORT + files("Sources/Simulators")
RELEASE_BUILD = SOURCES + files("hack/build", "hack/link-check.cpp", "hack/release.ld")
QUICK_BUILD = SOURCES + files("hack/quick", "hack/quick-frontend", "hack/choose-tests")
ALL_SWIFT = SIMULATORS + files("*.swift", "Tests/CTestDefaults")

# The chart has the version of images and packages.
VERSION = files("charts/proglog-operator/Chart.yaml")
IMAGES = VERSION + files("hack/image", "hack/logged", "hack/kube/image")
CHARTS = files("charts", "manifests", ":!*.md")
KUBE = IMAGES + CHARTS + files("hack/cluster.sh", "hack/kube")
SANDBOX = files("hack/kind", "hack/kube/build", "hack/kube/common.sh", "hack/kube/image")
KIND = IMAGES + CHARTS + SANDBOX + DEPENDENCIES + files("hack/test-kind", "hack/cluster.sh")
MANUAL_PAGES = VERSION + files("hack/manual-pages", "hack/test-manual")
TEST_RUNNER = files(
    "hack/test", "hack/low-priority", "hack/runner", ":!*/stages.py", ":!*/inputs.py", ":!*/release.py"
) + files("hack/allowed-skips.txt")
PYTEST = files("conftest.py", "pytest.ini")

INSTALL = (
    SANDBOX
    + MANUAL_PAGES
    + files("hack/test-install", "hack/package", "packaging", "LICENSE")
    + files("docs/quickstart.md", "docs/operating/standalone.md")
)
PACKAGE = files(
    "hack/test-package",
    "README.md",
    "Sources/Clients/ProgLogClient/ProgLogClient.docc",
    "Tests/ProgLogClientTests/DocumentationExamples.swift",
)
KIND_TEST = (
    KIND
    + files("Makefile", "hack/run", "Dockerfile", ".dockerignore")
    + files("Tests/Kind", ":!Tests/Kind/test_upgrade.py")
    + files(
        "README.md",
        "docs/tutorial.md",
        "docs/kubernetes/install.md",
        "docs/operating/production.md",
        "docs/kubernetes/teams.md",
        "docs/kubernetes/queue-resource.md",
        "docs/using/application-tests.md",
    )
)
# Swift's tests put the names of their scripts together, so this has all scripts but the tests of pytest.
CLUSTER_TESTS = QUICK_BUILD + TEST_SUPPORT + DEPENDENCIES + files("Tests/ClusterTests", "Proto", ":!*/test_*.py")
TRACES = TEST_SUPPORT + files("Tests/OperatorTests/Traces")


def fuzzer(folder: str) -> Inputs:
    return files(f"Fuzzing/{folder}", "Fuzzing/Support", "Fuzzing/Corpus")


def pod_tests() -> Inputs:
    return QUICK_BUILD + KUBE + python("Tests/KubernetesTests", "Tests/TestSupport") + files("Tests/ClusterTests/Go")


def upgrade(part: str) -> Inputs:
    """Returns the files of a part of hack/test-upgrade."""
    common = RELEASE_BUILD + files("hack/test-upgrade", "hack/cluster.sh")
    match part:
        case "processes":
            names = ("rolling_upgrade", "test_listeners", "test_clocks", "test_certificate_ends")
            tests = (f"{PYTHON_TESTS}/{name}.py" for name in names)
            return common + PYTEST + python(*tests)
        case "stopped":
            return common + PYTEST + python(f"{PYTHON_TESTS}/test_old_clusters.py")
        case "kube":
            return common + pod_tests()
        case "kind":
            return common + KIND + files("Tests/Kind", ":!Tests/Kind/test_*") + scripts("Tests/Kind/test_upgrade.py")
    return common


def all_tests() -> Inputs:
    """Returns the files of the tests that need no Kubernetes and are no stages of their own."""
    others = ("Tests/Alerts", "Tests/Kind", "Tests/KubernetesTests", SCENARIOS, "Tests/Terraform")
    folders = (str(path) for path in Path("Tests").iterdir() if str(path) not in others)
    # Whole folders, because the client's tests read its DocC pages.
    return TOOLCHAIN + CHARTS + PYTEST + TEST_RUNNER + python("Fuzzing", *folders) + files("Sources")
