"""Callers that were once let in or kept out wrongly. rights_page.py runs these cases."""

import base64
import concurrent.futures
import hashlib
import hmac
import json
import subprocess
import unicodedata
import unittest
import urllib.error
import urllib.request

from cluster import await_answer, eventually, free_ports
from rights_support import (ADMIN, API, DENIED, KEY, TIMEOUT, RECORD, TOKENS, acl, add_acls, add_lines, administer, call,
                            issue, kafka, logctl_command, node, reload, run, succeed, web)
from kafka_wire import batch
from logins import is_served

# Milliseconds: the longest wait that gRPC and HTTP accept.
WAIT = 30_000


def admitted_reads():
    return node().metric('proglog_access_decisions_total{decision="permitted",request="consume"}')


def set_password(user, password, *flags):
    run(*logctl_command(ADMIN, "users", "set", user, *flags), input=password)


def log_in(user, password):
    """A connection that has logged in by SCRAM-SHA-256 (RFC 5802)."""
    connection, first = kafka(), f"n={user},r=nonce-of-a-test"
    connection.ask("SaslHandshake", 1, mechanism="SCRAM-SHA-256")
    challenge = bytes(connection.ask("SaslAuthenticate", 2, auth_bytes=f"n,,{first}".encode()).auth_bytes).decode()
    fields = dict(field.split("=", 1) for field in challenge.split(","))
    key = hmac.digest(hashlib.pbkdf2_hmac("sha256", password.encode(), base64.b64decode(fields["s"]), int(fields["i"])), b"Client Key", "sha256")
    final = f"c=biws,r={fields['r']}"
    signature = hmac.digest(hashlib.sha256(key).digest(), f"{first},{challenge},{final}".encode(), "sha256")
    proof = base64.b64encode(bytes(left ^ right for left, right in zip(key, signature))).decode()
    assert connection.ask("SaslAuthenticate", 2, auth_bytes=f"{final},p={proof}".encode()).error_code == 0
    return connection


