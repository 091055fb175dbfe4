"""Compares logd with Apache Kafka under ACLs, quotas and changes of passwords, both with TLS.

BROKERS names one node of the newest version that has served no other client, and whose policy is "p, root, *, admin". CERTIFICATES is the folder of
its authority, with a certificate `admin` of that profile. kafka_rights_answers.txt has what Kafka 4.3 answered. With KAFKA_HOME, a broker is
started and asked too, and RECORD=1 writes that file anew. The random sets of ACLs need KAFKA_HOME or PROGLOG_LONG_TESTS=1."""

import collections
import fnmatch
import hashlib
import json
import os
import re
import unittest

from cryptography.x509 import NameOID

import kafka_quota_cases
import kafka_rights_cases
from kafka_oracle import HERE, KAFKA_HOME, LOGD, common_versions, documented_differences, kafka_broker
from kafka_probe import NAMES
from kafka_rights_cases import RANDOM_SETS, SETS
from kafka_rights_differences import ABSENT, KNOWN
from kafka_rights_probe import CLOSED, FOLDER, Client, Server, issue

RECORDING = HERE / "kafka_rights_answers.txt"
COMPARED = SETS if KAFKA_HOME or os.environ.get("PROGLOG_LONG_TESTS") == "1" else SETS[:-RANDOM_SETS]
# The four errors of authorization, a failed login, and the only way to refuse a request that has no answer.
KEPT_OUT = {29, 30, 31, 53, 58, CLOSED}
# logd gives INVALID_REQUEST to everybody who asks for what it does not have, and OPERATION_NOT_ATTEMPTED beside a part that is refused.
NOT_SERVED = KEPT_OUT | {42, 55}
# The broker talks to itself on its plain listeners, as ANONYMOUS.
BROKER_SETTINGS = """
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:CN=admin;User:CN=root;User:ANONYMOUS
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL
ssl.client.auth=required
ssl.keystore.type=PEM
ssl.keystore.location={keystore}
ssl.truststore.type=PEM
ssl.truststore.location={authority}
sasl.enabled.mechanisms=SCRAM-SHA-256
listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
controller.quorum.append.linger.ms=0
group.coordinator.append.linger.ms=0
share.coordinator.append.linger.ms=0
log.index.size.max.bytes=4096
"""


def served_at(address):
    return {NAMES[api.api_key]: [api.min_version, api.max_version] for api in Client(address, {}, "admin").ask("ApiVersions", 0).api_keys
            if api.api_key in NAMES}


def observe(server, sets):
    """The figures under quotas, and the answers of each case: one for each set of ACLs, or a single one."""
    found = {"quotas": kafka_quota_cases.figures_of(server)}
    found |= {case: [answer] for case, answer in kafka_rights_cases.passwords(server).items()}
    trial = kafka_rights_cases.Trial(server)
    by_set = [trial.answers(rights) for rights in sets]
    found["ConsumerGroupHeartbeat: a pattern"] = [trial.assigned_by_pattern()]
    return found | {case: [answers.get(case, {}) for answers in by_set] for case in set().union(*by_set)}


def write_recording(about, found):
    """Most sets have the same answer, so a case's line has its distinct answers, and then the index of each set's."""
    lines = {**about, "quotas": found["quotas"]}
    for case, answers in sorted(item for item in found.items() if item[0] != "quotas"):
        distinct = [dict(sorted(answer.items())) for index, answer in enumerate(answers) if answer not in answers[:index]]
        lines[case] = [distinct, [distinct.index(answer) for answer in answers]]
    RECORDING.write_text("".join(f"{title}\t{json.dumps(line, separators=',:')}\n" for title, line in lines.items()))


def read_recording():
    lines = {title: json.loads(line) for title, line in (line.split("\t") for line in RECORDING.read_text().splitlines())}
    return {title: [line[0][index] for index in line[1]] if ": " in title else line for title, line in lines.items()}


def contains(outer, inner):
    return f"{inner}/".startswith(f"{outer}/")


def lets_in(kafka, ours):
    """The parts of our answer that get past a refusal of Kafka's, or show something that Kafka leaves out."""
    def is_let_in(part):
        around = [code for other, code in kafka.items() if contains(other, part)]
        within = [code for other, code in kafka.items() if contains(part, other)]
        if KEPT_OUT & {*around, *within}:
            return True
        return ours[part] == 0 and not within and not any(around)

    return [part for part, code in ours.items() if code not in NOT_SERVED and is_let_in(part)]


def explanation(case, part, kafka, ours):
    """The rule of kafka_rights_differences.py that allows this."""
    for title, rules in KNOWN.items():
        for rule in rules:
            if re.fullmatch(rule.case, case) and fnmatch.fnmatchcase(part, rule.part) and (rule.kafka, rule.ours) == (kafka, ours):
                return title, rule


def report(findings):
    """A line for each distinct finding, with the smallest set that shows it."""
    sets = collections.defaultdict(list)
    for text, rights in findings:
        sets[text].append(rights)
    return "\n".join(f"{text}  [{len(found)} sets, such as {min(map(str, found), key=len)}]" for text, found in sets.items())


