"""A change harms one server at most, and an invalid field stops only itself. hack/test-kind creates the cluster.

Each test has a log of its own, and prints what the status says and the longest pause of writes.
"""

import contextlib
import http.server
import json
import ssl
import threading
import time
from base64 import b64encode

from kind_changes import Load, change, describe, is_current, uids
from kind_cluster import apply, condition, eventually, get, kubectl, on_node, resource, run
from kind_provisioner import PINNED

TYPO = dict(image="logd:none", imagePullPolicy="Never")
WITHOUT_TYPO = dict.fromkeys(TYPO)
OPERATOR = ("-n", "proglog-system")
# Karpenter removes a node that has been empty for this long.
EMPTY_NODE_SECONDS = 15


def image_of(pod):
    found = kubectl("get", "pod", pod, "--ignore-not-found", "-o", "jsonpath={.spec.containers[0].image}")
    return found or None


def begin_try(log, words="be ready by", **spec):
    """Changes the spec, and returns the pod that tries it once the StatefulSet has its former template again."""
    former = get("sts", "log")["spec"]["template"]
    log.patch(**spec)

    def probe():
        status = log.status()
        awaited = status.get("rollout", {}).get("awaited", {})
        message = condition(dict(status=status), "Progressing")["message"]
        is_closed = get("sts", "log")["spec"]["template"] == former
        return "started" in awaited and words in message and is_closed and (awaited["pod"], message)

    pod, message = eventually("a server tries the change", probe)
    print(f"  {message}")
    return pod


def operator_log():
    return kubectl(*OPERATOR, "logs", "-l", "app.kubernetes.io/name=proglog-operator", "--tail=-1")


def metric(name):
    pods = [pod["metadata"]["name"] for pod in get(*OPERATOR, "pods")["items"]]
    pages = (kubectl("get", "--raw", f"/api/v1/namespaces/{OPERATOR[1]}/pods/{pod}:8081/proxy/metrics") for pod in pods)
    return [line.split()[-1] for page in pages for line in page.splitlines() if line.startswith(name + "{")]


def node_address():
    (node,) = get("nodes", "-l", "node-role.kubernetes.io/control-plane")["items"]
    return next(each["address"] for each in node["status"]["addresses"] if each["type"] == "InternalIP")


def make_certificate(folder, name):
    """Returns the paths of a self-signed certificate for this alternative name, and of its key."""
    paths = folder / "own.crt", folder / "own.key"
    options = f"req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=own -addext subjectAltName={name}".split()
    options += ["-addext", "extendedKeyUsage=serverAuth", "-addext", "basicConstraints=critical,CA:FALSE"]
    run("openssl", *options, "-out", str(paths[0]), "-keyout", str(paths[1]))
    return paths


def test_crash_after_readiness_reaches_one_server(create):
    log = create(PINNED, rolloutSettlingTime="1m")
    before = uids("pods")
    with Load(log):
        log.patch(resources=dict(limits=dict(memory="25Mi")))
        assert "must be at least 256Mi" in log.reaches("Degraded", "InvalidSpec")
        assert uids("pods") == before
        pod = begin_try(log, "stay ready until", resources=dict(limits=dict(memory="256Mi")))
        on_node(log.nodes()[pod], "pkill -KILL -f -- '[-]-config-file=/etc/proglog'")
        assert "exit code 137" in log.reaches("Degraded", "ChangeTakenBack")
        log.is_back()
    assert [name for name, uid in before.items() if uids("pods")[name] != uid] == [pod]
    assert metric("proglog_operator_degraded") == ["1"]
    assert "spec.resources.limits changed" in operator_log()


