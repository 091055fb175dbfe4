"""With --max-metric-series 0, the port without a login shows no name that a client chose."""

import contextlib
import re
import urllib.request

import confluent_kafka
import grpc

from cluster import TIMEOUT, eventually
from programs import PROGRAMS
from queue_clients import HTTPQueue, Node

MARK = "secret"
# Series that have names under the default, and that alerts need.
KEPT = [
    "proglog_schema_violations_total",
    "proglog_schema_bytes",
    "proglog_queue_held_bytes",
    "proglog_mirror_lag_offsets",
    "proglog_team_producer_pairs",
    "proglog_groups_bytes",
]


def use_every_feature(node):
    topic = f"{MARK}.topic"
    checks = ["--config=proglog.schema.check=id", "--config=proglog.schema.action=count"]
    node.logctl("topics", "create", topic, *checks)
    (line,) = eventually("the registry listens", lambda: node.log_lines("serving the schema registry"))
    schema = b'{"schema":"\\"int\\""}'
    urllib.request.urlopen(f"http://{line['registry_addr']}/subjects/{topic}-value/versions", schema, TIMEOUT).close()

    client = {"bootstrap.servers": node.addresses["kafka_addr"], "client.id": f"{MARK}.client"}
    producer = confluent_kafka.Producer(client | {"transactional.id": f"{MARK}.transaction"})
    producer.init_transactions(TIMEOUT)
    producer.begin_transaction()
    producer.produce(topic, b"no schema")
    producer.commit_transaction(TIMEOUT)
    group = client | {"group.id": f"{MARK}.group", "auto.offset.reset": "earliest", "group.protocol": "consumer"}
    with contextlib.closing(confluent_kafka.Consumer(group)) as consumer:
        consumer.subscribe([topic])
        consumer.commit(eventually("a record comes", lambda: consumer.poll(1)), asynchronous=False)

    # A dead letter holds the jobs behind it past the deadline for erasure.
    jobs = f"{MARK}.jobs"
    node.logctl("topics", "create", jobs, "--config=cleanup.policy=compact,delete")
    node.logctl("queues", "create", jobs, "--delete-finished")
    queue = HTTPQueue(node, jobs)
    for number in range(20):
        node.produce(jobs, number, key=f"key {number}")
    queue.settle(queue.take(), "reject")
    queue.settle(queue.take(19))

    node.admin("Mirrors/ReportMirror", mirror=f"{MARK}.mirror", report={})
    node.request("GET", f"/{MARK}").close()
    node.request("GET", f"/topics/{MARK}.missing").close()
    with contextlib.suppress(grpc.RpcError):
        node.channel.unary_unary(f"/{MARK}.Service/{MARK}")(b"", TIMEOUT)


def test_no_metric_and_no_probe_has_a_name(tmp_path):
    (tmp_path / "limits").write_text(f"topics: {{'{MARK}.*': {{produce-rate: 1MiB}}}}")
    flags = [
        "--registry-port=0",
        f"--limits-file={tmp_path}/limits",
        "--erase-within=10s",
        "--retention-interval=200ms",
    ]
    with Node(PROGRAMS, "--max-metric-series=0", *flags) as node:
        use_every_feature(node)
        for name in KEPT:
            eventually(f"{name} is there", lambda name=name: f"\n{name}{{" in node.ops("/metrics"), every=0.2)
        for path in "/metrics", "/livez", "/readyz", "/startupz":
            assert re.findall(f".*{MARK}.*", node.ops(path)) == []