class Oracle(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        kafka_rights_cases.issue_certificates()
        cls.served = served_at(LOGD)
        digest = hashlib.sha256("\n".join(map(str, SETS)).encode()).hexdigest()[:16]
        cls.live = None
        if KAFKA_HOME:
            keystore = issue("kafka", kafka_rights_cases.subject((NameOID.COMMON_NAME, "kafka")), host="127.0.0.1")
            with kafka_broker(["SSL", "SASL_SSL"], BROKER_SETTINGS.format(keystore=keystore, authority=FOLDER / "ca.pem")) as (_, address, logins):
                theirs = served_at(address)
                cls.live = observe(Server(address, logins, common_versions(theirs, cls.served), lags=True), SETS)
            if os.environ.get("RECORD"):
                write_recording({"sets": digest, "versions": theirs}, cls.live)
        cls.recorded = read_recording()
        assert cls.recorded.pop("sets") == digest, "the sets of ACLs have changed: run with KAFKA_HOME and RECORD=1"
        versions = common_versions(cls.recorded.pop("versions"), cls.served)
        cls.kafka, cls.ours = dict(cls.live or cls.recorded), observe(Server(LOGD, LOGD, versions, lags=False), COMPARED)
        cls.figures = {"Kafka": cls.kafka.pop("quotas"), "logd": cls.ours.pop("quotas")}
        assert cls.kafka.keys() == cls.ours.keys(), f"run with KAFKA_HOME and RECORD=1 for {cls.kafka.keys() ^ cls.ours.keys()}"
        cls.pairs = [(case, rights, kafka, ours) for case, answers in sorted(cls.ours.items())
                     for rights, kafka, ours in zip(SETS if len(answers) > 1 else ["its own"], cls.kafka[case], answers) if kafka or ours]

    def test_answers_are_kafkas_or_known_to_differ(self):
        different = [pair for pair in self.pairs if pair[2] != pair[3]]
        source = "a running Kafka" if self.live else "Kafka's recorded answers (no KAFKA_HOME)"
        print(f"{len(different)} of {len(self.pairs)} answers ({len(self.ours)} cases, {len(COMPARED)} sets of ACLs) differ from {source}")
        unknown, used = [], set()
        for case, rights, kafka, ours in different:
            codes = {part: (kafka.get(part, ABSENT), ours.get(part, ABSENT)) for part in sorted({*kafka, *ours}) if kafka.get(part) != ours.get(part)}
            rules = {part: explanation(case, part, *pair) for part, pair in codes.items()}
            used.update(rules.values())
            if left := [f"{part or '/'} {codes[part][1]} (Kafka {codes[part][0]})" for part, rule in rules.items() if not rule]:
                unknown.append((f"{case}: {', '.join(left)}", rights))
        self.assertFalse(bool(unknown), "fix these, or add them to kafka_rights_differences.py and its document:\n" + report(unknown))
        self.assertEqual([(title, rule) for title, rules in KNOWN.items() for rule in rules if (title, rule) not in used], [], "no longer true")

    def test_nobody_is_let_in_whom_kafka_keeps_out(self):
        """No known difference excuses this."""
        found = [(f"{case}: {', '.join(part or '/' for part in let_in)}", rights) for case, rights, kafka, ours in self.pairs
                 if (let_in := lets_in(kafka, ours))]
        self.assertFalse(bool(found), "\n" + report(found))

    def test_kafka_denies_each_subject_by_the_spelling_in_the_cases(self):
        produced = {(rights.user, rights.acls[-1].allows): answer["/shop.a/0"] for rights, answer in zip(SETS, self.kafka["Produce: plain"])
                    if rights.user != "plain"}
        self.assertEqual(produced, {(user, allows): 0 if allows else 29 for user in list(kafka_rights_cases.USERS)[1:] for allows in (False, True)})

    def test_quotas_store_return_and_pause_within_the_bounds(self):
        for title, (least, most) in kafka_quota_cases.BOUNDS.items():
            print(f"{title}: {self.figures['logd'][title]}, and {self.figures['Kafka'][title]} in Kafka")
            for server, figures in self.figures.items():
                with self.subTest(title, server=server):
                    self.assertTrue(least <= figures[title] <= most, f"{figures[title]} is not from {least} to {most}")

    def test_every_request_has_a_case(self):
        self.assertEqual(self.served.keys() - {case.partition(":")[0] for case in self.ours}, set())

    def test_the_document_states_the_known_differences(self):
        self.assertEqual(documented_differences()[1], list(KNOWN))

    @unittest.skipUnless(KAFKA_HOME, "set KAFKA_HOME to an Apache Kafka 4.3")
    def test_the_recording_is_what_kafka_answers(self):
        self.assertEqual([case for case, answers in self.kafka.items() if answers != self.recorded.get(case)], [], "run again with RECORD=1")


if __name__ == "__main__":
    unittest.main()
