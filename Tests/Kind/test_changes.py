"""Changes that the scheduler, a kubelet or a provisioner refuses, on Kind with four workers. hack/test-kind creates it.

Each test has a log of its own, and leaves the nodes as it found them.
"""

import json

import pytest

from kind_changes import Load, change, describe, is_current, uids
from kind_cluster import apply, eventually, get, kubectl, on_node, run, workers
from kind_provisioner import MOVABLE, NEW_POOL, OF_NEW_POOL, PINNED

ZONE = "topology.kubernetes.io/zone"
OWN_PODS = dict(matchLabels={"app.kubernetes.io/instance": "log"})
SHORT_DEADLINE = "15s"


def expect_taken_back(log, words, **spec):
    """Makes a change, sees it fail, and withdraws it."""
    before = get("plog", "log")["spec"]
    image = log.status()["image"]
    log.patch(rolloutDeadline=SHORT_DEADLINE, **spec)
    assert words in log.reaches("Stalled", "ChangeTakenBack")
    log.is_back()
    assert log.status()["image"] == image
    assert not is_current()
    change(log, rolloutDeadline=None, **{field: before.get(field) for field in spec})


def label_zones(nodes, zones):
    for node, zone in zip(nodes, zones, strict=True):
        kubectl("label", "--overwrite", "node", node, f"{ZONE}={zone}")


def test_changes_that_fail_are_taken_back(create):
    log = create(PINNED, tolerations=[dict(key="logs", operator="Exists")])
    claims = uids("pvc")
    with Load(log):
        kubectl("taint", "node", *workers(), "logs=true:NoSchedule")
        expect_taken_back(log, "untolerated taint", tolerations=[dict(key="lgos", operator="Exists")])
        kubectl("taint", "node", *workers(), "logs-")
        label_zones(workers(), "aaaa")
        apart = dict(requiredDuringSchedulingIgnoredDuringExecution=[dict(topologyKey=ZONE, labelSelector=OWN_PODS)])
        expect_taken_back(log, "anti-affinity", affinity=dict(podAntiAffinity=apart))
        spread = dict(maxSkew=1, minDomains=3, topologyKey=ZONE, whenUnsatisfiable="DoNotSchedule")
        expect_taken_back(log, "topology spread", topologySpreadConstraints=[spread | dict(labelSelector=OWN_PODS)])
        expect_taken_back(log, "kind load docker-image logd:none", image="logd:none", imagePullPolicy="Never")
    assert uids("pvc") == claims


def test_single_server(create):
    kubectl("taint", "node", *workers(), "logs=true:NoSchedule")
    log = create(PINNED, replicas=1, tolerations=[dict(key="logs", operator="Exists")])
    pods = uids("pods")
    log.patch(rolloutDeadline=SHORT_DEADLINE, tolerations=[dict(key="lgos", operator="Exists")])
    assert "restart-anyway" in log.reaches("Stalled", "RestartBlocked")
    assert uids("pods") == pods and not is_current()
    kubectl("annotate", "pod", "log-0", "proglog.io/restart-anyway=true")
    assert "untolerated taint" in log.reaches("Stalled", "ChangeTakenBack")
    eventually("a record is written", lambda: log.write(["again"]))
    kubectl("taint", "node", *workers(), "logs-")


def test_node_that_is_added_late(create):
    """The resource stands for a larger machine, whatever the size of this one."""
    log = create(MOVABLE)
    late = workers()[-1]
    on_node(late, "systemctl stop kubelet")
    kubectl("delete", "node", late)
    with Load(log):
        log.patch(resources=dict(limits={"example.org/fast-cpu": "1"}))
        eventually("a pod waits", lambda: "Insufficient example.org/fast-cpu" in json.dumps(log.status()["plan"]))
        on_node(late, "systemctl start kubelet")
        kubectl("wait", f"node/{late}", "--for=create", "--timeout=3m")
        capacity = dict(status=dict(capacity={"example.org/fast-cpu": "3"}))
        kubectl("patch", "node", late, "--subresource=status", "-p", json.dumps(capacity))
        change(log)
    assert set(log.nodes().values()) == {late}


