"""Runs the real operator against an API server that only stores objects, to learn what it makes of ProgLogs."""

import http.server
import json
import pathlib
import threading
import urllib.parse
import uuid

from cluster import Program, eventually
from programs import LOGD


class Store:
    """Nothing runs here, so there are never pods. Services get their addresses at once."""

    def __init__(self):
        self.objects = {}
        self.events = []
        self.changed = threading.Condition()

    def put(self, plural, content):
        with self.changed:
            metadata = content["metadata"]
            key = plural, metadata["namespace"], metadata.get("name")
            metadata["uid"] = self.objects.get(key, content)["metadata"].get("uid", str(uuid.uuid4()))
            metadata.update(generation=1, resourceVersion=str(len(self.events) + 1))
            if plural == "services" and content["spec"].get("type") == "LoadBalancer":
                content["status"] = {"loadBalancer": {"ingress": [{"ip": "127.0.0.1"}]}}
            self.events.append((plural, {"type": "MODIFIED" if key in self.objects else "ADDED", "object": content}))
            self.objects[key] = content
            self.changed.notify_all()
            return content

    def all(self, plural, namespace=None):
        with self.changed:
            return [found for key, found in self.objects.items() if key[0] == plural and namespace in (None, key[1])]


STORE = Store()


def merged(old, patch):
    """A merge patch, as in RFC 7386."""
    if not (isinstance(old, dict) and isinstance(patch, dict)):
        return patch
    return {name: merged(old.get(name), value) for name, value in (old | patch).items() if value is not None}


class Handler(http.server.BaseHTTPRequestHandler):
    def target(self):
        """The plural, the namespace and the name, each None if the path has none."""
        path = urllib.parse.urlsplit(self.path).path
        if "/namespaces/" not in path:
            return path.rpartition("/")[2], None, None
        namespace, plural, name, *_ = [*path.partition("/namespaces/")[2].split("/"), None]
        return plural, namespace, name

    def answer(self, content, status=200):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(content).encode() + b"\n")

    def do_GET(self):
        plural, namespace, name = key = self.target()
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
        if "sendInitialEvents" in query:
            self.answer({"kind": "Status", "code": 400}, 400)
        elif "watch" in query:
            self.watch(plural, int(query["resourceVersion"]))
        elif name is None:
            with STORE.changed:
                version = {"resourceVersion": str(len(STORE.events))}
                self.answer({"groups": [], "items": STORE.all(plural, namespace), "metadata": version})
        elif key in STORE.objects:
            self.answer(STORE.objects[key])
        else:
            self.answer({"kind": "Status", "code": 404, "reason": "NotFound"}, 404)

    def watch(self, plural, position):
        self.send_response(200)
        self.end_headers()
        while True:
            with STORE.changed:
                while position == len(STORE.events):
                    STORE.changed.wait()
                kind, event = STORE.events[position]
            position += 1
            if kind == plural:
                self.wfile.write(json.dumps(event).encode() + b"\n")

    def do_PATCH(self):
        content = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with STORE.changed:
            content = merged(STORE.objects.get(self.target()), content)
            self.answer(content if "dryRun" in self.path else STORE.put(self.target()[0], content))

    do_POST = do_PUT = do_PATCH

    def log_message(self, *_):
        pass


def render(specs, folder):
    """Returns for each spec a function that lists its objects of a kind. Each ProgLog has a namespace of its own."""
    namespaces = [f"row{number}" for number in range(len(specs))]
    for namespace, spec in zip(namespaces, specs, strict=True):
        metadata = {"name": "log", "namespace": namespace}
        STORE.put("proglogs", dict(apiVersion="proglog.io/v1alpha1", kind="ProgLog", metadata=metadata, spec=spec))
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.socket.listen(256)
    server.handle_error = lambda *_: None  # The operator leaves its watches behind.
    threading.Thread(target=server.serve_forever, daemon=True).start()
    kubeconfig = {
        "current-context": "test",
        "contexts": [dict(name="test", context=dict(cluster="test"))],
        "clusters": [dict(name="test", cluster=dict(server=f"http://127.0.0.1:{server.server_port}"))],
    }
    (folder / "kubeconfig").write_text(json.dumps(kubeconfig))
    program = pathlib.Path(LOGD).with_name("proglog-operator")
    operator = Program(folder / "operator.log", program, "--kubeconfig", folder / "kubeconfig")
    operator.start()

    def is_settled(namespace):
        """The StatefulSet comes after all other objects. A refused spec gets none."""
        operator.check()
        conditions = STORE.all("proglogs", namespace)[0].get("status", {}).get("conditions", [])
        return STORE.all("statefulsets", namespace) or any(each["reason"] == "InvalidSpec" for each in conditions)

    try:
        eventually("the operator has made all logs", lambda: all(map(is_settled, namespaces)))
    except AssertionError as error:
        raise AssertionError(operator.output()[-4000:]) from error
    finally:
        operator.kill()
    return [lambda plural, namespace=namespace: STORE.all(plural, namespace) for namespace in namespaces]
