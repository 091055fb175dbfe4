"""The nodes of a Kind cluster, and a ProgLog on it as clients outside see it."""

import base64
import itertools
import json
import socket
import ssl
import struct
import subprocess
import threading
import time

# Kubernetes takes 50 s to notice a dead node, and the operator two minutes more to offer a recovery.
PATIENCE_SECONDS = 360
POLL_SECONDS = 0.5
VOLUMES_PER_NODE = 6
# The sidecar of a server is ready while its node has this file.
READY_FILE = "/var/local/sidecar/ready"


def run(*command, stdin="", check=True):
    result = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
    assert not check or result.returncode == 0, f"{' '.join(command)}: {result.stdout}{result.stderr}"
    return result


def kubectl(*arguments, **options):
    return run("kubectl", *arguments, **options).stdout


def get(*arguments):
    return json.loads(kubectl("get", *arguments, "-o", "json"))


def resource(kind, name, version="proglog.io/v1alpha1", **fields):
    return dict(apiVersion=version, kind=kind, metadata=dict(name=name), **fields)


def of_log(kind, name, **spec):
    return resource(kind, name, spec=dict(log=dict(name="log"), **spec))


def apply(*objects):
    kubectl("apply", "-f", "-", stdin=json.dumps(dict(apiVersion="v1", kind="List", items=objects)))


def condition(found, kind):
    return next((each for each in found["status"].get("conditions", []) if each["type"] == kind), {})


def eventually(what, probe):
    start = time.monotonic()
    while not (result := probe()):
        assert time.monotonic() - start < PATIENCE_SECONDS, (
            f"never: {what}\n{kubectl('proglog', 'status', check=False)}"
        )
        time.sleep(POLL_SECONDS)
    print(f"after {time.monotonic() - start:.1f} s: {what}")
    return result


def on_node(node, script):
    run("docker", "exec", node, "sh", "-ec", script)


def workers():
    return [node["metadata"]["name"] for node in get("nodes", "-l", "!node-role.kubernetes.io/control-plane")["items"]]


def kill(node):
    print(f"killing {node}")
    run("docker", "update", "--restart=no", node)
    run("docker", "kill", node)


def renew(node):
    """Starts a killed and deleted node again as a new machine, without its earlier volumes."""
    run("docker", "start", node)
    eventually(
        f"{node} boots",
        lambda: run("docker", "exec", node, "systemctl", "start", "containerd", check=False).returncode == 0,
    )
    kubectl("delete", "pv", "-l", f"node={node}", "--wait=false")
    provide_volumes(node)
    on_node(node, "systemctl start kubelet")
    kubectl("wait", f"node/{node}", "--for=create", "--timeout=3m")
    kubectl("wait", f"node/{node}", "--for=condition=Ready", "--timeout=3m")


def provide_storage():
    apply(
        resource(
            "StorageClass",
            "local",
            "storage.k8s.io/v1",
            provisioner="kubernetes.io/no-provisioner",
            volumeBindingMode="WaitForFirstConsumer",
        )
    )
    for node in workers():
        provide_volumes(node)


def provide_volumes(node):
    """Gives a node empty volumes of the class `local`, which no other node can use."""
    names = [f"local-{time.time_ns()}-{number}" for number in range(VOLUMES_PER_NODE)]
    on_node(
        node, f"cd /var/local; rm -rf local-*; mkdir -m 777 {' '.join(names)}; install -D -m 644 /dev/null {READY_FILE}"
    )
    term = dict(matchExpressions=[dict(key="kubernetes.io/hostname", operator="In", values=[node])])
    spec = dict(capacity=dict(storage="1Gi"), accessModes=["ReadWriteOnce"], storageClassName="local")
    spec["nodeAffinity"] = dict(required=dict(nodeSelectorTerms=[term]))
    volumes = [
        resource("PersistentVolume", name, "v1", spec=dict(spec, hostPath=dict(path=f"/var/local/{name}")))
        for name in names
    ]
    for volume in volumes:
        volume["metadata"]["labels"] = dict(node=node)
    apply(*volumes)


