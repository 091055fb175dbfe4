"""The log line of a failed login says who tried, where, how and from which address, and has no secret."""

import base64
import contextlib
import http.client
import json
import socket
import ssl

import grpc
import pytest

from cluster import TIMEOUT, eventually
from listener_cluster import HOST, Client, Members, issue_certificates
from logins import KEY, bearer
from mirror_clusters import Site

SECRET = "hunter2"
TOKEN = KEY.token(aud="another", sub="tom")


@pytest.fixture(scope="module")
def members(tmp_path_factory):
    with Site(tmp_path_factory.mktemp("logins")) as site:
        issue_certificates(site.folder)
        flags = [
            "--registry-port=0",
            "--token-issuer=https://idp.test",
            "--token-audience=proglog",
            f"--token-jwks={site.file('keys', json.dumps({'keys': [KEY.jwk]}))}",
            "--kafka-listener=name=apps,port=0",
            f"--kafka-listener=name=front,port=0,one-address={HOST}:9094",
        ]
        members = Members(site, site.folder, [flags] * 3)
        leader = members.nodes[0]
        (line,) = leader.log_lines("serving the schema registry")
        leader.ports["registry"] = int(line["registry_addr"].rpartition(":")[2])
        yield members
        for node in members.nodes:
            assert SECRET not in node.output()
            assert TOKEN.rpartition(".")[2] not in node.output()


def await_line(members, message, connection=None, **fields):
    """Returns the leader's only such line."""

    def find():
        return [line for line in members.nodes[0].log_lines(message) if fields.items() <= line.items()]

    (line,) = eventually(f"the log has '{message}' with {fields}", find)
    assert line["peer"].endswith(f":{connection.getsockname()[1]}") if connection else HOST in line["peer"]
    return line


def fail_login(members, node, listener, mechanism, user):
    """Returns the client, and what it was told."""
    client = Client(members.ports[node][listener], members.certificates)
    assert client.ask("SaslHandshake", 1, mechanism=mechanism).error_code == 0

    def send(message):
        return client.ask("SaslAuthenticate", 2, auth_bytes=message)

    if mechanism == "PLAIN":
        answer = send(f"\0{user}\0{SECRET}".encode())
    elif mechanism == "OAUTHBEARER":
        send(bearer(TOKEN))
        answer = send(b"\1")
    else:
        nonce = send(f"n,,n={user},r=abc".encode()).auth_bytes.split(b",")[0]
        answer = send(b"c=biws," + nonce + b",p=AAAA")
    assert answer.error_code == 58
    return client, answer.error_message


@pytest.mark.parametrize(("node", "listener"), [(0, "apps"), (1, "front")], ids=["direct", "relayed"])
@pytest.mark.parametrize(("mechanism", "user"), [("PLAIN", "ann"), ("SCRAM-SHA-512", "nobody"), ("OAUTHBEARER", "tom")])
def test_kafka(members, node, listener, mechanism, user):
    client, told = fail_login(members, node, listener, mechanism, user)
    assert user not in told
    fields = {"port": "kafka", "listener": listener, "mechanism": mechanism, "user": user}
    await_line(members, "login failed", client.socket, **fields)
    if mechanism == "OAUTHBEARER":
        await_line(members, "refused a token", client.socket, **fields)


def test_a_name_is_cut_and_breaks_no_line_and_repetitions_are_left_out(members):
    name = 'a"\n\x1b[2J' + "x" * 5000
    for _ in range(3):
        fail_login(members, 0, "default", "PLAIN", name)
    await_line(members, "login failed", listener="default", user=name[:256])


@pytest.mark.parametrize(
    ("port", "mechanism", "user", "credential"),
    [
        ("http", "Bearer", "tom", TOKEN),
        ("registry", "Bearer", "tom", TOKEN),
        ("registry", "Basic", "ann", base64.b64encode(f"ann:{SECRET}".encode()).decode()),
    ],
    ids=["http", "registry-token", "registry-password"],
)
def test_http(members, port, mechanism, user, credential):
    context = ssl.create_default_context(cafile=members.certificates / "ca.pem")
    client = http.client.HTTPSConnection(HOST, members.nodes[0].ports[port], timeout=TIMEOUT, context=context)
    with contextlib.closing(client):
        client.request("GET", "/subjects", headers={"Authorization": f"{mechanism} {credential}"})
        assert client.getresponse().status == 401
        await_line(members, "refused a", client.sock, port=port, mechanism=mechanism, user=user)


def test_grpc(members):
    credentials = grpc.ssl_channel_credentials((members.certificates / "ca.pem").read_bytes())
    with grpc.secure_channel(f"{HOST}:{members.nodes[0].ports['rpc']}", credentials) as channel:
        call = channel.unary_unary("/log.v1.Log/GetServers").future(
            b"", TIMEOUT, [("authorization", f"Bearer {TOKEN}")]
        )
        assert call.code() == grpc.StatusCode.UNAUTHENTICATED
    await_line(members, "refused a token", port="rpc", user="tom")


@pytest.mark.parametrize("fields", [{"port": "registry"}, {"port": "kafka", "listener": "apps"}], ids=str)
def test_a_handshake(members, fields):
    port = members.ports[0]["apps"] if "listener" in fields else members.nodes[0].ports["registry"]
    with socket.create_connection((HOST, port), TIMEOUT) as connection:
        connection.sendall(b"GET / HTTP/1.1\r\n\r\n")
        await_line(members, "refused a TLS handshake", connection, **fields)
