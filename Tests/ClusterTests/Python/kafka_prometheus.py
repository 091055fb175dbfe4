"""Prometheus with the alerts and dashboards as they are shipped, on a cluster of three with --max-metric-series 400.

It takes as long as the slowest alert does: a quarter of an hour. With KAFKA_HOME, lag is compared with Kafka's own tool too.
"""

import collections
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
import urllib.request

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from kafka_metrics import commit, exposition, leader
from kafka_support import BROKERS, HOSTS, TIMEOUT, eventually, logctl, new_topic, only, run, settings, write

MONITORING = pathlib.Path(sys.argv[1])
EXPECTED = {("ProgLogGroupBehind", "stalled"), ("ProgLogGroupNearRetention", "stalled"), ("ProgLogGroupLostRecords", "late"),
            ("ProgLogMetricsIncomplete", None)}
# Seconds, for the slowest alert.
LONGEST = 1200


def start_prometheus(folder):
    targets = [{"targets": [f"{host}:8402"], "labels": {"pod": f"log-{number}"}} for number, host in enumerate(HOSTS)]
    (folder / "prometheus.yml").write_text(json.dumps({
        "global": {"scrape_interval": "5s", "evaluation_interval": "5s"}, "rule_files": [str(MONITORING / "alerts.yaml")],
        "scrape_configs": [{"job_name": "shop/log", "static_configs": targets}]}))
    with open(folder / "log", "w") as log:
        return subprocess.Popen(["prometheus", f"--config.file={folder}/prometheus.yml", f"--storage.tsdb.path={folder}/data",
                                 "--web.listen-address=127.0.0.1:0"], stderr=log)


def query(expression):
    answer = urllib.request.urlopen(f"http://{address}/api/v1/query", urllib.parse.urlencode({"query": expression}).encode())
    return json.load(answer)["data"]["result"]


def firing():
    alerts = [found["metric"] for found in query('ALERTS{alertstate="firing",job="shop/log"}')]
    return {(alert["alertname"], alert.get("group")) for alert in alerts}


def load(stop):
    """20 records a second, and a group that keeps up."""
    producer = Producer(settings(enable_idempotence=True))
    consumer = Consumer(settings(group_id="steady", auto_offset_reset="earliest"))
    consumer.subscribe(["orders"])
    while not stop.wait(0.5):
        for number in range(10):
            producer.produce("orders", bytes(100), partition=number % 3)
        consumer.consume(100, 0)
    consumer.close()
    # So that there is a lag to compare.
    for number in range(17):
        producer.produce("orders", bytes(100), partition=number % 3)
    producer.flush(TIMEOUT)


def cause_trouble():
    """Returns when the oldest record that the group `stalled` has not read was written."""
    logctl("topics", "create", "clicks", "--retention-bytes", "100000")
    write("clicks", ["read"])
    commit("stalled", "clicks", 1)
    stalled_at = time.time()
    write("clicks", [bytes(1000)] * 90)

    write(new_topic(name="audits"), ["gone"] * 12)
    commit("late", "audits", 2)
    admin = AdminClient(settings())
    only(admin.delete_records([TopicPartition("audits", 0, 12)]))

    # It has read all there is, and only a transaction's marker follows. That is no reason for an alert.
    producer = Producer(settings(transactional_id="payments"))
    producer.init_transactions(TIMEOUT)
    producer.begin_transaction()
    producer.produce(new_topic(name="payments"), "paid")
    producer.commit_transaction(TIMEOUT)
    commit("exact", "payments", 1)

    logctl("topics", "create", "prices", "--cleanup", "compact")
    try:
        write("prices", ["no key"])
    except KafkaException:
        pass
    for name in ['a"} 1\nb{c="\\', "<b>grüße</b>\t\r\x01", "x" * 1000]:
        commit(name, "prices", 0)
    for _ in range(20):
        new_topic()
    return stalled_at


def check_dashboards():
    panels = [panel for name in ("topics", "groups") for panel in json.loads((MONITORING / f"proglog-{name}.json").read_text())["panels"]]
    expressions = [target["expr"] for panel in panels for target in panel.get("targets", [])]
    variables = {"job": "shop/log", "topic": ".*", "group": ".*", "by": "pod", "__rate_interval": "1m"}
    for expression in expressions:
        filled = re.sub(r"\$(\w+)", lambda name: variables[name[1]], expression)
        eventually(f"{filled} returns data", lambda: query(filled))
    print(f"all {len(expressions)} queries of the dashboards return data", flush=True)


