"""A node that may open 512 files, beside silent connections and a greedy reader."""

import collections
import http.client
import json
import os
import resource
import socket
import struct

from http_support import TIMEOUT, Server, eventually
from programs import PROGRAMS

LIMIT = 512
CROWD = 520


def connect(server, port):
    host, number = server.addresses[f"{port}_addr"].split(":")
    return socket.create_connection((host, int(number)), TIMEOUT)


def get(server, port, path):
    """The connection stays open as long as the answer lives."""
    connection = http.client.HTTPConnection(server.addresses[f"{port}_addr"], timeout=TIMEOUT)
    connection.request("GET", path)
    answer = connection.getresponse()
    answer.connection = connection
    return answer


def metrics(server):
    lines = get(server, "ops", "/metrics").read().decode().splitlines()
    return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines if line.startswith("pro"))}


def others_go_on(server):
    assert get(server, "ops", "/readyz").status == 200
    # Together these records need a new segment, and so new files.
    for _ in range(4):
        answer = server.request("POST", "/topics/other/records", json.dumps({"records": [{"value": "x" * 300_000}]}))
        assert answer.status == 200, answer.read()
    assert b"other" in server.logctl("topics", "list")
    with connect(server, "kafka") as kafka:
        # ApiVersions 0, with the correlation ID 7.
        kafka.sendall(struct.pack(">ihhih", 10, 18, 0, 7, -1))
        assert kafka.makefile("rb").read(10)[4:] == struct.pack(">ih", 7, 0)
    assert len(os.listdir(f"/proc/{server.process.pid}/fd")) < LIMIT


def test_silent_connections_and_the_streams_of_one_reader_keep_nobody_else_out():
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    flags = ["--io-threads", "1", "--max-store-bytes", "1MiB", "--max-record-bytes", "512KiB", "--max-batch-bytes", "512KiB"]
    with Server(PROGRAMS, *flags, open_files=(LIMIT // 2, LIMIT)) as server:
        for topic in ("greedy", "other"):
            server.logctl("topics", "create", topic)
        assert metrics(server)["process_max_fds"] == LIMIT

        crowd = [connect(server, port) for _ in range(CROWD) for port in ("rpc", "kafka", "http", "ops", "gossip")]
        others_go_on(server)

        streams = [get(server, "http", "/topics/greedy/events") for _ in range(CROWD)]
        statuses = collections.Counter(stream.status for stream in streams)
        assert statuses.keys() == {200, 429}, statuses
        seen = metrics(server)
        assert seen['proglog_connections_active{port="streams"}'] == statuses[200] > seen["proglog_connections_limit"] / 2
        assert seen['proglog_connections_refused_total{port="streams"}'] == statuses[429]
        assert seen['proglog_connections_displaced_total{port="ops"}'] > 0
        assert seen["proglog_connections_failed_accepts_total"] == 0
        assert b"for topic greedy has" in streams[-1].read()
        assert get(server, "http", "/topics/other/events").status == 200
        others_go_on(server)

        # This node gets the records only over connections between members.
        with Server(PROGRAMS, "--node-name", "n2", "--start-join-addrs", server.addresses["gossip_addr"], bootstrap=False) as peer:
            eventually("the new member has the topics", lambda: b"greedy" in peer.request("GET", "/topics").read())
        for connection in crowd:
            connection.close()