def test_blocked_log_holds_up_no_other(create):
    def set_default_image(tag):
        values = ["--reuse-values", "--set", f"logdImage.tag={tag}", "--wait"]
        run("helm", "upgrade", "proglog-operator", "charts/proglog-operator", "-n", "proglog-system", *values)

    log = create(PINNED, replicas=1)
    image = log.status()["image"]
    newer = image.rpartition(":")[0] + ":newer"
    for node in workers():
        on_node(node, f"ctr -n k8s.io images tag --force docker.io/{image} docker.io/{newer}")
    kubectl("cordon", log.nodes()["log-0"])
    apply(describe("other", PINNED, replicas=1))
    kubectl("wait", "plog/other", "--for=condition=Ready", "--timeout=5m")
    # The pause gives the first turn to the log that is blocked.
    kubectl("annotate", "plog", "other", "proglog.io/paused=true")
    set_default_image("newer")
    assert "is cordoned" in log.reaches("Degraded", "RestartBlocked")
    kubectl("annotate", "plog", "other", "proglog.io/paused-")
    eventually("the other log has the newer image", lambda: get("plog", "other")["status"]["image"] == newer)
    assert log.status()["image"] == image
    set_default_image("")


def test_voters_spread_again_after_a_drain(create):
    log = create(MOVABLE)
    claims = uids("pvc")
    drained = log.nodes()["log-2"]
    with Load(log):
        kubectl("cordon", workers()[-1])
        kubectl("drain", drained, "--ignore-daemonsets", "--timeout=5m")
        eventually("two voters share a node", lambda: is_current() and len(set(log.nodes().values())) == 2)
        kubectl("uncordon", drained)
        assert "can move with its volume" in log.reaches("Degraded", "QuorumColocated")
        log.settles()
    assert len(set(log.nodes().values())) == 3 and uids("pvc") == claims


def test_replacement_in_a_used_zone_then_new_pool(create):
    log = create(PINNED, replaceAfter="10s")
    *_, drained = used = list(log.nodes().values())
    spare = workers()[-1]
    label_zones([*used, spare], "abca")
    with Load(log):
        kubectl("drain", drained, "--ignore-daemonsets", "--timeout=5m")
        log.settles(without=drained)
        assert log.nodes()["log-2"] == spare
        kubectl("label", "node", *workers(), f"{ZONE}-")
        pool = set(workers()) - {used[0]}
        kubectl("label", "node", *pool, "pool=new")
        kubectl("uncordon", drained)
        change(log, nodeSelector=NEW_POOL, storage=dict(storageClassName=OF_NEW_POOL))
    assert set(log.nodes().values()) == pool
    assert {claim["spec"]["storageClassName"] for claim in get("pvc")["items"]} == {OF_NEW_POOL}


def scale_operator(count):
    kubectl("-n", "proglog-system", "scale", "deploy/proglog-operator", f"--replicas={count}")
    eventually(f"{count} operators run", lambda: len(get("pods", "-n", "proglog-system")["items"]) == count)


@pytest.mark.parametrize("is_being_taken_back", [False, True])
def test_log_that_is_deleted_during_a_replacement(create, is_being_taken_back):
    create(PINNED)
    volume = get("pvc", "data-log-2")["spec"]["volumeName"]
    kubectl("cordon", *workers())
    kubectl("annotate", "pvc", "data-log-2", "proglog.io/replace=true")
    eventually("the old volume is kept", lambda: get("pv", volume)["status"]["phase"] == "Released")
    if is_being_taken_back:
        count = get("deploy/proglog-operator", "-n", "proglog-system")["spec"]["replicas"]
        scale_operator(0)
        kubectl("delete", "plog", "log")
        kubectl("delete", "pvc", "--all")
        # This is the operator's first step of taking a volume back.
        kubectl("patch", "pv", volume, "-p", json.dumps(dict(spec=dict(claimRef=dict(uid=None, resourceVersion=None)))))
        kubectl("uncordon", *workers())
        apply(describe("log", PINNED))
        scale_operator(count)
        eventually("the next log is ready", is_current)
        assert get("pvc", "data-log-2")["spec"]["volumeName"] != volume
    else:
        kubectl("delete", "plog", "log")
        kubectl("delete", "pvc", "data-log-2", "--ignore-not-found")
    eventually("the old volume is deleted", lambda: volume not in uids("pv"))


def test_size_that_the_provider_refuses(create):
    def requests():
        return {claim["spec"]["resources"]["requests"]["storage"] for claim in get("pvc")["items"]}

    log = create(PINNED)
    before = uids("pods,pvc")
    log.patch(storage=dict(size="100Ti"))
    eventually("the claims ask for it", lambda: requests() == {"100Ti"})
    refusal = dict(allocatedResourceStatuses=dict(storage="ControllerResizeInfeasible"))
    for claim in uids("pvc"):
        kubectl("patch", "pvc", claim, "--subresource=status", "-p", json.dumps(dict(status=refusal)))
    assert "lower spec.storage.size" in log.reaches("Degraded", "VolumeNotGrowing")
    change(log, storage=dict(size="100Gi"))
    assert requests() == {"100Gi"} and uids("pods,pvc") == before