class Examples(unittest.TestCase):
    def new_topic(self, name, reader=None):
        administer("Topics/CreateTopic", name=name)
        if reader:
            add_acls(acl(reader, "Read", "topic", name), acl(reader, "Read", "topic", "log"))
        return name

    def poll(self, user, topic, withdraw):
        """The status of each kind of long poll, if a record is written after `withdraw`. None: one ended before that."""
        end = succeed(ADMIN, "log.v1.Log/FindOffset", latest=True)["offset"]
        polls = {
            "log.v1": lambda: call(user, "log.v1.Log/Consume", offset=end, wait_milliseconds=WAIT),
            "log.v2": lambda: call(user, "log.v2.Log/Consume", topic=topic, wait_milliseconds=WAIT),
            **{path: lambda path=path: web(user, "GET", f"{path}wait_milliseconds={WAIT}")
               for path in (f"/?offset={end}&", f"/topics/{topic}?", f"/topics/{topic}/records?")}}
        with concurrent.futures.ThreadPoolExecutor(len(polls)) as pool:
            futures = {}
            for name, poll in polls.items():
                before = admitted_reads()
                futures[name] = pool.submit(poll)
                eventually("the poll waits", lambda: admitted_reads() > before or futures[name].done())
            waited = not any(future.done() for future in futures.values())
            withdraw()
            succeed(ADMIN, "log.v1.Log/Produce", record=RECORD)
            succeed(ADMIN, "log.v2.Log/Produce", topic=topic, records=[RECORD])
            return {name: future.result()[0] for name, future in futures.items()} if waited else None

    def assert_all(self, statuses, expected):
        self.assertIsNotNone(statuses, "a poll did not wait")
        self.assertEqual(statuses, dict.fromkeys(statuses, expected))

    def test_a_long_poll_gets_no_record_after_a_denial(self):
        topic = self.new_topic("denied", "dan")
        self.assert_all(self.poll("dan", topic, lambda: add_acls(acl("dan", "Read", "topic", "*", "deny"))), DENIED)

    def test_a_long_poll_gets_no_record_after_a_revocation(self):
        user = issue("rita")

        def revoke():
            reload("valid-certificates.yaml", "subjects:\n  rita: none\n")
            await_answer("the file is read", lambda: call(user, "log.v1.Log/GetServers")[0], "UNAUTHENTICATED", meanwhile=["OK"])

        self.assert_all(self.poll(user, self.new_topic("revoked", user), revoke), "UNAUTHENTICATED")

    def test_a_long_poll_gets_no_record_after_its_token_has_expired(self):
        def expire():
            await_answer("the token expires", lambda: call("eve", "log.v1.Log/GetServers")[0], "UNAUTHENTICATED", meanwhile=["OK"])

        # On a busy machine, a short token expires before all polls wait.
        for seconds in (2, 8, 25):
            topic = self.new_topic(f"expired-{seconds}", "eve")
            TOKENS["eve"] = KEY.token(seconds, sub="eve")
            if statuses := self.poll("eve", topic, expire):
                break
        self.assert_all(statuses, "UNAUTHENTICATED")

    def test_a_waiting_fetch_gets_no_record_after_its_user_is_deleted(self):
        topic = self.new_topic("fetched", "fred")
        set_password("fred", "sesame")
        connection, before = log_in("fred", "sesame"), admitted_reads()
        connection.send("Fetch", 11, topic=topic, min_bytes=1, max_wait_ms=WAIT, max_bytes=1000, partition_max_bytes=1000)
        eventually("the Fetch waits", lambda: admitted_reads() > before)
        administer("Access/DeleteUser", name="fred")
        succeed(ADMIN, "log.v2.Log/Produce", topic=topic, records=[RECORD])
        self.assertIsNone(connection.frame())

    def test_another_spelling_does_not_reach_a_denied_group(self):
        composed, decomposed = (unicodedata.normalize(form, "shop.café") for form in ("NFC", "NFD"))
        topic = self.new_topic("spelled", "sam")
        add_acls(acl("sam", "Read", "group", "*"), acl("sam", "All", "group", composed, "deny"))
        admin, sam = kafka(ADMIN), kafka("sam")

        def commit(connection, group, offset):
            return connection.ask("OffsetCommit", 8, group_id=group, name=topic, committed_offset=offset).topics[0].partitions[0].error_code

        def committed(connection, group):
            return connection.ask("OffsetFetch", 7, group_id=group, name=topic, partition_indexes=[0]).topics[0].partitions[0].committed_offset

        errors = [commit(admin, composed, 1), commit(sam, "shop.tea", 2), commit(sam, composed, 3), commit(sam, decomposed, 4)]
        self.assertEqual((errors, committed(admin, composed), committed(sam, decomposed)), ([0, 0, 30, 24], 1, -1))

    def test_undeleting_needs_the_rights_to_delete_and_to_create(self):
        topic = self.new_topic("undeleted")
        add_acls(acl("creator", "Create", "topic", topic), acl("founder", "Create", "cluster"), acl("founder", "All", "topic", topic, "deny"),
                 acl("owner", "Create", "topic", topic), acl("owner", "Delete", "topic", topic))
        statuses = []
        for user in ("creator", "founder", "owner"):
            administer("Topics/DeleteTopic", name=topic)
            statuses.append(call(user, API + "Topics/UndeleteTopic", name=topic)[0])
        self.assertEqual(statuses, [DENIED, DENIED, "OK"])

    def test_a_node_that_is_down_does_not_hide_a_refusal(self):
        command = logctl_command(issue("unwatchful"), "cluster", "status")
        position = command.index("--addr") + 1
        command[position] = f"127.0.0.1:{free_ports(1)[0]},{command[position]}"
        result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT)
        self.assertEqual(result.returncode, 1)
        self.assertIn("not permitted", result.stderr)

    def test_a_monitor_looks_with_logctl_and_changes_nothing(self):
        user = issue("mona")
        add_lines([("mona", "*", "monitor")])
        # The page's cases try every other change: a user with every line but one has `monitor` on `*`.
        commands = ["cluster status", "groups list --format json", "topics list", "groups describe billing", "log status",
                    "consume --topic orders", "topics create more"]
        with concurrent.futures.ThreadPoolExecutor(len(commands)) as pool:
            status, groups, topics, group, files, *refused = pool.map(
                lambda command: subprocess.run(logctl_command(user, *command.split()), capture_output=True, text=True, timeout=TIMEOUT),
                commands)
        for result in (status, groups, topics, group, files):
            self.assertEqual((result.returncode, result.stderr), (0, ""))
        self.assertRegex(status.stdout, "n1 .*leader")
        self.assertEqual([group["lag"] for group in map(json.loads, groups.stdout.splitlines()) if group["name"] == "billing"], [2])
        self.assertIn("orders", topics.stdout)
        self.assertRegex(group.stdout, r"orders +0 +1 +3 +2 +-")
        self.assertNotIn("not permitted", files.stdout)
        for result in refused:
            self.assertNotEqual(result.returncode, 0, result.args)
            self.assertIn("mona not permitted", result.stderr, result.args)

    def test_a_monitor_looks_through_kafkas_protocol_and_changes_nothing(self):
        add_lines([("max", "*", "monitor")])
        connection = kafka("max")
        given = dict(name="orders", topic="orders", group_id="billing", partition_indexes=[0], acks=-1, records=batch("x"), timestamp=-1)

        def ask(api, version, **more):
            return connection.ask(api, version, **given | more)

        self.assertEqual(ask("ListOffsets", 5).topics[0].partitions[0].offset, 3)
        self.assertEqual(ask("OffsetFetch", 7).topics[0].partitions[0].committed_offset, 1)
        refused = [
            ask("Fetch", 11).responses[0].partitions[0], ask("Produce", 9).responses[0].partition_responses[0],
            ask("CreateTopics", 5, name="more").topics[0], ask("DeleteTopics", 4, topic_names=["orders"]).responses[0],
            ask("DeleteRecords", 2).topics[0].partitions[0], ask("OffsetCommit", 8).topics[0].partitions[0],
            ask("DeleteGroups", 2, groups_names=["billing"]).results[0], ask("AlterClientQuotas", 1, entity_type="user").entries[0]]
        self.assertEqual([answer.error_code for answer in refused], [29] * 5 + [30] * 2 + [31])

    def test_a_monitor_looks_with_the_console_and_changes_nothing(self):
        add_lines([("mick", "*", "monitor")])
        console = self.enterContext(subprocess.Popen(logctl_command(issue("mick"), "console", "--allow-changes"), stdout=subprocess.PIPE, text=True))
        self.addCleanup(console.kill)
        address = console.stdout.readline().strip()

        def ask(page, **body):
            headers = {"Content-Type": "application/json", "Origin": "/".join(address.split("/")[:3])}
            request = urllib.request.Request(address + page, json.dumps(body).encode() if body else None, headers)
            try:
                return json.load(urllib.request.urlopen(request, timeout=TIMEOUT))
            except urllib.error.HTTPError as error:
                return error.code

        # The console leaves out a node that takes more than two seconds.
        state = eventually("the node answers", lambda: (state := ask("state")).keys() & {"cluster", "denial"} and state)
        self.assertIsNone(state.get("denial"))
        self.assertIn("orders", [topic["name"] for topic in ask("topics")])
        self.assertEqual(ask("topic", name="orders")["summary"]["records"], 3)
        self.assertEqual(ask("offsets", topic="orders"), [dict(earliest=0, latest=3)])
        self.assertEqual([group["lagByTopic"] for group in ask("groups") if group["name"] == "billing"], [dict(orders=2)])
        self.assertEqual(ask("group", name="billing")["partitions"][0]["lag"], 2)
        self.assertIsInstance(ask("transactions"), list)
        refused = [
            ask("records", topic="orders", spans=[dict(partition=0, start=0, end=3)], order="oldest", limit=1, filter={}, isWhole=False,
                hasNumericKeys=False),
            ask("produce", topic="orders", headers=[], **RECORD), ask("create-topic", name="more", partitions=1, cleanup="delete"),
            ask("reset-group", group="billing", topic="orders", moves=[dict(partition=0, old=1, new=0)])]
        self.assertEqual(refused, [403] * 4)

    def test_a_denial_for_everybody_spares_the_administrator_of_the_policy_file(self):
        add_lines([("root", "*", "admin"), ("root", "orders", "consume"), ("rob", "orders", "consume")])
        denials = [acl("*", "All", "cluster", permission="deny"), acl("*", "All", "topic", "*", "deny")]
        add_acls(*denials)
        self.addCleanup(administer, "Access/DeleteAcls", filters=denials)

        def read(user):
            return call(user, "log.v2.Log/Consume", topic="orders")[0]

        self.assertEqual([read("rob"), read("root"), call("root", API + "Access/DeleteAcls", filters=denials)[0], read("rob")], [DENIED] + ["OK"] * 3)

    def test_a_new_password_keeps_connections_unless_they_are_to_be_cut(self):
        set_password("pam", "first")
        first = log_in("pam", "first")
        set_password("pam", "second")
        second = log_in("pam", "second")
        self.assertEqual([is_served(first), is_served(second)], [True, True])
        set_password("pam", "third", "--disconnect")
        self.assertEqual([is_served(first), is_served(second), is_served(log_in("pam", "third"))], [False, False, True])

    def test_a_pause_ends_when_its_quota_is_removed(self):
        topic = self.new_topic("limited")
        add_acls(acl("quentin", "Write", "topic", topic))
        admin, producer = kafka(ADMIN), kafka("quentin")

        def alter(**change):
            answer = admin.ask("AlterClientQuotas", 1, entity_type="user", entity_name="quentin", key="producer_byte_rate", **change)
            self.assertEqual(answer.entries[0].error_code, 0)

        alter(value=100.0)
        self.assertGreater(producer.ask("Produce", 9, name=topic, acks=-1, records=batch("x" * 30_000)).throttle_time_ms, 200_000)
        producer.send("Produce", 9, name=topic, acks=-1, records=batch("x"))
        alter(remove=True)
        producer.socket.settimeout(15)
        answer = producer.receive("Produce", 9)
        self.assertEqual((answer.responses[0].partition_responses[0].base_offset, answer.throttle_time_ms), (1, 0))

    def test_the_line_about_a_denial_has_the_principals_that_were_tried(self):
        user = issue("larry")
        add_acls(acl(user, "Read", "topic", "orders", "deny"))

        def logged():
            # The node writes one such line a second.
            self.assertEqual(call(user, "log.v2.Log/Consume", topic="orders")[0], DENIED)
            lines = [json.loads(line) for line in node().log.read_text().split("\n")[:-1] if '"larry"' in line]
            return next((line for line in lines if line["msg"] == "permission denied"), None)

        self.assertEqual(eventually("the denial is logged", logged).get("principals"), "User:larry or User:CN=larry")

    def test_an_access_check_names_the_rule_that_decides(self):
        add_lines([("chad", "orders", "consume"), ("chad", "orders", "produce")])
        rules = [acl("chad", "Write", "topic", "orders", "deny"),
                 acl("chad", "Delete", "topic", "ord") | dict(pattern_type="PATTERN_TYPE_PREFIXED", host="192.0.2.1")]
        add_acls(*rules, acl("chad", "Alter", "topic", "other"))
        question = dict(user="chad", resource_type="RESOURCE_TYPE_TOPIC", name="orders")

        def decision(right, **more):
            found = next(each for each in administer("Access/CheckAccess", **question, **more)["decisions"] if each["right"] == right)
            return f"{found.get('allowed', False)}: {found['reason']}"

        self.assertRegex(decision("read topic"), r"True: allowed by line \d+ of the policy file")
        self.assertEqual(decision("write topic"), "False: denied by an ACL")
        self.assertEqual(decision("delete records"), "False: no ACL and no line of the policy file allows it")
        self.assertEqual(decision("delete records", host="192.0.2.1"), "True: allowed by an ACL")
        self.assertCountEqual(administer("Access/CheckAccess", **question)["acls"], rules)
        for wrong in dict(user=""), dict(name=""), dict(host="here"), dict(resource_type=0):
            self.assertEqual(call(ADMIN, API + "Access/CheckAccess", **question | wrong)[0], "INVALID_ARGUMENT")
