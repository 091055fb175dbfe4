"""Starts logd and other programs, and waits for conditions. All Python tests and benchmarks use this."""

import contextlib
import http
import json
import os
import pathlib
import socket
import subprocess
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Container, Iterable, Mapping
from typing import TypeVar

# Seconds. Only a failing test waits that long.
TIMEOUT = 120
# The most seconds by which a slow attempt delays the next one.
LONGEST_REST = 0.2
PORT_KINDS = ("gossip", "rpc", "http", "ops", "kafka")
EPHEMERAL_PORTS = dict.fromkeys(PORT_KINDS, 0)
# Tests write little. Benchmarks keep the default.
SMALL_FILES = "--preallocation-bytes=1MiB"
Result = TypeVar("Result")


def eventually(what: str, attempt: Callable[[], Result | None], seconds: float = TIMEOUT, every: float = 0.05,
               tolerating: Callable[[Exception], bool] | tuple[type[Exception], ...] = ()) -> Result:
    """Returns the first true result of `attempt`.

    `tolerating` tells which errors count as "not yet". Give types only if they say enough: a test names each refusal that it waits out."""
    deadline = time.monotonic() + seconds
    failure = None
    while True:
        began = time.monotonic()
        try:
            if result := attempt():
                return result
        except Exception as error:
            if not (tolerating(error) if callable(tolerating) else isinstance(error, tolerating)):
                raise
            failure = error
        if time.monotonic() >= deadline:
            raise AssertionError(f"never happened: {what}") from failure
        # An attempt that starts a program would otherwise take a whole processor from the servers that it waits for.
        time.sleep(max(every, min(2 * (time.monotonic() - began), LONGEST_REST)))


def await_answer(what: str, ask: Callable[[], Result], expected: Result, meanwhile: Container[Result]) -> None:
    """Waits for an answer of a call that returns its refusals. Until then, only the answers in `meanwhile` may come."""
    def has_come() -> bool:
        answer = ask()
        assert answer == expected or answer in meanwhile, f"got {answer!r} while waiting until {what}"
        return answer == expected

    eventually(what, has_come)


def is_starting(error: Exception) -> bool:
    """Tells whether a request of urllib failed because its server does not listen yet, or says that it is not ready."""
    if isinstance(error, urllib.error.HTTPError):
        return error.code == http.HTTPStatus.SERVICE_UNAVAILABLE
    return isinstance(error.reason if isinstance(error, urllib.error.URLError) else error, ConnectionError)


def free_ports(count: int) -> list[int]:
    """Leaves each port in TIME_WAIT. For a minute the kernel then picks it for nobody, but a server can still ask for it."""
    ports = []
    for _ in range(count):
        with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()):
            server.accept()[0].close()
            ports.append(server.getsockname()[1])
    return ports


def fixed_ports(nodes: int) -> list[dict[str, int]]:
    """Chooses ports for nodes that restart. It chooses all, or a node could take an ephemeral port that is meant for the next node."""
    ports = free_ports(len(PORT_KINDS) * nodes)
    return [dict(zip(PORT_KINDS, ports[number::nodes])) for number in range(nodes)]


def tls_flags(folder: pathlib.Path, name: str, prefixes: Iterable[str] = ("server-", "peer-")) -> list[str]:
    """Returns logd's flags for a certificate in a folder of `logctl certs`, or logctl's with the prefix ""."""
    files = {"ca": "ca", "cert": name, "key": f"{name}-key"}
    return [f"--{prefix}tls-{kind}-file={folder}/{file}.pem" for prefix in prefixes for kind, file in files.items()]


class Program:
    """A process that can be killed and started again. The output of all its runs is in one file."""

    def __init__(self, log: pathlib.Path, *command: object, environment: Mapping[str, str] = {}) -> None:
        self.log = log
        self.command = [str(word) for word in command]
        self.environment = environment

    def start(self, *arguments: str) -> None:
        """The arguments are added for this run only."""
        # It ends with this script, even if the script is killed. Linux sends that signal when the starting thread ends.
        guard = ["setpriv", "--pdeathsig", "KILL"] if threading.current_thread() is threading.main_thread() else []
        with self.log.open("a") as output:
            self.output_start = output.tell()
            self.process = subprocess.Popen([*guard, *self.command, *arguments], stdout=output, stderr=output, env={**os.environ, **self.environment})

    def output(self) -> str:
        """Returns the output of the latest run."""
        return self.log.read_bytes()[self.output_start:].decode(errors="replace")

    def processor_seconds(self) -> float:
        # proc(5): utime and stime.
        fields = pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def check(self) -> None:
        assert self.process.poll() is None, f"{self.log.stem} has ended: {self.output()[-4000:]}"

    def await_output(self, text: str) -> None:
        def has_printed() -> bool:
            self.check()
            return text in self.output()

        eventually(f"{self.log.stem} prints '{text}'", has_printed, every=0.2)

    def stop(self) -> int:
        self.check()
        self.process.terminate()
        return self.process.wait(TIMEOUT)

    def kill(self) -> None:
        if hasattr(self, "process"):
            self.process.kill()
            self.process.wait()


class Logd(Program):
    """A node on loopback. Its data is in `folder`/`name` and its log beside that, unless `data` or `log` say otherwise.

    `wrapper` is a command that prepares the process and then becomes logd, such as prlimit."""

    def __init__(self, program: str, folder: pathlib.Path, name: str, *flags: object, host: str = "127.0.0.1",
                 ports: Mapping[str, int] = EPHEMERAL_PORTS, data: pathlib.Path | None = None, log: pathlib.Path | None = None,
                 wrapper: Iterable[str] = (), environment: Mapping[str, str] = {}) -> None:
        self.name = name
        self.host = host
        self.ports = dict(ports)
        super().__init__(
            log or folder / f"{name}.log", *wrapper, program, "--node-name", name, "--data-dir", data or folder / name, "--log-format", "json",
            "--bind-addr", f"{host}:{ports['gossip']}", *(f"--{kind}-port={port}" for kind, port in ports.items() if kind != "gossip"),
            *flags, environment=environment)

    def log_lines(self, containing: str) -> list[dict[str, str]]:
        # The last line may be incomplete.
        return [json.loads(line) for line in self.output().split("\n")[:-1] if containing in line]

    def await_serving(self) -> dict[str, str]:
        """Returns its addresses by the kind of port, and notes in `ports` which ones the system has chosen."""
        def serving() -> dict[str, str] | None:
            self.check()
            found = {name.removesuffix("_addr"): value for line in self.log_lines('"msg":"serving') for name, value in line.items()}
            return found if found.keys() >= {"rpc", "kafka"} else None

        addresses = eventually(f"{self.name} serves", serving)
        self.ports.update({kind: int(addresses[kind].rpartition(":")[2]) for kind in PORT_KINDS if kind in addresses})
        return addresses

    def await_ready(self) -> None:
        def is_ready() -> bool:
            self.check()
            self.ops("/readyz")
            return True

        eventually(f"{self.name} is ready", is_ready, tolerating=is_starting)

    def ops(self, path: str) -> str:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{self.host}:{self.ports['ops']}{path}", timeout=TIMEOUT) as answer:
            return bytes(answer.read()).decode()

    def metric(self, series: str, default: float | None = None) -> float:
        """`series` is a name with its labels. Without a default, it must exist."""
        value = next((float(line.split()[-1]) for line in self.ops("/metrics").splitlines() if line.startswith(series + " ")), default)
        assert value is not None, f"{self.name} has no {series}"
        return value
