"""Ports without TLS refuse the names that a stranger's web page can have, and no name that the manual uses."""

import contextlib
import http.client
import json
import shutil
import signal
import socket
import urllib.parse

import pytest
from playwright.sync_api import sync_playwright

from cluster import SMALL_FILES, TIMEOUT, Logd, Program, eventually, tls_flags
from kafka_cluster import STEADY_LEADER
from kafka_support import run
from logins import MODEL
from programs import LOGCTL, LOGD

STRANGER = "rebound.example"
PATHS = [("http", "/topics"), ("registry", "/subjects"), ("ops", "/metrics"), ("ops", "/readyz")]
OWN = [
    "10.0.0.9",
    "[2001:db8::1]:8080",
    "LocalHost.:8080",
    "app.localhost",
    "proglog:8080",
    "host.docker.internal",
    "log.shop.svc:8080",
    "log.shop.svc.cluster.local.",
    socket.gethostname(),
    "n1.example.com",
    "kafka.example.com",
    "front.example.com:80",
    "app.example.com:8080",
    "log.shop",
    "log-0.log-headless.shop",
    "outside.example.com",
]
FOREIGN = [
    STRANGER,
    f"{STRANGER.upper()}.:8080",
    "127.0.0.1.example",
    "localhost.example",
    "log.svc.example",
    "my.notinternal",
    "x.app.example.com",
    "xlog-headless.shop",
    "printer.local",
]
ADDRESSES = "{internal: [log.shop, .log-headless.shop], members: {n2: '%s:8400'}}"


@contextlib.contextmanager
def running(folder, name, *flags):
    node = Logd(LOGD, folder, name, SMALL_FILES, STEADY_LEADER, "--registry-port=0", *flags)
    node.start()
    try:
        node.await_serving()
        (line,) = eventually("the registry listens", lambda: node.log_lines("serving the schema registry"))
        node.ports["registry"] = int(line["registry_addr"].rpartition(":")[2])
        node.await_ready()
        yield node
    finally:
        node.kill()


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("hosts")
    (folder / "addresses").write_text(ADDRESSES % "outside.example.com")
    flags = [
        "--bootstrap",
        f"--client-addresses-file={folder}/addresses",
        "--http-allowed-origins=*,https://app.example.com",
        "--kafka-advertise=kafka.example.com:9092",
        "--kafka-listener=name=front,port=0,one-address=front.example.com:9094",
    ]
    with running(folder, "n1.example.com", *flags) as node:
        yield node


def ask(port, path, host, body=None):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT)) as connection:
        connection.request("POST" if body else "GET", path, body, {"Host": host})
        response = connection.getresponse()
        return response.status, response.read().decode()


@pytest.mark.parametrize(("port", "path"), PATHS)
def test_only_foreign_names_are_refused(node, port, path):
    found = {host: ask(node.ports[port], path, host)[0] for host in OWN + FOREIGN}
    assert found == dict.fromkeys(OWN, 200) | dict.fromkeys(FOREIGN, 403)


def test_a_refusal_has_the_format_of_its_port_and_says_what_to_do(node):
    remedy = f"add http://{STRANGER} to --http-allowed-origins"
    assert remedy in json.loads(ask(node.ports["http"], "/", STRANGER, '{"record":{"value":""}}')[1])["error"]
    assert remedy in json.loads(ask(node.ports["registry"], "/subjects", STRANGER)[1])["message"]
    assert remedy in ask(node.ports["ops"], "/metrics", STRANGER)[1]
    assert remedy in node.log_lines("refused a request for an unknown host")[0]["what_to_do"]


def test_a_health_check_needs_no_host(node):
    with socket.create_connection(("127.0.0.1", node.ports["ops"]), TIMEOUT) as connection:
        connection.sendall(b"GET /readyz HTTP/1.0\r\n\r\n")
        assert connection.recv(100).split()[1] == b"200"


def test_the_leader_serves_a_name_that_only_the_follower_knows(node, tmp_path):
    (tmp_path / "addresses").write_text(ADDRESSES % "old.example.com")
    flags = [f"--start-join-addrs=127.0.0.1:{node.ports['gossip']}", f"--client-addresses-file={tmp_path}/addresses"]
    with running(tmp_path, "n2", "--reader", *flags) as follower:
        (tmp_path / "addresses").write_text(ADDRESSES % "new.example.com")
        follower.process.send_signal(signal.SIGHUP)
        eventually("it knows the name", lambda: ask(follower.ports["http"], "/topics", "new.example.com")[0] == 200)
        writes = [
            ("http", "/", '{"record":{"value":""}}'),
            ("registry", "/subjects/s/versions", '{"schema":"\\"int\\""}'),
        ]
        for port, path, body in writes:
            assert [ask(at.ports[port], path, "new.example.com", body)[0] for at in (follower, node)] == [200, 403]


def test_the_console_refuses_reads(node, tmp_path):
    console = Program(tmp_path / "log", LOGCTL, "console", "--port=0", f"--addr=127.0.0.1:{node.ports['rpc']}")
    console.start()
    try:
        console.await_output("http://")
        url = urllib.parse.urlsplit(next(word for word in console.output().split() if word.startswith("http://")))
        assert [ask(url.port, f"{url.path}topics", host)[0] for host in ("localhost:1", STRANGER)] == [200, 403]
    finally:
        console.kill()


def test_with_certificates_monitoring_may_use_any_name_but_a_browser_may_not(tmp_path):
    run(LOGCTL, "certs", "init", "--dir", tmp_path)
    run(LOGCTL, "certs", "issue", "--dir", tmp_path, "--name=n1", "--profile=node", "--ip=127.0.0.1")
    (tmp_path / "model").write_text(MODEL)
    (tmp_path / "policy").write_text("")
    rules = [f"--acl-model-file={tmp_path}/model", f"--acl-policy-file={tmp_path}/policy"]
    with (
        running(tmp_path, "n1", "--bootstrap", *rules, *tls_flags(tmp_path, "n1")) as node,
        sync_playwright() as driver,
    ):
        assert ask(node.ports["ops"], "/metrics", STRANGER)[0] == 200
        arguments = [f"--host-resolver-rules=MAP {STRANGER} 127.0.0.1, MAP * ~NOTFOUND", "--no-proxy-server"]
        page = driver.chromium.launch(executable_path=shutil.which("chromium"), args=arguments).new_page()
        assert page.goto(f"http://{STRANGER}:{node.ports['ops']}/metrics").status == 403
        for headers in {}, {"Accept-Language": "", "User-Agent": "Prometheus/3.0"}:
            assert (
                page.evaluate("headers => fetch('/metrics', {headers}).then(answer => answer.status)", headers) == 403
            )