class Log:
    """The ProgLog `log`."""

    def __init__(self, folder):
        self.folder = folder
        self.brokers = ""

    def status(self):
        status = get("plog", "log")["status"]
        self.brokers = status.get("kafka", {}).get("externalBootstrapServers", self.brokers)
        return status

    def patch(self, **spec):
        kubectl("patch", "plog", "log", "--type=merge", "-p", json.dumps(dict(spec=spec)))

    def nodes(self):
        return {member["name"]: member.get("node") for member in self.status()["members"]}

    def leader(self):
        """Returns the leader's pod and node."""
        leader = self.status()["leader"]
        return leader, self.nodes()[leader]

    def reaches(self, kind, reason):
        """Waits for a reason of a condition, and returns the message."""

        def probe():
            found = condition(dict(status=self.status()), kind)
            return found.get("reason") == reason and found["message"]

        message = eventually(f"{kind} is {reason}", probe)
        print(f"  {message}")
        return message

    def settles(self, without=None):
        def probe():
            status = self.status()
            return status.get("plan") == [] and all(member.get("node") != without for member in status["members"])

        eventually("three voters serve" + (f" without {without}" if without else ""), probe)

    def is_back(self):
        """Waits until all servers are ready with the former template, after a change was taken back."""

        def probe():
            found = get("plog", "log")
            reasons = [step["reason"].partition(":")[0] for step in found["status"]["plan"]]
            return reasons == ["ChangeTakenBack"] and found["status"]["readyReplicas"] == found["spec"]["replicas"]

        eventually("all servers run as before", probe)

    def files(self, secret):
        """Returns the paths of a user's authority, certificate and key, which outlive the Secret."""
        paths = {key: self.folder / f"{secret}-{key}" for key in ("ca.crt", "tls.crt", "tls.key")}
        if not paths["tls.key"].exists():
            data = get("secret", secret)["data"]
            for key, path in paths.items():
                path.write_bytes(base64.b64decode(data[key]))
        return [str(path) for path in paths.values()]

    def kcat(self, *arguments, **options):
        names = ("ssl.ca.location", "ssl.certificate.location", "ssl.key.location")
        settings = [f"-X{name}={path}" for name, path in zip(names, self.files("log-user-alice"), strict=True)]
        return run(
            "kcat", "-b", self.brokers, "-t", "orders", "-Xsecurity.protocol=ssl", *settings, *arguments, **options
        )

    def write(self, lines):
        """Whether a new client has all these records acknowledged."""
        return self.kcat("-P", "-Xmessage.timeout.ms=3000", stdin="\n".join(lines) + "\n", check=False).returncode == 0

    def racks(self):
        """Returns the brokers' racks by their IDs, from version 1 of Metadata. kcat does not print them."""
        authority, certificate, key = self.files("log-user-alice")
        context = ssl.create_default_context(cafile=authority)
        context.load_cert_chain(certificate, key)
        host, port = self.brokers.split(",")[0].split(":")
        with context.wrap_socket(socket.create_connection((host, int(port)), 30), server_hostname=host) as connection:
            connection.sendall(struct.pack(">ihhihi", 14, 3, 1, 0, 0, 0))
            answer = connection.makefile("rb")

            def number(size):
                return int.from_bytes(answer.read(size), "big", signed=True)

            def text():
                return answer.read(max(0, number(2))).decode()

            answer.read(8)
            brokers = [(number(4), text(), number(4), text()) for _ in range(number(4))]
        return {identity: rack for identity, _, _, rack in brokers}


class Producer(threading.Thread):
    """Writes numbered records, with a new client for each batch, and keeps those that were acknowledged."""

    def __init__(self, log, prefix):
        super().__init__(daemon=True)
        self.log = log
        self.prefix = prefix
        self.acknowledged = set()
        self.times = [time.monotonic()]
        self.stopping = threading.Event()

    def run(self):
        for batch in itertools.count():
            lines = [f"{self.prefix}-{batch}-{number}" for number in range(20)]
            if self.log.write(lines):
                self.acknowledged.update(lines)
                self.times.append(time.monotonic())
            if self.stopping.wait(POLL_SECONDS):
                return

    def verify(self):
        count = len(self.times)
        try:
            eventually("the producer still writes", lambda: len(self.times) > count)
        finally:
            self.stopping.set()
            self.join()
        assert not self.acknowledged - set(self.log.kcat("-C", "-e", "-q").stdout.split())
        pause = max(later - earlier for earlier, later in itertools.pairwise(self.times))
        print(
            f"all {len(self.acknowledged)} acknowledged records are read back; at most {pause:.1f} s between two batches"
        )
