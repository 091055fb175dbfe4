"""Runs one table of operations and failures through gRPC's log.v1, log.v2 and admin services, HTTP and Kafka's protocol, and compares the
answers with those that were recorded in Golden/protocols.txt. The other Golden/protocols-*.txt have the rows that have changed on purpose.

Run as a script, with LOGD and LOGCTL in the environment, it prints the table.
"""

import contextlib
import pathlib
import re
import subprocess
import sys
import tempfile

from programs import LOGCTL, LOGD

GOLDEN = pathlib.Path(__file__).resolve().parents[1] / "Golden"
PROTOS = GOLDEN.parents[2] / "Proto"
SEPARATOR = " => "


def answers(folder):
    sources = [*PROTOS.glob("log/*/*.proto"), *PROTOS.glob("proglog/admin/v1/*.proto")]
    subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I", PROTOS, "--python_out", folder, *sources], check=True)
    sys.path.insert(0, str(folder))
    import protocol_cases
    from protocol_clients import Node

    def certs(*arguments):
        subprocess.run([LOGCTL, "certs", *arguments, "--dir", folder], check=True, capture_output=True)

    certs("init")
    certs("issue", "--profile", "node", "--name", "n5", "--ip", f"{Node.NETWORK}.5")
    certs("issue", "--profile", "admin", "--name", "admin")
    for user in protocol_cases.USERS:
        certs("issue", "--profile", "client", "--name", user)
    with contextlib.ExitStack() as nodes:
        return protocol_cases.run(lambda *arguments: nodes.enter_context(Node(LOGD, folder, *arguments)), folder)


def rows(name):
    return dict(line.split(SEPARATOR, 1) for line in (GOLDEN / name).read_text().splitlines() if line and not line.startswith("#"))


def is_about_version_1(name, answer):
    """The section "version 1" is replayed at the newest version, because no server serves version 1. So the rows are left out that
    name that version, or that lack a coordinator because of it."""
    return name.startswith("version 1: ") and re.search("version|COORDINATOR_NOT_AVAILABLE", answer) is not None


def differences(found):
    recorded = rows("protocols.txt")
    changes = rows("protocols-changes.txt") | rows("protocols-config.txt") | rows("protocols-0.6.txt") | rows("protocols-listeners.txt")
    changes |= rows("protocols-group-admin.txt")
    changes |= rows("protocols-http-names.txt") | rows("protocols-lag.txt")
    for name, answer in changes.items():
        if recorded.get(name) in (None, answer):
            yield f"{name}\n  is listed as a change, but is none"
    expected = {**recorded, **changes}
    for name in {**expected, **found}:
        if expected.get(name) != found.get(name) and not is_about_version_1(name, recorded.get(name, "")):
            yield f"{name}\n  expected {expected.get(name)}\n  found    {found.get(name)}"


def table():
    with tempfile.TemporaryDirectory() as folder:
        return answers(pathlib.Path(folder))


def test_every_protocol_answers_as_was_recorded_except_for_the_listed_changes():
    report = "\n".join(differences(table()))
    assert not report, report


if __name__ == "__main__":
    print("\n".join(name + SEPARATOR + answer for name, answer in table().items()))
