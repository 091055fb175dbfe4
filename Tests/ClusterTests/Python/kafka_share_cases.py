"""Cases like those of kafka_cases.py for ShareFetch and ShareAcknowledge, and where the answers differ."""

from kafka_cases import ONE_SEGMENT, TIME, UNKNOWN_ID, batch, produce
from kafka_differences import INVALID_REQUEST, Rule, accepted, refused
from kafka_support import eventually

SCENARIOS = []
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
GROUP_RESOURCE, CLOSING, INVALID_RECORD_STATE = 32, -1, 121
NO_RECORDS = dict(max_wait_ms=0, min_bytes=0, max_bytes=0, max_records=0)

KNOWN = {
    "A replaced share session": [
        Rule(r"ShareFetch \d: replacing a session", "*/acquired_records", ["2 to 2, delivery 5"]),
        Rule(r"ShareFetch \d: replacing a session", "*/records"),
    ],
    "Acquired ranges": [
        Rule(r"ShareFetch \d: a batch size", "*/acquired_records", ["6 to 14, delivery 1"]),
        Rule(r"ShareFetch \d: transactions", "*/acquired_records", ["0 to 0, delivery 1", "4 to 4, delivery 1"]),
        Rule(r"ShareFetch \d: transactions", "*/records"),
    ],
    "Acknowledging a gap": [Rule(r"ShareFetch \d: after a gap", "/responses/the ID of NAME")],
    "Acknowledging without a lock": refused(INVALID_RECORD_STATE, "ShareAcknowledge", "beyond the deliveries", "again, before the start"),
    "Acknowledging an offset twice": refused(INVALID_REQUEST, "ShareAcknowledge", "an offset twice"),
    "ShareFetch of an unknown topic": accepted("ShareFetch", "an unknown topic"),
    "The leader beside no error": [Rule(r"Share(Fetch|Acknowledge) \d: .*", "*/current_leader", [-1, -1])],
}


def scenario(function):
    SCENARIOS.append(function)
    return function


def acknowledging(*batches):
    """Each batch is its first offset, its last, and its types."""
    return [dict(first_offset=first, last_offset=last, acknowledge_types=types) for first, last, *types in batches]


def acquired(answer):
    return [(found.first_offset, found.last_offset, found.delivery_count)
            for topic in answer.responses for partition in topic.partitions for found in partition.acquired_records]


class Worker:
    """A share session in the scenario's topic."""

    def __init__(self, k, member="worker"):
        self.k, self.member, self.epoch = k, member, 0
        # A session ends with the connection that opened it.
        self.connections = []

    def ask(self, api, case, *batches, **given):
        given = {"member_id": self.member, "share_session_epoch": self.epoch, "topic_id": self.k.ids[self.k.name], "max_wait_ms": 5000,
                 "min_bytes": 1, "max_bytes": 1 << 20, "max_records": 100, "batch_size": 100, "forgotten_topics_data": [],
                 "acknowledgement_batches": acknowledging(*batches), **given}
        exchange = self.k.start(api, **given)
        self.connections.append(exchange)
        answer = self.k.finish(exchange, case) if case else exchange.answer()
        if answer.error_code == 0:
            self.epoch = given["share_session_epoch"] + 1
        return answer

    def fetch(self, case, *batches, **given):
        return self.ask("ShareFetch", case, *batches, **given)

    def glance(self, case, *batches, **given):
        """A fetch that expects no records."""
        return self.fetch(case, *batches, max_wait_ms=100, **given)

    def acknowledge(self, case, *batches, **given):
        return self.ask("ShareAcknowledge", case, *batches, **given)


def queue(k, *sizes, **settings):
    """Makes a queue with a batch of each size."""
    k.create(**ONE_SEGMENT)
    configs = [dict(name="share." + name.replace("_", "."), value=value) for name, value in {"auto_offset_reset": "earliest", **settings}.items()]
    assert k.do("IncrementalAlterConfigs", 1, resource_type=GROUP_RESOURCE, configs=configs).responses[0].error_code == 0
    k.do("FindCoordinator", 0, key=k.name)

    def is_assigned():
        assignment = k.do("ShareGroupHeartbeat", member_id="worker", subscribed_topic_names=[k.name]).assignment
        return assignment and assignment.topic_partitions

    # Kafka serves a partition only once it has assigned it.
    eventually("the partition is assigned", is_assigned)
    for size in sizes:
        produce(k, None, batch([TIME] * size))
    return Worker(k)


