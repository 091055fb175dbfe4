"""Listeners with different security, beside Apache Kafka with the same ones, and beside a member without them.

kafka_listener_answers.txt has what Kafka 4.3 answered. With KAFKA_HOME, a broker is started and asked too, and RECORD=1
writes the file anew. PROGLOG_EARLIER_RELEASE names the folder of an earlier logd, as hack/test-upgrade does. Without
it, today's logd stands in, without the new flags."""

import itertools
import json
import os
import pathlib

import pytest

from cluster import SMALL_FILES, Logd, eventually, free_ports
from kafka_probe import error_codes
from kafka_support import run
from kafka_wire import batch
from listener_cluster import HOST, PASSWORD, Client, Members, issue_certificates
from mirror_clusters import Kafka, Site
from programs import LOGD

RECORDING = pathlib.Path(__file__).with_name("kafka_listener_answers.txt")
EARLIER_LOGD = os.path.join(os.environ.get("PROGLOG_EARLIER_RELEASE", os.path.dirname(LOGD)), "logd")
# Each has Kafka's protocol, and our fields.
LISTENERS = {
    "plain": ("PLAINTEXT", "tls=false,login=none"),
    "ssl": ("SSL", "login=none"),
    "mtls": ("SSL", "login=certificate"),
    "saslplain": ("SASL_PLAINTEXT", "tls=false,login=password"),
    "saslssl": ("SASL_SSL", "login=password"),
}
# Each has a certificate and a password.
CREDENTIALS = {
    "nothing": (None, None),
    "a certificate": ("ann", None),
    "a stranger's certificate": ("stranger/ann", None),
    "an administrator's certificate": ("admin", None),
    "a password": (None, PASSWORD),
    "a wrong password": (None, "wrong"),
    "an administrator's certificate and a password": ("admin", PASSWORD),
}
TOPICS = ["shop", "public", "wild", "secret"]
TOPIC, GROUP, CLUSTER = 2, 3, 4
ALL, READ, DESCRIBE = 2, 3, 8
LITERAL, PREFIXED = 3, 4
ALLOW = 3
ACLS = [
    ("ann", ALL, TOPIC, "shop", PREFIXED),
    ("ann", ALL, GROUP, "shop", PREFIXED),
    ("ann", DESCRIBE, CLUSTER, "kafka-cluster", LITERAL),
    ("ANONYMOUS", ALL, TOPIC, "public", PREFIXED),
    ("ANONYMOUS", ALL, GROUP, "public", PREFIXED),
    ("*", READ, TOPIC, "wild", LITERAL),
]
NOT_LEADER = 6
LEADER_NOT_AVAILABLE = 5
FRONT = "front.test"
KAFKA_SETTINGS = """
process.roles=broker,controller
node.id=0
controller.listener.names=CONTROLLER
inter.broker.listener.name=mtls
auto.create.topics.enable=false
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
log.index.size.max.bytes=4096
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin;User:node-0
ssl.principal.mapping.rules=RULE:^.*CN=([^,]*).*$/$1/
ssl.keystore.type=PEM
ssl.truststore.type=PEM
listener.name.mtls.ssl.client.auth=required
listener.name.controller.ssl.client.auth=required
sasl.enabled.mechanisms=PLAIN
"""


@pytest.fixture(scope="module")
def certificates(tmp_path_factory):
    folder = tmp_path_factory.mktemp("certificates")
    issue_certificates(folder)
    return folder


def codes(answer):
    return "closed" if answer is None else sorted(error_codes(answer.to_dict(json=False)) - {0})


def addresses(value):
    """Finds each host and port in an answer."""
    if isinstance(value, list):
        return set().union(*map(addresses, value))
    if not isinstance(value, dict):
        return set()
    return addresses(list(value.values())) | ({(value["host"], value["port"])} if value.get("host") else set())


def produce(client, topic, value="x"):
    return client.ask("Produce", 9, name=topic, acks=-1, records=batch(value))


def fetch(client, topic, **given):
    return client.ask("Fetch", 11, topic=topic, partition_max_bytes=1, forgotten_topics_data=[], **given)


def create(client, topic, **given):
    shape = dict(num_partitions=1, replication_factor=-1, assignments=[], configs=[])
    return client.ask("CreateTopics", 7, name=topic, **shape, **given)


