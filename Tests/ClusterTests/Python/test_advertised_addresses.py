"""Who can change the members and their addresses, and which addresses clients are told."""

import json
import subprocess

import pytest

from cluster import SMALL_FILES, TIMEOUT, Logd, eventually, tls_flags
from kafka_cluster import count_voters
from kafka_support import run
from listener_cluster import HOST, Client, Members, issue_certificates
from mirror_clusters import Site
from programs import LOGCTL, LOGD

LISTENERS = [f"listener-name-{number}" for number in range(10)]


def longest_name(listener, node):
    """Has the 253 bytes that DNS allows."""
    return ".".join([f"{listener}-{node}".ljust(61, "x"), *["y" * 63] * 3])


@pytest.fixture(scope="module")
def certificates(tmp_path_factory):
    folder = tmp_path_factory.mktemp("certificates")
    issue_certificates(folder)
    return folder


@pytest.fixture(scope="module")
def members(tmp_path_factory, certificates):
    """They have mutual TLS, and no gossip key."""
    open_listener = "--kafka-listener=name={0},port=0,tls=false,login=none,advertise={1}:9092"
    flags = [[open_listener.format(name, longest_name(name, node)) for name in LISTENERS] for node in range(3)]
    with Site(tmp_path_factory.mktemp("members")) as site:
        yield Members(site, certificates, flags)


def brokers(client):
    return {broker.node_id: (broker.host, broker.port) for broker in client.ask("Metadata", 12, topics=[]).brokers}


def lives(members):
    status = json.loads(members.logctl("cluster", "status", "--format=json"))
    return {member["name"]: (member["incarnation"], member["role"], member["address"]) for member in status["members"]}


def test_ten_listeners_with_the_longest_names_list_all_members(members):
    for ports in members.ports:
        for name in LISTENERS:
            assert brokers(Client(ports[name])) == {node: (longest_name(name, node), 9092) for node in range(3)}


def test_only_a_node_with_its_certificate_changes_the_members_or_their_addresses(members, certificates, tmp_path):
    leader, _, stopped = members.nodes
    before = lives(members)
    stopped.stop()
    join = f"--start-join-addrs={HOST}:{leader.ports['gossip']}"
    with Site(tmp_path) as site:
        # The last has a node's certificate, but that of another name.
        for name, flags in [("node-2", []), ("node-3", []), ("node-4", tls_flags(certificates, "node-1"))]:
            stranger = Logd(LOGD, tmp_path, name, join, SMALL_FILES, "--kafka-advertise=stranger.test:9092", *flags)
            site.callback(stranger.kill)
            stranger.start()
            # Gossip has shown it the cluster, and the cluster has seen it there.
            stranger.await_output("still trying to join the cluster")
        eventually("the leader sees all", lambda: leader.metric('proglog_gossip_members{status="alive"}') == 5)
        assert lives(members) == before
        admin = Client(members.ports[0]["default"], certificates, "admin")
        assert brokers(admin).items() <= {(node, (HOST, members.ports[node]["default"])) for node in range(3)}

        # It comes back on other ports, while the stranger has its name in gossip.
        stopped.start()
        stopped.await_serving()
        eventually("it is listed", lambda: brokers(admin).get(2) == (HOST, stopped.ports["kafka"]))
        moved = (*before["node-2"][:2], f"{HOST}:{stopped.ports['rpc']}")
        assert lives(members) == before | {"node-2": moved}


def test_nodes_join_and_learn_addresses_although_clients_have_another_authority(certificates, tmp_path):
    clients = tmp_path / "clients"
    run(LOGCTL, "certs", "init", "--dir", clients)
    run(LOGCTL, "certs", "issue", "--dir", clients, "--name=front", "--profile=server", "--dns=front.test")
    with Site(tmp_path) as site:
        nodes = []
        for number in range(2):
            name = f"node-{number}"
            start = f"--start-join-addrs={HOST}:{nodes[0].ports['gossip']}" if nodes else "--bootstrap"
            listener = f"--kafka-listener=name=open,port=0,tls=false,login=none,advertise={longest_name('a', number)}:1"
            tls = [*tls_flags(clients, "front", ["server-"]), *tls_flags(certificates, name, ["peer-"])]
            # With the second address, the tags do not fit into gossip.
            second = f"--kafka-advertise={longest_name('b', number)}:1"
            nodes.append(Logd(LOGD, tmp_path, name, start, listener, second, SMALL_FILES, *tls))
            site.callback(nodes[-1].kill)
            nodes[-1].start()
            nodes[-1].await_serving()
        for node in nodes:
            eventually("both vote", lambda node=node: count_voters(node) == 2)
            (line,) = node.log_lines("serving Kafka's clients")
            assert brokers(Client(int(line["open_port"]))) == {at: (longest_name("a", at), 1) for at in range(2)}


def test_a_leader_with_managed_membership_adds_no_node_that_asks(tmp_path):
    with Site(tmp_path) as site:
        leader = Logd(LOGD, tmp_path, "a", "--bootstrap", "--membership=managed", SMALL_FILES)
        site.callback(leader.kill)
        leader.start()
        node = Logd(LOGD, tmp_path, "b", f"--start-join-addrs={leader.await_serving()['rpc']}", SMALL_FILES)
        site.callback(node.kill)
        node.start()
        node.await_output("the leader has --membership managed")
        assert count_voters(leader) == 1


def test_a_node_that_listens_on_all_addresses_advertises_one_and_says_that_it_is_open(tmp_path):
    # In a network of its own, with one address beside loopback.
    network = 'ip link set lo up && ip address add 192.0.2.7/32 dev lo && exec "$@"'
    wrapper = ["unshare", "--net", "--", "sh", "-c", network, "sh"]
    flags = ["--bootstrap", "--allow-plaintext-on-network", SMALL_FILES]
    node = Logd(LOGD, tmp_path, "node", *flags, host="0.0.0.0", wrapper=wrapper)
    with Site(tmp_path) as site:
        site.callback(node.kill)
        node.start()
        node.await_serving()
        inside = ["nsenter", f"--net=/proc/{node.process.pid}/ns/net"]
        listing = json.loads(run(*inside, "kcat", "-LJ", "-b", f"{HOST}:{node.ports['kafka']}"))
        assert [broker["name"] for broker in listing["brokers"]] == [f"192.0.2.7:{node.ports['kafka']}"]
        status = run(*inside, LOGCTL, "cluster", "status", f"--addr={HOST}:{node.ports['rpc']}")
        assert f"192.0.2.7:{node.ports['rpc']}" in status and "\nopen: anybody" in status


@pytest.mark.parametrize(
    ("flag", "cause"),
    [
        ("--kafka-listener=name=a,port=0,advertise=${HOSTNAME}:9092", "the variable in it is not expanded"),
        ("--kafka-listener=name=a,port=0,addresses-file={file}", "0.0.0.0 stands for all addresses"),
        ("--client-addresses-file={file}", "0.0.0.0 stands for all addresses"),
    ],
)
def test_an_address_that_leads_nowhere_is_refused(tmp_path, flag, cause):
    file = tmp_path / "addresses.yaml"
    file.write_text('members: {node: "0.0.0.0:9092"}')
    command = [LOGD, "--check-config", flag.replace("{file}", str(file))]
    result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT)
    assert result.returncode != 0 and cause in result.stderr
