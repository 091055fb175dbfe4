"""Holds the rows for gRPC and HTTP in docs/reference/rights.md against a node, and runs the examples of rights_examples.py on it."""

import dataclasses
import itertools
import os
import re
import unittest.mock

import rights_cases
import rights_examples
from rights_support import ADMIN, DENIED, NODE, ROOT, acl, add_acls, add_lines, start

CLUSTER = ("cluster", "kafka-cluster")
OPERATIONS = ["Read", "Write", "Create", "Delete", "Alter", "Describe", "ClusterAction", "DescribeConfigs", "AlterConfigs", "IdempotentWrite"]
# The operations that allow another one too, as the page says above its tables.
IMPLIED_BY = {"Describe": ["Read", "Write", "Delete", "Alter"], "DescribeConfigs": ["AlterConfigs"]}
ACTIONS = ["produce", "consume", "admin", "monitor"]
# The cells of methods that no right opens, and whether they let an administrator in.
FOR_NODES = {"a node's certificate": False, "a node's or an administrator's certificate": True}


def table(heading):
    """The other cells of each row, by its first."""
    section = (ROOT / "docs/reference/rights.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    rows = [line[2:-2].split(" | ") for line in section.splitlines() if line.startswith("| ")][2:]
    return {first.strip("`"): rest for first, *rest in rows}


RIGHTS = table("Rights")
ROWS = {row: cell for row, (cell,) in (table("gRPC") | table("HTTP")).items()}


def listed(row):
    """Each right of a row, with its condition or None."""
    if ROWS[row] in ("nothing", *FOR_NODES):
        return []
    return [re.fullmatch(r"(.*?)(?: \((.*)\))?", need).groups() for need in ROWS[row].split("; ")]


@dataclasses.dataclass(frozen=True)
class Need:
    """A right on one resource, which is a type and a name."""
    right: str
    resource: tuple

    @classmethod
    def of(cls, case, right, condition=None):
        kind = re.match(r"\w+ on the ([^,]+)", RIGHTS[right][1])[1]
        name = {"topic": case.topic, "group": case.group, "transactional ID": "transfer", "cluster": CLUSTER[1]}[kind]
        return cls(right, (kind, case.names.get(condition) or case.names.get(right) or name))

    def acls(self):
        """The operations and resources of which any gives the right."""
        found = [re.fullmatch(r"(\w+) on the (.+)", text).groups() for text in RIGHTS[self.right][1].split(", or ")]
        return [(operation, CLUSTER if kind == "cluster" else self.resource) for operation, kind in found]

    def lines(self):
        """The objects and actions of which any gives the right."""
        actions = re.findall(r"`(\w+)`", RIGHTS[self.right][0])
        return sorted({(in_file(self.resource), action) for action in actions} | {("*", action) for action in actions if action == "monitor"})


def in_file(resource):
    return "*" if resource in (CLUSTER, ("topic", "log")) else resource[1]


class Users:
    """Makes one user for each set of ACLs and lines that is asked for."""

    def __init__(self):
        self.names, self.acls, self.lines = {}, [], []

    def having(self, allowed=(), denied=(), lines=()):
        key = tuple(map(frozenset, (allowed, denied, lines)))
        if key not in self.names:
            name = self.names[key] = f"user{len(self.names)}"
            for permission, rules in (("allow", key[0]), ("deny", key[1])):
                self.acls += [acl(name, operation, *resource, permission) for operation, resource in rules]
            self.lines += [(name, *line) for line in key[2]]
        return self.names[key]


def trials(case, users):
    """A description, a user, and the need that this user lacks: None if it has all."""
    rights = [(right, condition) for right, condition in listed(case.row) if condition in (None, *case.meets)]
    needs = [Need.of(case, *right) for right in rights]
    # Each need, and what would do in its place.
    choices = [[need, *(Need.of(case, other, condition) for other in case.instead.get(need.right, []))]
               for need, (_, condition) in zip(needs, rights)]
    resources = {CLUSTER, *(need.resource for choice in choices for need in choice)}
    every_acl = [("All", CLUSTER), *(("All", (kind, "*")) for kind in ("topic", "group", "transactional ID"))]
    every_line = {(in_file(resource), action) for resource in resources for action in ACTIONS}
    if (cell := ROWS[case.row]) in FOR_NODES:
        yield "a node", NODE, None
        yield "an administrator", ADMIN, None if FOR_NODES[cell] else Need(cell, CLUSTER)
        yield "every ACL and line", users.having(every_acl, lines=every_line), Need(cell, CLUSTER)
        return
    for acls in itertools.product(*(need.acls() for need in needs)):
        yield f"only the ACLs {acls}", users.having(acls), None
    for lines in itertools.product(*(need.lines() for need in needs)):
        yield f"only the lines {lines}", users.having(lines=lines), None
    for need, choice in zip(needs, choices):
        if RIGHTS[need.right][0].endswith("or a node's certificate"):
            yield "a node", NODE, None
        acls = {rule for other in choice for rule in other.acls()}
        implying = {(other, resource) for operation, resource in acls for other in IMPLIED_BY.get(operation, [])}
        lines = {line for other in choice for line in other.lines()}
        yield f"every ACL but {acls}", users.having(set(itertools.product(OPERATIONS, resources)) - acls - implying), need
        yield f"every ACL, and denials of {acls}", users.having(every_acl, denied=acls), need
        # The same lines may give another right, without which the request is denied.
        lost = [other for other in needs if other.right not in case.shows and set(other.lines()) == lines]
        yield f"every line but {lines}", users.having(lines=every_line - lines), (lost or [need])[0]


def setUpModule():
    start()


class Examples(rights_examples.Examples):
    """unittest runs `setUpModule` only for the classes of this module."""


class Page(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cases = rights_cases.set_up()

    def test_every_row_and_every_condition_has_a_case(self):
        self.assertEqual({case.row for case in self.cases}, set(ROWS))
        self.assertEqual({(case.row, condition) for case in self.cases for condition in case.meets},
                         {(row, condition) for row in ROWS for _, condition in listed(row) if condition})

    def test_the_listed_rights_suffice_and_each_is_needed(self):
        users = Users()
        planned = [(case, list(trials(case, users))) for case in self.cases]
        add_acls(*users.acls)
        add_lines(users.lines)
        for case, attempts in planned:
            status = "OK"
            for description, user, lacking in attempts:
                if status == "OK":
                    case.prepare()
                status, answer = case.send(user)
                with self.subTest(row=case.row, user=description, answer=str(answer)[:300]):
                    if lacking is None:
                        self.assertEqual((status, [text for text in case.shows.values() if text not in str(answer)]), (case.status, []))
                    elif lacking.right in case.shows:
                        self.assertEqual(status, case.status)
                        self.assertNotIn(case.shows[lacking.right], str(answer))
                    else:
                        self.assertEqual(status, DENIED)