def describe_quorum(client):
    return client.ask("DescribeQuorum", 2, topic_name="__cluster_metadata")


def prepare(admin):
    for topic in TOPICS:
        assert codes(create(admin, topic)) == []
    for user, operation, kind, name, pattern in ACLS:
        resource = dict(resource_type=kind, resource_name=name, resource_pattern_type=pattern)
        rule = dict(principal=f"User:{user}", host="*", operation=operation, permission_type=ALLOW)
        assert codes(admin.ask("CreateAcls", 3, **resource, **rule)) == []
    eventually("groups have a coordinator", lambda: codes(admin.ask("FindCoordinator", 3, key="g")) == [])
    for topic in TOPICS:
        eventually(f"{topic} takes records", lambda topic=topic: codes(produce(admin, topic)) == [])


def observe(client, password, owners):
    """Returns the errors of each request, and the listeners whose addresses the client was told."""
    if password and (code := client.log_in(password)) != 0:
        return {"login": code or "closed"}
    answers = {"DescribeCluster": client.ask("DescribeCluster", 1)}
    if answers["DescribeCluster"] is None:
        return {"DescribeCluster": "closed"}
    for topic in TOPICS:
        answers[f"Metadata {topic}"] = client.ask("Metadata", 12, name=topic, allow_auto_topic_creation=False)
        answers[f"Produce {topic}"] = produce(client, topic)
        answers[f"Fetch {topic}"] = fetch(client, topic)
        answers[f"CreateTopics {topic}"] = create(client, f"{topic}.new", validate_only=True)
        answers[f"FindCoordinator {topic}"] = client.ask("FindCoordinator", 3, key=topic)
    told = addresses([answer.to_dict(json=False) for answer in answers.values()])
    # Kafka describes the quorum with its controllers' addresses, so only the error can be compared.
    answers["DescribeQuorum"] = describe_quorum(client)
    return {case: codes(answer) for case, answer in answers.items()} | {"told": sorted({owners[at] for at in told})}


def observe_all(ports, certificates, owners):
    found = {}
    for (listener, (protocol, _)), (shown, (certificate, password)) in itertools.product(
        LISTENERS.items(), CREDENTIALS.items()
    ):
        uses_tls = protocol.endswith("SSL")
        if uses_tls or not certificate:
            client = Client(ports[listener], certificates if uses_tls else None, certificate)
            found[f"{listener} with {shown}"] = observe(client, password, owners)
    return found


def ask_kafka(site, certificates):
    ports = dict(zip([*LISTENERS, "CONTROLLER"], free_ports(len(LISTENERS) + 1), strict=True))
    protocols = {name: protocol for name, (protocol, _) in LISTENERS.items()} | {"CONTROLLER": "SSL"}
    keys = site.file("keys.pem", "".join((certificates / f"node-0{part}.pem").read_text() for part in ("-key", "")))
    login = f'org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="{PASSWORD}";'
    settings = {
        "listeners": ",".join(f"{name}://{HOST}:{port}" for name, port in ports.items()),
        "listener.security.protocol.map": ",".join(f"{name}:{protocol}" for name, protocol in protocols.items()),
        "controller.quorum.voters": f"0@{HOST}:{ports['CONTROLLER']}",
        "log.dirs": site.folder / "data",
        "ssl.keystore.location": keys,
        "ssl.truststore.location": certificates / "ca.pem",
    } | {f"listener.name.{name}.plain.sasl.jaas.config": login for name in ("saslplain", "saslssl")}
    file = site.file("kafka.properties", KAFKA_SETTINGS + "".join(f"{key}={text}\n" for key, text in settings.items()))
    tool = site.start_script("format", "kafka-storage.sh", "format", "-t", Kafka.CLUSTER_ID, "-c", file)
    assert tool.process.wait() == 0, tool.output()
    site.start_script("kafka", "kafka-server-start.sh", file).await_output("Kafka Server started")
    prepare(Client(ports["mtls"], certificates, "admin"))
    eventually("the last ACL applies", lambda: codes(fetch(Client(ports["plain"]), "wild")) == [])
    return observe_all(ports, certificates, {(HOST, port): name for name, port in ports.items()})


