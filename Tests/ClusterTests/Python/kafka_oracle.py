"""Compares logd's answers with Apache Kafka's. BROKERS names one node that has served no other client.

The files kafka_answers*.txt have what Kafka 4.3 answered. With KAFKA_HOME, a broker is started and asked too, and RECORD=1 writes them anew."""

import concurrent.futures
import contextlib
import fnmatch
import json
import os
import pathlib
import re
import socket
import subprocess
import tempfile
import unittest

import kafka_cases
import kafka_cases_3
import kafka_differences
import kafka_share_cases
import kafka_share_group_cases
from kafka_probe import Probe, versions_of
from kafka_support import BROKERS, HOSTS, eventually, run

HERE = pathlib.Path(__file__).parent
DOCUMENT = HERE.parents[2] / "docs/reference/kafka-differences.md"
KAFKA_HOME = os.environ.get("KAFKA_HOME")
KNOWN = kafka_differences.KNOWN | kafka_share_cases.KNOWN | kafka_share_group_cases.KNOWN
# RECORDINGS maps each file of answers to its scenarios.
RECORDINGS = {
    "kafka_answers_3.txt": kafka_cases.SCENARIOS + kafka_cases_3.SCENARIOS,
    "kafka_answers_4.txt": kafka_share_cases.SCENARIOS + kafka_share_group_cases.SCENARIOS,
}
LOGD = (HOSTS[0], int(BROKERS.rpartition(":")[2]))
ABSENT = "absent"
# Kafka's defaults, but for what one broker needs, what makes it quick, and creating topics on first use, which logd does not do by default.
BROKER_SETTINGS = """
process.roles=broker,controller
node.id=1
listeners={listeners}
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:{controller}
log.dirs={directory}/data
auto.create.topics.enable=false
group.initial.rebalance.delay.ms=0
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
share.coordinator.state.topic.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
transaction.abort.timed.out.transaction.cleanup.interval.ms=500
"""


@contextlib.contextmanager
def kafka_broker(listeners=(), more=""):
    """The addresses of a new broker: its plain one, and one for each of the other `listeners`. `more` has further settings."""
    with contextlib.ExitStack() as stack:
        addresses = {name: stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname() for name in ("CONTROLLER", "PLAINTEXT", *listeners)}
    listening = ",".join(f"{name}://{host}:{port}" for name, (host, port) in addresses.items())
    controller = addresses.pop("CONTROLLER")[1]
    with tempfile.TemporaryDirectory() as directory, open(f"{directory}/output", "w+") as output:
        settings, environment = pathlib.Path(directory, "server.properties"), {**os.environ, "LOG_DIR": directory}
        settings.write_text(BROKER_SETTINGS.format(listeners=listening, controller=controller, directory=directory) + more)
        # Without this, Kafka's scripts start a JMX agent, which listens on all interfaces.
        environment["KAFKA_JMX_OPTS"] = "-Dno.jmx"
        run(f"{KAFKA_HOME}/bin/kafka-storage.sh", "format", "-t", "b3JhY2xlLW9mLXByb2dsbw", "-c", settings, env=environment)
        broker = subprocess.Popen([f"{KAFKA_HOME}/bin/kafka-server-start.sh", settings], stdout=output, stderr=output, env=environment)

        def started():
            text = pathlib.Path(output.name).read_text()
            assert broker.poll() is None, f"Kafka has ended: {text[-4000:]}"
            return "Kafka Server started" in text

        try:
            eventually("Kafka starts", started)
            yield list(addresses.values())
        finally:
            broker.kill()
            broker.wait()


def common_versions(kafka, ours):
    """The oldest and the newest version of each request that both serve. Kafka advertises Produce 0 to 2 and refuses them."""
    kafka = {**kafka, "Produce": (3, kafka["Produce"][1])}
    return {api: (max(oldest, kafka[api][0]), min(newest, kafka[api][1])) for api, (oldest, newest) in ours.items()}


def answers_of(address, versions, scenarios):
    """The two runs of a scenario follow each other, since some names cannot be made unique."""
    def play(scenario, ends):
        answers = {}
        for end in ends:
            name = f"{scenario.__name__.replace('_', '-')}-{('oldest', 'newest')[end]}"
            probe = Probe(address, name, {api: pair[end] for api, pair in versions.items()}, lags=address != LOGD)
            try:
                scenario(probe)
            except Exception as error:
                raise AssertionError(f"{name} has failed at {address} after {list(probe.answers)[-1:]}") from error
            answers.update(probe.answers)
        return answers

    plays = [(scenario, ends) for scenario in scenarios for ends in ([[0], [1]] if hasattr(scenario, "overlaps") else [[0, 1]])]
    # Kafka verifies the transactions of concurrent requests together, and then chooses all their error codes by the version of one.
    with concurrent.futures.ThreadPoolExecutor(len(plays) if address == LOGD else 1) as pool:
        return {case: answer for answers in pool.map(play, *zip(*plays)) for case, answer in answers.items()}