def test_second_loss_during_a_try(create):
    log = create(PINNED)
    image = log.status()["image"]
    for loss in ("pod", "node"):
        with Load(log):
            trying = begin_try(log, **TYPO)
            other, node = log.leader()
            if loss == "pod":
                kubectl("delete", "pod", other)
            else:
                run("docker", "pause", node)
            try:
                assert f"{other} was lost while Pod {trying}" in log.reaches("Degraded", "ChangeTakenBack")
                eventually("a record is written", lambda: log.status() and log.write(["again"]))
                assert "recovery" not in log.status() and image_of(other) == image
            finally:
                run("docker", "unpause", node, check=False)
            log.is_back()
        change(log, **WITHOUT_TYPO)


def test_lost_pod_returns_as_it_was_without_an_operator(create):
    log = create(PINNED)
    image = log.status()["image"]
    count = get(*OPERATOR, "deploy/proglog-operator")["spec"]["replicas"]
    with Load(log):
        begin_try(log, **TYPO)
        other, _ = log.leader()
        kubectl(*OPERATOR, "scale", "deploy/proglog-operator", "--replicas=0")
        eventually("no operator runs", lambda: not get(*OPERATOR, "pods")["items"])
        kubectl("delete", "pod", other)
        eventually("a record is written", lambda: log.write(["again"]))
        assert image_of(other) == image
        kubectl(*OPERATOR, "scale", "deploy/proglog-operator", f"--replicas={count}")
        log.reaches("Degraded", "ChangeTakenBack")
        log.is_back()


class Policy(http.server.BaseHTTPRequestHandler):
    """Denies each pod with the label `denied`, without a code, as Kyverno does."""

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        review["response"] = dict(uid=request["uid"], allowed=False, status=dict(message="that label is forbidden"))
        body = json.dumps(review).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def policy(folder):
    networks = json.loads(run("docker", "network", "inspect", "kind").stdout)[0]["IPAM"]["Config"]
    host = next(each["Gateway"] for each in networks if "." in each["Subnet"])
    certificate, key = make_certificate(folder, f"IP:{host}")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    with http.server.ThreadingHTTPServer((host, 0), Policy) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"https://{host}:{server.server_port}"
        webhook = dict(
            name="policy.example.com",
            admissionReviewVersions=["v1"],
            sideEffects="None",
            clientConfig=dict(url=url, caBundle=b64encode(certificate.read_bytes()).decode()),
            objectSelector=dict(matchExpressions=[dict(key="denied", operator="Exists")]),
            rules=[dict(apiGroups=[""], apiVersions=["v1"], operations=["CREATE"], resources=["pods"])],
        )
        kind = "ValidatingWebhookConfiguration"
        apply(resource(kind, "policy", "admissionregistration.k8s.io/v1", webhooks=[webhook]))
        try:
            yield
        finally:
            kubectl("delete", kind, "policy")
            server.shutdown()


def test_single_server_is_not_stopped_in_vain(create, tmp_path):
    log = create(PINNED, replicas=1)
    before = uids("pods")
    mounts = dict(volumeMounts=[dict(name="keys", mountPath="/keys")])
    with Load(log), policy(tmp_path):
        log.patch(podLabels=dict(denied="true"))
        assert "policy.example.com" in log.reaches("Degraded", "StepFailed")
        log.patch(podLabels=None, volumes=[dict(name="keys", configMap=dict(name="keys"))], **mounts)
        assert "ConfigMap keys, which does not exist" in log.reaches("Degraded", "RestartBlocked")
        assert uids("pods") == before
    with Load(log):
        log.patch(volumes=[dict(name="keys", configMap=dict(name="keys", items=[dict(key="a", path="a")]))])
        apply(resource("ConfigMap", "keys", "v1", data=dict(b="c")))
        assert "non-existent config key: a" in log.reaches("Degraded", "ChangeTakenBack")
        log.is_back()
    kubectl("delete", "configmap", "keys")


