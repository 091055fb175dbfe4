"""Holds doors.yaml against real servers: who can read and change what, at each port of each documented way to start."""

import json
import os
import pathlib
import subprocess
import sys

import pytest
import yaml

HERE = pathlib.Path(__file__).parent
TABLE = yaml.safe_load((HERE / "doors.yaml").read_text())["table"]
WORDS = "health servers log records names schemas offsets queues topics access cluster".split()

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root")


@pytest.fixture(scope="module")
def found(tmp_path_factory):
    # The survey forks, which a process that has used gRPC cannot.
    output = tmp_path_factory.mktemp("doors") / "found.json"
    subprocess.run(
        ["setpriv", "--pdeathsig", "KILL", sys.executable, "-B", HERE / "doors_survey.py", output],
        check=True,
        env=os.environ | {"GRPC_VERBOSITY": "NONE"},
    )
    return json.loads(output.read_text())


def text_of(effects):
    parts = {verb: [word for word in WORDS if f"{verb} {word}" in effects] for verb in ("reads", "changes")}
    return "; ".join(f"{verb} {' '.join(words)}" for verb, words in parts.items() if words) or "nothing"


def test_every_documented_start_has_a_row(found):
    assert sorted(name for entry in TABLE for name in entry["rows"]) == sorted(found)


def test_every_request_has_an_entry_that_an_administrator_gets_through(found):
    (reference,) = (row for row in found.values() if "unclassified" in row)
    assert reference["unclassified"] == [], "give each an entry in doors_requests.py"
    assert reference["futile"] == []


def test_the_doors_are_those_of_the_table(found):
    differences = []
    for entry in TABLE:
        for name in entry["rows"].keys() & found.keys():
            ports = found[name].get("ports", {})
            outside = found[name]["outside"] or None
            if outside != entry["rows"][name]:
                differences.append(f"{name} | outside: {outside}, but the table has {entry['rows'][name]}")
            if ports.keys() != entry["ports"].keys():
                differences.append(f"{name} | ports: {list(ports)}, but the table has {list(entry['ports'])}")
            for port in ports.keys() & entry["ports"].keys():
                for caller in ports[port].keys() | entry["ports"][port].keys():
                    effects = ports[port].get(caller)
                    text = None if effects is None else text_of(effects)
                    if text != (stated := entry["ports"][port].get(caller)):
                        differences.append(f"{name} | {port} | {caller}: {text}, but the table has {stated}")
                        differences[-1] += "".join(f"\n    {each}" for each in beyond(effects or {}, stated or ""))
    assert not differences, "\n".join(sorted(differences))


def beyond(effects, stated):
    """The requests that got through although the cell does not allow their effect."""
    allowed = {f"{verb} {word}" for verb, *words in map(str.split, filter(None, stated.split(";"))) for word in words}
    return [f"{effect}: {request}" for effect, request in effects.items() if effect not in allowed]
