"""OverrideFile, on a node whose files look as if a kubelet had mounted them."""

import base64
import unittest

import logins
from cluster import await_answer, eventually
from logins import FOLDER
from rights_support import ADMIN, API, DENIED, add_lines, call, issue, kafka, node, reload, start


def override(name, *contents, user=ADMIN):
    encoded = [base64.b64encode(text.encode()).decode() for text in contents]
    return call(user, API + "Admin/OverrideFile", name=name, contents=encoded)


def read(user):
    return call(user, "log.v1.Log/FindOffset", latest=True)[0]


def rack():
    return kafka(ADMIN).ask("Metadata", 1, topics=[]).brokers[0].rack


def mount():
    (FOLDER / "..data").symlink_to(".")
    (FOLDER / "racks").write_text("n1: zone-a\r\n", encoding="utf-16")


def setUpModule():
    start(f"--kafka-racks-file={FOLDER}/racks", prepare=mount)


class Overrides(unittest.TestCase):
    def read_files_again(self):
        count = node().output().count("rules unchanged")
        reload("unrelated", "")
        eventually("the node reads its files", lambda: node().output().count("rules unchanged") > count)

    def test_rules_hold_until_the_file_changes(self):
        add_lines([("ada", "*", "consume")])
        self.assertEqual(override("rules", logins.MODEL, "p, bob, *, consume\n")[0], "OK")
        self.read_files_again()
        self.assertEqual((read("ada"), read("bob")), (DENIED, "OK"))
        add_lines([])
        self.assertEqual((read("ada"), read("bob")), ("OK", DENIED))

    def test_a_certificate_is_revoked_on_its_open_connection(self):
        user = issue("leaver")
        add_lines([("leaver", "*", "consume")])
        self.assertEqual(read(user), "OK")
        self.assertEqual(override("valid-certificates", "subjects: {leaver: none}")[0], "OK")
        self.read_files_again()
        self.assertEqual(read(user), "UNAUTHENTICATED")

    def test_racks(self):
        self.assertEqual(rack(), "zone-a")
        self.assertIn("line 1: a rack is a name", override("racks", "n1: [a]")[1])
        override("racks", "n1: zone-b")
        self.assertEqual(rack(), "zone-b")
        reload("racks", "{}")
        await_answer("the file is in force again", rack, None, meanwhile=["zone-b"])

    def test_refusals_change_nothing(self):
        add_lines([("boss", "*", "admin"), ("boss", "*", "consume")])
        self.assertEqual(override("rules", logins.MODEL, "", user="boss")[0], DENIED)
        self.assertEqual(override("rules", "not a model", "")[0], "INVALID_ARGUMENT")
        self.assertEqual(override("rules", logins.MODEL)[0], "INVALID_ARGUMENT")
        self.assertEqual(override("limits", "topics: {}")[0], "FAILED_PRECONDITION")
        self.assertEqual(read("boss"), "OK")