def test_node_with_the_only_volume_never_looks_empty(create):
    log = create(PINNED, replicas=1)
    node = log.nodes()["log-0"]
    term = dict(topologyKey="kubernetes.io/hostname", labelSelector=dict(matchLabels=dict(app="nowhere")))
    affinity = dict(podAffinity=dict(requiredDuringSchedulingIgnoredDuringExecution=[term]))
    seen = set()

    def is_over():
        pods = get("pods", "--field-selector", f"spec.nodeName={node}")["items"]
        assert pods, f"{node} is empty"
        seen.update((pod["metadata"]["name"], pod["status"]["phase"]) for pod in pods)
        assert not any(each["restartCount"] for pod in pods for each in pod["status"].get("containerStatuses", []))
        return "failure" in log.status().get("rollout", {}) and [pod["metadata"]["name"] for pod in pods] == ["log-0"]

    with Load(log):
        began = time.monotonic()
        log.patch(affinity=affinity, rolloutDeadline=f"{2 * EMPTY_NODE_SECONDS}s")
        eventually("the server is alone on its node again", is_over)
        assert time.monotonic() - began > 2 * EMPTY_NODE_SECONDS and ("log-0-placeholder", "Running") in seen
        log.reaches("Degraded", "ChangeTakenBack")


def test_listener_goes_back_and_is_checked(create, tmp_path):
    host = node_address()

    def listeners(address, **configuration):
        fields = dict(type="nodeport", tls=True, authentication=dict(type="tls"), configuration=configuration)
        return dict(listeners=[dict(name="out", port=9095, oneAddress=address, **fields)])

    def works():
        published = log.status()["kafka"]["listeners"][0]["bootstrapServers"]
        return log.kcat("-b", published, "-P", "-Xmessage.timeout.ms=5000", stdin="x\n", check=False).returncode == 0

    log = create(PINNED, kafka=listeners(f"{host}:30081"))
    assert works()
    with Load(log):
        begin_try(log, kafka=listeners("new.example.com:30082"), rolloutDeadline="20s", **TYPO)
        assert works()
        log.reaches("Degraded", "ChangeTakenBack")
        log.is_back()
        assert works()
        log.patch(kafka=listeners(f"{host}:30081", bootstrap=dict(nodePort=30083)), **WITHOUT_TYPO)
        assert "node port is 30083" in log.reaches("Ready", "AddressInvalid")
        certificate, key = make_certificate(tmp_path, "DNS:other.example.com")
        kubectl("create", "secret", "tls", "own", f"--cert={certificate}", f"--key={key}")
        log.patch(kafka=listeners(f"{host}:30081", brokerCertChainAndKey=dict(secretName="own")))
        assert f"lack {host}" in log.reaches("Ready", "ExternalCertificateInvalid")
        change(log, kafka=None)
    kubectl("delete", "secret", "own")
    assert "spec.replicas is" not in "".join(line for line in operator_log().splitlines() if "log-kafka-out" in line)


def test_invalid_field_stops_only_itself(create):
    log = create(PINNED)
    before = uids("pods")
    misspelt = json.dumps(describe("log", PINNED, settings={"merge-rat": "1Mi"}))
    assert "spec.settings.merge-rat" in run("kubectl", "apply", "-f", "-", stdin=misspelt, check=False).stderr
    with Load(log):
        log.patch(settings={"merge-rate": "fast"})
        assert "spec.settings.merge-rate" in log.reaches("Degraded", "InvalidSpec")
        apply(resource("ProgLogTopic", "later", spec=dict(log=dict(name="log"))))
        kubectl("wait", "plogtopic/later", "--for=condition=Ready", "--timeout=1m")
    log.patch(users=None, acl=None)
    eventually("the deleted user is refused", lambda: not log.write(["refused"]))
    assert uids("pods") == before and not is_current()


def test_corrected_role_restarts_the_servers(create):
    log = create(PINNED)
    before = uids("pods")
    with Load(log):
        change(log, serviceAccount=dict(annotations={"eks.amazonaws.com/role-arn": "corrected"}))
    assert not set(before.values()) & set(uids("pods").values())
