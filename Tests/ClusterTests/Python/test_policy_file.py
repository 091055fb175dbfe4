"""What a denial covers, and what a reader cannot destroy, under the manual's model and through each protocol."""

import re
import unittest

from kafka.admin import ACLOperation

from rights_support import (
    ADMIN,
    API,
    DENIED,
    FOLDER,
    RECORD,
    ROOT,
    acl,
    add_acls,
    administer,
    call,
    kafka,
    start,
    succeed,
    web,
)

MODEL = re.search(r"```ini\n(.*?)```", (ROOT / "docs/operating/security.md").read_text(), re.DOTALL)[1]
POLICY = """
p, staff, **, consume, allow
p, mallory, *, consume, deny
p, lars, log, consume, deny
p, guest-*, orders, *, deny
p, blind, *, monitor, deny
p, owner, **, admin-group, allow
p, root, **, admin, allow
p, root, log, admin, deny
""" + "".join(f"g, {user}, staff\n" for user in ("ann", "mallory", "lars", "guest-1", "owner"))
TOPIC_DENIED = 29
GROUP_DENIED = 30
LOOK_AND_USE = {"READ", "DESCRIBE", "DESCRIBE_CONFIGS"}
# Kafka's number for this type of resource.
GROUP = 32
DEAD_LETTERS = "errors.deadletterqueue.topic.name"


def setUpModule():
    def write_rules():
        (FOLDER / "model").write_text(MODEL)
        (FOLDER / "policy").write_text(POLICY)

    start(prepare=write_rules)
    administer("Topics/CreateTopic", name="jobs")
    administer("Queues/CreateQueue", name="jobs", topics=["jobs"])
    succeed(ADMIN, "log.v2.Log/Produce", topic="jobs", records=[RECORD] * 100)


def reads(user, topic):
    fetched = kafka(user).ask("Fetch", 11, topic=topic).responses[0].partitions[0].error_code
    return {
        call(user, "log.v2.Log/Consume", topic=topic)[0],
        web(user, "GET", f"/topics/{topic}/records?offset=0")[0],
        {0: "OK", TOPIC_DENIED: DENIED}[fetched],
    }


class Denials(unittest.TestCase):
    def test_a_denial_covers_what_it_names_and_wins_over_an_acl(self):
        for user, denied in {"ann": [], "mallory": ["orders", "log"], "lars": ["log"], "guest-1": ["orders"]}.items():
            add_acls(acl(user, "Read", "topic", "*"))
            for topic in ("orders", "log"):
                with self.subTest(user=user, topic=topic):
                    self.assertEqual(reads(user, topic), {DENIED if topic in denied else "OK"})

    def test_check_access_names_the_line(self):
        found = administer("Access/CheckAccess", user="mallory", resource_type="RESOURCE_TYPE_GROUP", name="jobs")
        reasons = {each["right"]: each["reason"] for each in found["decisions"]}
        self.assertEqual({reasons["use group"], reasons["delete group"]}, {"denied by line 3 of the policy file"})

    def test_a_denial_on_the_topic_log_leaves_the_cluster(self):
        self.assertEqual(call("root", API + "Admin/GetStatus")[0], "OK")
        self.assertEqual(call("root", API + "Topics/DeleteRecords", name="log")[0], DENIED)

    def test_a_denial_of_monitor_wins_over_an_acl_that_only_shows(self):
        add_acls(acl("blind", "Describe", "cluster"), acl("blind", "Describe", "topic", "*"))
        add_acls(acl("blind", "Read", "topic", "orders"))
        self.assertEqual(call("blind", API + "Admin/GetStatus")[0], DENIED)
        self.assertEqual([topic["name"] for topic in succeed("blind", API + "Topics/ListTopics")["topics"]], ["orders"])


class Readers(unittest.TestCase):
    def test_a_reader_works_and_destroys_nothing(self):
        refused = [
            call("ann", API + "Queues/PurgeQueue", name="jobs"),
            call("ann", API + "Queues/DeleteQueue", name="jobs"),
            call("ann", API + "Queues/RemoveTopics", name="jobs", topics=["jobs"]),
            call("ann", API + "Queues/ResetQueue", name="jobs", starts=[dict(topic="jobs", offset=100)]),
            call("ann", API + "Queues/AlterGroupSettings", group="jobs", reset_settings=[DEAD_LETTERS]),
            call("ann", API + "Queues/CreateQueue", name="jobs", topics=["jobs"], reset_settings=[DEAD_LETTERS]),
            call("ann", API + "Queues/CreateQueue", name="jobs", topics=["jobs", "orders"]),
            call("ann", API + "Groups/DeleteGroup", name="billing"),
            web("ann", "POST", "/queues/jobs/purge"),
            web("ann", "POST", "/queues/jobs/pause"),
            web("ann", "DELETE", "/queues/jobs"),
        ]
        self.assertEqual([status for status, _ in refused], [DENIED] * len(refused))
        ask = kafka("ann").ask
        answers = [
            ask("DeleteGroups", 2, groups_names=["billing"]).results[0],
            ask("OffsetDelete", 0, group_id="billing", name="orders"),
            ask("AlterShareGroupOffsets", 0, group_id="without-fixed-topics", topic_name="jobs"),
            ask("IncrementalAlterConfigs", 1, resource_type=GROUP, resource_name="jobs", configs=[]).responses[0],
        ]
        self.assertEqual([answer.error_code for answer in answers], [GROUP_DENIED] * len(answers))

        succeed("ann", API + "Queues/CreateQueue", name="jobs", topics=["jobs"])
        [job] = succeed("ann", "log.v2.Queues/Receive", queue="jobs", max_records=1, wait_milliseconds=50_000)[
            "deliveries"
        ]
        accept = dict(receipt=job["receipt"], action="ACTION_ACCEPT")
        succeed("ann", "log.v2.Queues/Acknowledge", queue="jobs", acknowledgements=[accept])
        self.assertIn("99", str(succeed("owner", API + "Queues/PurgeQueue", name="jobs")))
        self.assertEqual(call("owner", API + "Topics/DeleteTopic", name="jobs")[0], DENIED)

    def test_whoever_may_delete_a_queue_sees_it(self):
        self.assertEqual(call("root", API + "Queues/DescribeQueue", name="jobs")[0], "OK")
        self.assertEqual(reads("root", "jobs"), {DENIED})

    def test_the_authorized_operations_agree(self):
        for user, expected in [("ann", LOOK_AND_USE), ("owner", LOOK_AND_USE | {"DELETE", "ALTER_CONFIGS"})]:
            answer = kafka(user).ask("DescribeGroups", 5, groups=["billing"], include_authorized_operations=True)
            self.assertEqual({ACLOperation(number).name for number in answer.groups[0].authorized_operations}, expected)
