"""A server on ports of the system's choice, and a client of its HTTP API."""

import http.client
import os
import pathlib
import subprocess
import tempfile

from cluster import SMALL_FILES, Logd, eventually  # noqa: F401

TIMEOUT = 60


class Server(Logd):
    """`programs` are the paths of logd and logctl. `open_files` is a soft and a hard limit."""

    def __init__(self, programs, *flags, bootstrap=True, open_files=None):
        logd, self.logctl_path = programs
        self.tls = None
        self.folder = tempfile.TemporaryDirectory()
        path = pathlib.Path(self.folder.name)
        super().__init__(logd, path, "n1", SMALL_FILES, *["--bootstrap"] * bootstrap, *flags, data=path / "data", log=path / "log",
                         wrapper=["prlimit", "--nofile={}:{}".format(*open_files)] if open_files else [])

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.kill()
        self.folder.cleanup()

    def start(self, *flags):
        super().start(*flags)
        self.addresses = {f"{kind}_addr": address for kind, address in self.await_serving().items()}

    def logctl(self, *arguments, input=b""):
        result = subprocess.run([self.logctl_path, *arguments, "--addr", self.addresses["rpc_addr"], "--timeout", str(TIMEOUT)],
                                input=input, capture_output=True, env=os.environ | {"LOGCTL_CONFIG": "/nonexistent"})
        assert result.returncode == 0, result.stderr
        self.logctl_errors = result.stderr
        return result.stdout

    def request(self, method, path, body=None, headers={}):
        address = self.addresses["http_addr"]
        connection = (http.client.HTTPSConnection(address, timeout=TIMEOUT, context=self.tls) if self.tls
                      else http.client.HTTPConnection(address, timeout=TIMEOUT))
        connection.request(method, path, body, headers | {"Connection": "close"})
        return connection.getresponse()