@pytest.fixture(scope="module")
def recorded(tmp_path_factory, certificates):
    def read():
        return {case: json.loads(text) for case, text in (line.split("\t") for line in RECORDING.open())}

    if not os.environ.get("KAFKA_HOME"):
        return read()
    with Site(tmp_path_factory.mktemp("kafka")) as site:
        live = ask_kafka(site, certificates)
    if os.environ.get("RECORD"):
        RECORDING.write_text("".join(f"{case}\t{json.dumps(answers)}\n" for case, answers in live.items()))
    assert live == read(), "run again with RECORD=1"
    return live


@pytest.fixture(scope="module")
def members(tmp_path_factory, certificates):
    """Each listener has a twin with one address."""
    flags = [f"--kafka-listener=name={name},port=0,{fields}" for name, (_, fields) in LISTENERS.items()]
    for number, (name, (_, fields)) in enumerate(LISTENERS.items(), start=1):
        flags.append(f"--kafka-listener=name={name}-one,port=0,{fields},one-address={FRONT}:{number}")
    with Site(tmp_path_factory.mktemp("proglog")) as site:
        own = [[*flags, f"--kafka-rack=zone-{number}", f"--io-threads={number // 2}"] for number in range(3)]
        members = Members(site, certificates, own)
        prepare(Client(members.ports[0]["mtls"], certificates, "admin"))
        for ports in members.ports:
            client = Client(ports["plain"])
            eventually("it has the last ACL", lambda client=client: codes(fetch(client, "wild")) == [])
            eventually("it knows the racks", lambda client=client: len(racks(client) - {None}) == 3)
        yield members


def racks(client):
    return {broker.rack for broker in client.ask("Metadata", 12, topics=[]).brokers}


def owners_of(members):
    own = {(HOST, port): name for ports in members.ports for name, port in ports.items()}
    return own | {(FRONT, number): name for number, name in enumerate(LISTENERS, start=1)}


@pytest.mark.parametrize("way", ["the leader", "a follower", "a follower with an I/O thread", "a tunnel"])
def test_rights_and_addresses_are_kafkas(recorded, members, certificates, way):
    at = {"the leader": 0, "a follower with an I/O thread": 2}.get(way, 1)
    ports = {name: members.ports[at][name + "-one" * (way == "a tunnel")] for name in LISTENERS}
    ours = observe_all(ports, certificates, owners_of(members))
    assert ours.keys() == recorded.keys()
    for client, answers in recorded.items():
        expected = dict(answers)
        if way.startswith("a follower"):
            expected |= {case: [NOT_LEADER] for case, found in answers.items() if "Produce" in case and not found}
        assert ours[client] == expected, client
    print(f"{sum(map(len, ours.values()))} answers to {len(ours)} clients at {way} are Kafka's")


@pytest.mark.parametrize("listener", ["mtls", "saslplain", "saslssl", "default"])
def test_forwarded_answers_hints_and_follower_reads_stay_on_the_listener(members, certificates, listener):
    def connect(at):
        uses_password = listener.startswith("sasl")
        client = Client(members.ports[at][listener], None if listener == "saslplain" else certificates, "ann")
        assert not uses_password or client.log_in() == 0
        return client

    own = [(HOST, ports[listener]) for ports in members.ports]
    follower = connect(1)
    assert addresses(describe_quorum(follower).to_dict(json=False)) == set(own)
    metadata = follower.ask("Metadata", 12, name="shop")
    topic = metadata.topics[0]
    stale = dict(current_leader_epoch=topic.partitions[0].leader_epoch + 1, forgotten_topics_data=[])
    hints = [
        follower.ask("Produce", 10, name="shop", acks=-1, records=batch("x")),
        follower.ask("Fetch", 16, topic_id=topic.topic_id, **stale),
    ]
    assert addresses([hint.to_dict(json=False) for hint in hints]) <= {own[0]}
    assert codes(hints[0]) == [NOT_LEADER] and HOST not in hints[0].responses[0].partition_responses[0].error_message
    leader = connect(0)

    def preferred():
        return fetch(leader, "shop", rack_id="zone-2").responses[0].partitions[0].preferred_read_replica == 2

    eventually("the consumer is sent to its rack", preferred)
    assert {broker.node_id: (broker.host, broker.port) for broker in metadata.brokers} == dict(enumerate(own))