def await_alerts(condition):
    deadline = time.monotonic() + LONGEST
    while not condition(now := firing()):
        assert now <= EXPECTED and time.monotonic() < deadline, f"these alerts fire: {now}"
        time.sleep(2)  # Between two checks of the condition.


def check_alerts():
    await_alerts(lambda now: len(now) >= len(EXPECTED) - 1)
    # The last one is pending by now, and must not start anew.
    eventually("the group is behind", lambda: query('ALERTS{alertname="ProgLogGroupBehind"}'))
    logctl("cluster", "transfer")
    await_alerts(lambda now: now == EXPECTED)
    # An alert that ends and begins again gets another time.
    history = query('ALERTS_FOR_STATE{job="shop/log"}[1h]')
    fired = {(found["metric"]["alertname"], found["metric"].get("group")) for found in query('ALERTS{alertstate="firing",job="shop/log"}[1h]')}
    starts = [(found["metric"]["alertname"], found["metric"].get("group")) for found in history for _ in {at for _, at in found["values"]}]
    assert sorted(start for start in starts if start in fired) == sorted(EXPECTED), starts
    print("each fired once, through a change of leader:", ", ".join(sorted(name for name, _ in EXPECTED)), flush=True)


def lag_by_kafka(groups):
    if home := os.environ.get("KAFKA_HOME"):
        table = run(f"{home}/bin/kafka-consumer-groups.sh", "--bootstrap-server", BROKERS, "--describe", *(f"--group={name}" for name in groups))
        rows = [(row[0], row[1], row[5]) for row in map(str.split, table.splitlines()) if row and row[0] in groups]
    else:
        rows = []
        for group, (topic, partitions) in groups.items():
            consumer = Consumer(settings(group_id=group, isolation_level="read_uncommitted"))
            for found in consumer.committed([TopicPartition(topic, number) for number in range(partitions)], TIMEOUT):
                rows.append((group, topic, consumer.get_watermark_offsets(found, TIMEOUT)[1] - found.offset))
            consumer.close()
    lags = collections.Counter()
    for group, topic, lag in rows:
        lags[group, topic] += int(lag)
    return dict(lags)


def check_lag(stalled_at):
    groups = {"steady": ("orders", 3), "stalled": ("clicks", 1), "late": ("audits", 1), "exact": ("payments", 1)}
    expected = lag_by_kafka(groups)
    assert len(expected) == len(groups) and all(expected.values()), expected
    summed = f'sum by (group, topic) (proglog_group_lag_records{{group=~"{"|".join(groups)}"}})'
    eventually(f"lag is {expected}", lambda: {(s["metric"]["group"], s["metric"]["topic"]): int(s["value"][1]) for s in query(summed)} == expected)
    print(f"lag equals that of {'kafka-consumer-groups' if os.environ.get('KAFKA_HOME') else 'librdkafka'}: {expected}")
    (found,) = query('timestamp(proglog_group_lag_seconds{group="stalled"}) - proglog_group_lag_seconds')
    error = float(found["value"][1]) - stalled_at
    assert abs(error) < 10, error
    print(f"lag in seconds is off by {abs(error):.1f}")


with tempfile.TemporaryDirectory() as directory:
    prometheus, stop = start_prometheus(pathlib.Path(directory)), threading.Event()
    try:
        log = pathlib.Path(directory, "log")
        eventually("Prometheus is ready", lambda: "ready to receive web requests" in log.read_text())
        address = re.search(r'msg="Listening on" address=(\S+)', log.read_text())[1]
        new_topic(3, "orders")
        loader = threading.Thread(target=load, args=[stop])
        loader.start()
        stalled_at = cause_trouble()
        check_dashboards()
        lint = subprocess.run(["promtool", "check", "metrics"], input=exposition(leader()), capture_output=True, text=True)
        assert not re.search("error|proglog_(topic|group|metrics)_", lint.stderr), lint.stderr
        check_alerts()
        stop.set()
        loader.join()
        check_lag(stalled_at)
        assert not query("min_over_time(up[1h]) == 0"), "a scrape has failed"
    finally:
        stop.set()
        prometheus.terminate()
        prometheus.wait()
