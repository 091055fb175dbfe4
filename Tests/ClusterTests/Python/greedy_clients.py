"""Clients that ask a node of logins.py for much and take little, for client_memory.py and Tests/Scenarios/greedy_user.py.

They are written on sockets, because libraries read their answers. A user logs in with the certificate that has its name.
"""

import functools
import gzip
import http.client
import socket
import ssl
import struct
import time

import grpc
import zstandard
from kafka.record.util import calc_crc32c

import logins
from logins import AUTHORITY, FOLDER, TIMEOUT, Node

# Types of HTTP/2's frames, and flags (RFC 9113, 6).
DATA, HEADERS, SETTINGS, WINDOW_UPDATE = 0, 1, 4, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
FRAME_BYTES = 16 << 10
ZSTD = 4


def issue(*users: str, profile: str = "client") -> None:
    for user in users:
        logins.run(logins.LOGCTL, "certs", "issue", "--profile", profile, "--name", user, "--dir", FOLDER)


@functools.cache
def tls(user: str, protocol: str | None = None) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=AUTHORITY)
    context.load_cert_chain(FOLDER / f"{user}.pem", FOLDER / f"{user}-key.pem")
    if protocol:
        context.set_alpn_protocols([protocol])
    return context


def connect(node: Node, port: str, user: str | None, seconds: float = TIMEOUT, source: str = "127.0.0.1") -> socket.socket:
    """Without a user, the connection says nothing at all."""
    host, number = node.addresses[port].rsplit(":", 1)
    opened = socket.socket()
    try:
        # So that what is not read stays with the node.
        opened.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32 << 10)
        opened.settimeout(seconds)
        # IP_BIND_ADDRESS_NO_PORT: one local port serves several destinations, as it does without a bind.
        opened.setsockopt(socket.IPPROTO_IP, 24, 1)
        opened.bind((source, 0))
        opened.connect((host, int(number)))
        return tls(user, "h2" if port == "rpc" else None).wrap_socket(opened, server_hostname=host) if user else opened
    except OSError:
        opened.close()
        raise


def peak_bytes(node: Node) -> int:
    """The most resident memory that the node has had; 0 once it has ended."""
    try:
        with open(f"/proc/{node.process.pid}/status") as status:
            return next((int(line.split()[1]) << 10 for line in status if line.startswith("VmHWM")), 0)
    except OSError:
        return 0


# Encodings.

def varint(number: int) -> bytes:
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def field(number: int, value: int | bytes) -> bytes:
    """One field of a protobuf message."""
    return varint(number << 3) + varint(value) if isinstance(value, int) else varint(number << 3 | 2) + varint(len(value)) + value


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def topic_batch(values: list[bytes], codec: int = ZSTD, producer: int = -1) -> bytes:
    """A batch of Kafka's format 2. That of a producer is its first."""
    records = [b"\0\0" + varint(2 * number) + b"\1" + varint(2 * len(value)) + value + b"\0" for number, value in enumerate(values)]
    payload = b"".join(varint(2 * len(record)) + record for record in records)
    now, start = int(time.time() * 1000), min(producer, 0)
    body = struct.pack(">hiqqqhii", codec, len(values) - 1, now, now, producer, start, start, len(values))
    body += zstandard.compress(payload) if codec else payload
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, calc_crc32c(body)) + body


def log_batch(values: list[bytes]) -> bytes:
    """A batch of topic `log` in gzip (docs/internals/formats.md)."""
    payload = gzip.compress(b"".join(varint(len(value) + 1) + b"\0" + value for value in values))
    body = struct.pack("<HHIQQqq", 1, 0, len(values), 0, 0, 1, 1) + payload
    header = struct.pack("<QQQqII", 0, 0, 0, 0, len(body), calc_crc32c(body))
    return struct.pack("<II", 0x01424C50, calc_crc32c(header)) + header + body


# Kafka's protocol.