def test_real_clients_produce_and_consume_in_a_group_on_different_listeners(members):
    def kcat(listener, *arguments, **options):
        return run("kcat", "-b", f"{HOST}:{members.ports[1][listener]}", *arguments, **options)

    members.logctl("topics", "create", "public.kcat")
    members.logctl("acl", "add", "--user=ann", "--operation=write", "--topic=public.kcat")
    login = ["security.protocol=sasl_plaintext", "sasl.mechanism=SCRAM-SHA-512", "sasl.username=ann"]
    settings = [f"-X{setting}" for setting in (*login, f"sasl.password={PASSWORD}")]
    kcat("saslplain", "-P", "-t", "public.kcat", *settings, input="chair\n")
    assert kcat("plain", "-G", "public.g", "-Xauto.offset.reset=earliest", "-e", "-q", "public.kcat") == "chair\n"


def test_a_quota_holds_for_anonymous_clients(members):
    client = Client(members.ports[1]["plain-one"])
    admin = Client(members.ports[0]["mtls"], members.certificates, "admin")
    quota = dict(entity_type="user", entity_name="ANONYMOUS", key="producer_byte_rate", value=100_000)
    assert produce(client, "public", "x" * 900_000).throttle_time_ms == 0
    assert codes(admin.ask("AlterClientQuotas", 1, **quota)) == []
    assert any(produce(client, "public", "x" * 900_000).throttle_time_ms for _ in range(3))
    assert codes(admin.ask("AlterClientQuotas", 1, **quota, remove=True)) == []


def test_metrics_status_and_log_tell_of_logins_and_risks(members):
    leader = members.nodes[0]
    labels = '{listener="saslssl-one",login="password"}'
    eventually("earlier clients are gone", lambda: leader.metric("proglog_kafka_listener_connections" + labels) == 0)
    before = leader.metric("proglog_kafka_listener_logins_total" + labels)
    client = Client(members.ports[2]["saslssl-one"], members.certificates)
    assert client.log_in() == 0 and codes(fetch(client, "shop")) == []
    assert leader.metric("proglog_kafka_listener_connections" + labels) == 1
    assert leader.metric("proglog_kafka_listener_logins_total" + labels) == before + 1
    del client
    eventually("it is gone", lambda: leader.metric("proglog_kafka_listener_connections" + labels) == 0)

    status = json.loads(members.logctl("cluster", "status", "--format=json"))
    assert status["problems"] == []
    names = ["saslplain", "saslplain-one"]
    assert status["warnings"] == [f"passwords cross the Kafka listener {name} in the clear" for name in names]

    warnings = eventually("the wildcard is named", lambda: leader.log_lines("a wildcard also admits"))
    assert [line["rule"] for line in warnings] == ["ACL: allow User:* from * to read topic wild"]