@scenario
def share_sessions(k):
    worker = queue(k, 3)
    for api in "ShareFetch", "ShareAcknowledge":
        for case, given in {"no group": dict(group_id=None), "no member": dict(member_id=None), "an empty member": dict(member_id=""),
                            "a long member": dict(member_id="m" * 37), "no session": {}}.items():
            worker.ask(api, case, share_session_epoch=1, **given)
        worker.ask(api, "closing no session", share_session_epoch=CLOSING)
        worker.ask(api, "opening with acknowledgements", (0, 0, ACCEPT))
    worker.fetch("opening")
    for api in "ShareFetch", "ShareAcknowledge":
        worker.ask(api, "a wrong epoch", share_session_epoch=7)
    worker.glance("nothing new", topics=[])
    worker.acknowledge("no partitions", topics=[])
    worker.acknowledge("closing", (0, 0, ACCEPT), share_session_epoch=CLOSING)
    worker.fetch("after closing")
    worker.fetch("closing", (1, 1, ACCEPT), share_session_epoch=CLOSING)
    worker.fetch("after closing by a fetch")
    worker.connections.clear()
    other = Worker(k, "other")
    other.fetch("after a disconnect")
    other.fetch("replacing a session", share_session_epoch=0, max_wait_ms=2000)


@scenario
def share_partitions(k):
    worker = queue(k, 1)
    worker.fetch(None)
    worker.glance("forgetting a partition", topics=[], forgotten_topics_data=[dict(partitions=[0])])
    produce(k, None, batch())
    worker.glance("a forgotten partition", topics=[])
    worker.acknowledge("a forgotten partition", (0, 0, ACCEPT))
    worker.fetch("adding a partition")
    for case, given in {"an unknown topic": dict(topic_id=UNKNOWN_ID), "an unknown partition": dict(partition_index=9)}.items():
        worker.acknowledge(case, (0, 0, ACCEPT), **given)
        Worker(k, case).glance(case, **given)
    Worker(k, "idle").glance("opening without partitions", topics=[])
    Worker(k, "late").glance("opening while all is locked")


@scenario
def share_acknowledgements(k):
    worker, other = queue(k, 8), Worker(k, "other")
    worker.fetch(None)
    other.glance(None)
    for case, batches in {"a range backwards": [(1, 0, ACCEPT)], "ranges that descend": [(3, 4, ACCEPT), (0, 1, ACCEPT)], "no types": [(0, 0)],
                          "too few types": [(0, 2, ACCEPT, ACCEPT)], "an unknown type": [(0, 0, 5)], "an unannounced renewal": [(0, 0, RENEW)],
                          "beyond the deliveries": [(0, 20, ACCEPT)], "an offset twice": [(0, 1, ACCEPT), (1, 2, ACCEPT)]}.items():
        worker.acknowledge(case, *batches)
    worker.glance("an unknown type", (0, 0, 5))
    other.acknowledge("another member's record", (0, 0, ACCEPT))
    other.glance("another member's record", (0, 0, ACCEPT))
    worker.acknowledge("a type for each offset", (1, 4, ACCEPT, RELEASE, REJECT, RELEASE))
    worker.acknowledge("one of two is finished", (0, 1, ACCEPT))
    worker.fetch("accepting, and the released records", (0, 0, ACCEPT))
    worker.acknowledge("again, before the start", (0, 0, ACCEPT))
    worker.acknowledge("a gap", (5, 5, GAP))
    worker.glance("after a gap", topics=[])


@scenario
def share_limits(k):
    worker = queue(k, 3, 3, 3, 3, 3, delivery_count_limit="2")
    worker.fetch("fewer records than a batch", max_records=2)
    worker.fetch("fewer bytes than a batch", max_bytes=1)
    worker.glance("no records", max_records=0, topics=[])
    worker.fetch("a batch size", batch_size=3)
    worker.acknowledge(None, (0, 2, RELEASE))
    worker.fetch("the last delivery")
    worker.acknowledge(None, (0, 2, RELEASE))
    worker.glance("after the delivery limit", topics=[])


@scenario
def share_renewals(k):
    if k.versions["ShareFetch"] < 2:
        return
    worker = queue(k, 5, record_lock_duration_ms="50000")
    worker.fetch("a record limit", max_records=2, share_acquire_mode=1)
    worker.acknowledge("renewing", (0, 1, RENEW, ACCEPT), is_renew_ack=True)
    worker.fetch("renewing", (0, 0, RENEW), is_renew_ack=True, **NO_RECORDS)
    worker.fetch("renewing and asking for records", (0, 0, RENEW), is_renew_ack=True)
    worker.acknowledge("renewing a finished record", (1, 1, RENEW), is_renew_ack=True)
    k.do("IncrementalAlterConfigs", 1, resource_type=GROUP_RESOURCE, name="share.renew.acknowledge.enable", value="false")
    worker.acknowledge("renewing where it is disabled", (0, 0, RENEW), is_renew_ack=True)


@scenario
def share_transactions(k):
    worker = queue(k, isolation_level="read_committed")
    k.do("FindCoordinator", 1, key=k.name, key_type=1)
    producer = k.do("InitProducerId", 4, transaction_timeout_ms=600_000).producer_id
    for sequence, commits in enumerate([True, False, True]):
        k.do("AddPartitionsToTxn", 3, v3_and_below_transactional_id=k.name, v3_and_below_producer_id=producer, partitions=[0])
        produce(k, None, batch(producer=producer, sequence=sequence, transactional=True), transactional_id=k.name)
        k.do("EndTxn", 3, producer_id=producer, committed=commits)
    worker.fetch("transactions")