def kafka_request(api: int, version: int, body: bytes) -> bytes:
    return struct.pack(">ihhih", len(body) + 10, api, version, 1, -1) + body


def kafka_answer(connection: socket.socket) -> bytes:
    """The body of the next answer."""
    with connection.makefile("rb") as file:
        length = int.from_bytes(file.read(4), "big")
        if not length or len(frame := file.read(length)) < length:
            raise ConnectionResetError("closed by the node")
        return frame[4:]


def produce_request(topic: str, batch: bytes, partitions: int = 1) -> bytes:
    """Version 7, with the same batch for each of the first partitions."""
    parts = b"".join(struct.pack(">ii", index, len(batch)) + batch for index in range(partitions))
    return kafka_request(0, 7, struct.pack(">hhii", -1, -1, 30_000, 1) + string(topic) + struct.pack(">i", partitions) + parts)


def produce(connection: socket.socket, topic: str, batch: bytes, partitions: int = 1) -> list[int]:
    """The error code of each partition."""
    connection.sendall(produce_request(topic, batch, partitions))
    results = kafka_answer(connection)[8 + len(string(topic)):-4]
    return [code for _, code, *_ in struct.iter_unpack(">ihqqq", results)]


def fetch_request(topic: str, version: int, partitions: int = 1, minimum_bytes: int = 1) -> bytes:
    """From offset 0. The node decompresses for version 3, and sends batches as they are for version 4."""
    parts = b"".join(struct.pack(">iqi", index, 0, 1 << 30) for index in range(partitions))
    limits = struct.pack(">iiii", -1, 30_000, minimum_bytes, 1 << 30) + b"\0" * (version >= 4)
    return kafka_request(1, version, limits + struct.pack(">i", 1) + string(topic) + struct.pack(">i", partitions) + parts)


# gRPC.

def channel(node: Node, user: str) -> grpc.Channel:
    files = [(FOLDER / name).read_bytes() for name in ("ca.pem", f"{user}-key.pem", f"{user}.pem")]
    return grpc.secure_channel(node.addresses["rpc"], grpc.ssl_channel_credentials(*files))


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def open_calls(connection: socket.socket, path: str, message: bytes, count: int, ends: bool = True, window: int = 0) -> None:
    """Begins HTTP/2 and so many calls, whose answers get a window of so many bytes. A request that does not end is sent in gzip.

    All messages together have to fit into the node's windows.
    """
    headers = {":method": "POST", ":scheme": "https", ":path": path, ":authority": "127.0.0.1", "content-type": "application/grpc",
               "te": "trailers", **({} if ends else {"grpc-encoding": "gzip"})}
    block = b"".join(bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode() for name, value in headers.items())
    payload = message if ends else gzip.compress(message)
    payload = struct.pack(">BI", not ends, len(payload)) + payload
    frames = [b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", frame(SETTINGS, 0, 0, struct.pack(">HI", 4, window)), frame(SETTINGS, ACK, 0, b"")]
    if window:
        frames.append(frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", window)))
    for stream in range(1, 2 * count, 2):
        frames.append(frame(HEADERS, END_HEADERS, stream, block))
        for start in range(0, len(payload), FRAME_BYTES):
            is_last = ends and start + FRAME_BYTES >= len(payload)
            frames.append(frame(DATA, END_STREAM * is_last, stream, payload[start:start + FRAME_BYTES]))
    connection.sendall(b"".join(frames))


# HTTP.

def http_request(path: str, body: bytes | None = None, missing: int = 0) -> bytes:
    """`missing`: so many more bytes of the body are announced."""
    if body is None:
        return f"GET {path} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".encode()
    return f"POST {path} HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: {len(body) + missing}\r\n\r\n".encode() + body


def web(node: Node, user: str, path: str, seconds: float = TIMEOUT) -> tuple[int, bytes]:
    connection = http.client.HTTPSConnection(node.addresses["http"], timeout=seconds, context=tls(user))
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read()
    finally:
        connection.close()