@pytest.mark.long
def test_a_cluster_with_an_earlier_member_serves_a_listener_or_waits_for_it(tmp_path, certificates):
    with Site(tmp_path) as site:
        book = site.file("addresses", json.dumps({"members": {f"node-{at}": f"{FRONT}:1" for at in range(3)}}))
        earlier = ["--kafka-external-port=0", f"--kafka-addresses-file={book}"]
        listeners = ["name=plain,port=0,tls=false,login=none", "name=sasl,port=0,tls=false,login=password"]
        listeners.append(f"name=front,port=0,login=none,one-address={FRONT}:2")
        today = [*earlier, *(f"--kafka-listener={listener}" for listener in listeners)]
        odd = f"--kafka-listener=name=odd,port=0,tls=false,one-address={FRONT}:3,login="
        flags = [[*earlier, "--kafka-rack=zone-0"], [*today, odd + "none"], [*today, odd + "password"]]
        members = Members(site, certificates, flags, programs=(EARLIER_LOGD, LOGD, LOGD))
        ports = members.ports
        prepare(Client(ports[0]["default"], certificates, "admin"))
        problems = json.loads(members.logctl("cluster", "status", "--format=json"))["problems"]
        assert any(problem.startswith("the Kafka listener plain waits for node-0:") for problem in problems)
        series = 'proglog_kafka_listener_incomplete{listener="plain"}'
        eventually("node-2 says that it waits", lambda: members.nodes[2].metric(series, 0))
        assert any("waits for node-0" in line["why"] for line in members.nodes[2].log_lines("cannot reach every"))

        # The earlier member leads.
        own = {(HOST, ports[at]["plain"]) for at in (1, 2)}
        metadata = Client(ports[2]["plain"]).ask("Metadata", 12, name="public")
        assert codes(metadata) == [LEADER_NOT_AVAILABLE] and addresses(metadata.to_dict(json=False)) == own
        ann = Client(ports[2]["sasl"])
        assert ann.log_in() == 0
        quorum = describe_quorum(ann)
        assert codes(quorum) == []
        assert addresses(quorum.to_dict(json=False)) <= {(HOST, ports[at]["sasl"]) for at in (1, 2)}
        # The earlier leader must not take these for clients of its external port, where the certificate would count.
        assert produce(Client(ports[2]["front"], certificates, "admin"), "secret") is None
        assert codes(produce(Client(ports[2]["external"], certificates, "ann"), "shop")) == []
        assert codes(create(Client(ports[2]["default"], certificates, "ann"), "shop.forwarded")) == []

        members.logctl("cluster", "transfer", "node-1")
        eventually("node-1 serves", lambda: codes(produce(Client(ports[1]["plain"]), "public")) == [])
        eventually(
            "node-2 follows it", lambda: codes(Client(ports[2]["plain"]).ask("Metadata", 12, name="public")) == []
        )
        assert codes(produce(Client(ports[2]["front"], certificates), "public")) == []
        assert codes(produce(Client(ports[0]["external"], certificates, "ann"), "shop")) == []
        assert codes(create(Client(ports[2]["plain"]), "public.forwarded")) == []
        # The consumer's rack has only the earlier member, which has no such listener.
        answer = fetch(Client(ports[1]["plain"]), "public", rack_id="zone-0")
        assert answer.responses[0].partitions[0].preferred_read_replica in (-1, 2)
        # The leader's listener of this name is open, but that of node-2 is not.
        assert codes(produce(Client(ports[1]["odd"]), "public")) == []
        assert produce(Client(ports[2]["odd"]), "public") is None


def test_a_listener_that_clients_cannot_use_everywhere_is_reported(tmp_path, certificates):
    with Site(tmp_path) as site:
        book = site.file("addresses", json.dumps({"members": {f"node-{at}": f"{FRONT}:{at + 1}" for at in range(3)}}))
        copied = f"--kafka-listener=name=copied,port=0,advertise={FRONT}:9"
        filed = f"--kafka-listener=name=filed,port=0,tls=false,login=none,addresses-file={book}"
        members = Members(site, certificates, [[copied], [copied, filed], [copied, filed]])

        def says(words):
            return any(words in line["why"] for line in members.nodes[1].log_lines("cannot reach every"))

        eventually("it misses the leader's listener", lambda: says("waits for node-0"))
        eventually("it sees the shared address", lambda: says("advertise the same address"))
        metadata = Client(members.ports[1]["filed"]).ask("Metadata", 12, topics=[])
        assert addresses(metadata.to_dict(json=False)) == {(FRONT, 2), (FRONT, 3)}


def test_one_node_serves_the_host_and_other_containers_and_names_kafkas_variables(tmp_path):
    environment = {
        "LOGD_KAFKA_LISTENER": "name=host,port=0,advertise=localhost:29092; name=compose,port=0,advertise=proglog:9092",
        "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://kafka:9092",
    }
    ports = dict.fromkeys(["gossip", "rpc", "http", "ops"], 0)
    node = Logd(LOGD, tmp_path, "node", "--bootstrap", SMALL_FILES, ports=ports, environment=environment)
    with Site(tmp_path) as site:
        site.callback(node.kill)
        node.start()
        node.await_serving()
        (line,) = node.log_lines("serving Kafka's clients")
        assert "default_port" not in line
        for listener, address in [("host", ("localhost", 29092)), ("compose", ("proglog", 9092))]:
            metadata = Client(int(line[f"{listener}_port"])).ask("Metadata", 12, topics=[])
            assert addresses(metadata.to_dict(json=False)) == {address}
        (warning,) = node.log_lines("KAFKA_ADVERTISED_LISTENERS")
        assert "--kafka-listener" in warning["what_to_do"]
