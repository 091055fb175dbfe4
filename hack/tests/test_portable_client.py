"""hack/check-structure finds what would keep the client library from building on a Mac."""

import pathlib
import runpy

import pytest

CHECK = runpy.run_path(str(pathlib.Path(__file__).parents[1] / "check-structure"))["problems_of_client"]
PORTABLE = "#if canImport(Glibc)\nimport Glibc\n#else\nimport Darwin\n#endif\n"


def problems(folder, code=PORTABLE, file="File.swift", platform="macos", **basics):
    """Checks a package whose client depends on Basics, which has this code."""
    for path, text in {"Clients/ProgLogClient/Client.swift": "import Basics", f"Support/Basics/{file}": code}.items():
        (folder / path).parent.mkdir(parents=True)
        (folder / path).write_text(text)
    targets = [
        dict(name="ProgLogClient", settings=[], dependencies=[dict(byName=["Basics"])]),
        dict(name="Basics", settings=[], dependencies=[]) | basics,
    ]
    return list(CHECK(dict(platforms=[dict(platformName=platform)], targets=targets), folder))


def test_code_for_linux_may_stand_behind_a_condition(tmp_path):
    assert problems(tmp_path, PORTABLE + '#if os(Linux)\n#if DEBUG\n#endif\nread("/proc/stat")\n#endif') == []


@pytest.mark.parametrize(
    ("mistake", "says"),
    [
        (dict(code="package import FoundationEssentials"), "File.swift uses FoundationEssentials"),
        (dict(code=PORTABLE + "Glibc.close(0)"), "uses Glibc"),
        (dict(code='#if os(Linux)\n#else\nread("/proc/stat")\n#endif'), "uses /proc/"),
        (dict(file="module.modulemap"), "Basics, which is not Swift"),
        (dict(dependencies=[dict(product=["Yams"])]), "Basics does not import Yams"),
        (dict(settings=[dict(kind=dict(treatAllWarnings={}))]), "has the setting treatAllWarnings"),
        (dict(platform="ios"), "no version of macOS"),
    ],
)
def test_a_mistake_in_a_dependency_is_named(tmp_path, mistake, says):
    [problem] = problems(tmp_path, **mistake)
    assert says in problem