def differences(kafka, ours, path=""):
    """The path of each field that differs, with both values."""
    if isinstance(kafka, dict) and isinstance(ours, dict):
        # Where only one has failed, nothing else can be compared.
        for key in {**kafka, **ours} if kafka.get("error_code") == ours.get("error_code") else ["error_code"]:
            yield from differences(kafka.get(key, ABSENT), ours.get(key, ABSENT), f"{path}/{key}")
    elif kafka != ours:
        yield path, kafka, ours


def explanation(case, path, ours):
    """The rule of kafka_differences.py that allows this."""
    for title, rules in KNOWN.items():
        for rule in rules:
            if re.fullmatch(rule.case, case) and fnmatch.fnmatchcase(path, rule.field) and rule.ours in (ours, kafka_differences.ANY):
                return title, rule


def documented_differences():
    """The titles of the document's rows: those of this comparison, and those of kafka_rights_oracle.py."""
    return [re.findall(r"^\| \*\*(.+?)\*\* \|", text, re.MULTILINE) for text in DOCUMENT.read_text().split("\n## Rights and quotas\n")]


def live_answers(scenarios, ours):
    """Asks a new broker. `ours` has the versions of the requests that logd serves."""
    with kafka_broker() as (address,):
        served = versions_of(address)
        return {"versions": {api: list(pair) for api, pair in served.items()}, **answers_of(address, common_versions(served, ours), scenarios)}


class Oracle(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        served = versions_of(LOGD)
        cls.live = {}
        cls.recorded = {}
        for name, scenarios in RECORDINGS.items():
            if KAFKA_HOME:
                live = live_answers(scenarios, served)
                cls.live |= live
                if os.environ.get("RECORD"):
                    lines = (f"{case}\t{json.dumps(answer, separators=',:')}\n" for case, answer in sorted(live.items()))
                    (HERE / name).write_text("".join(lines))
            cls.recorded |= {case: json.loads(answer) for case, answer in (line.split("\t") for line in (HERE / name).read_text().splitlines())}
        cls.kafka = dict(cls.live or cls.recorded)
        cls.versions = common_versions(cls.kafka.pop("versions"), served)
        cls.ours = {}
        for scenarios in RECORDINGS.values():
            cls.ours |= answers_of(LOGD, cls.versions, scenarios)

    def test_answers_are_kafkas_or_known_to_differ(self):
        found = [(case, path, kafka, ours) for case in sorted(self.kafka | self.ours)
                 for path, kafka, ours in differences(self.kafka.get(case, ABSENT), self.ours.get(case, ABSENT))]
        source = "a running Kafka" if self.live else "Kafka's recorded answers (no KAFKA_HOME)"
        print(f"{len({case for case, *_ in found})} of {len(self.ours)} cases differ from {source}")
        unknown = [f"{case}: {path} is {ours!r:.300}, and {kafka!r:.300} in Kafka" for case, path, kafka, ours in found
                   if not explanation(case, path, ours)]
        self.assertFalse(bool(unknown), "fix these, or add them to kafka_differences.py and its document:\n" + "\n".join(unknown))
        used = [explanation(case, path, ours) for case, path, _, ours in found]
        self.assertEqual([(title, rule) for title, rules in KNOWN.items() for rule in rules if (title, rule) not in used], [], "no longer true")

    def test_every_request_has_cases_at_its_oldest_and_newest_version(self):
        tried = {case.partition(":")[0] for case in self.kafka}
        self.assertEqual({f"{api} {version}" for api, pair in self.versions.items() for version in pair} - tried, set())

    def test_the_document_states_the_known_differences(self):
        self.assertEqual(documented_differences()[0], list(KNOWN))

    @unittest.skipUnless(KAFKA_HOME, "set KAFKA_HOME to an Apache Kafka 4.3")
    def test_the_recording_is_what_kafka_answers(self):
        self.assertEqual(list(differences(self.live, self.recorded)), [], "run again with RECORD=1")


if __name__ == "__main__":
    unittest.main()
