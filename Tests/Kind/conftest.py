"""A log of its own for a test, on volumes like those of a cloud."""

import pytest

from kind_changes import describe
from kind_cluster import Log, apply, eventually, get, kubectl, of_log, workers
from kind_provisioner import Provisioner


@pytest.fixture(scope="module")
def provisioner():
    with Provisioner():
        yield


def delete_logs():
    kubectl("delete", "plog", "--all")
    kubectl("delete", "plogtopic", "--all")
    eventually("the pods and claims are gone", lambda: not get("pods,pvc")["items"])


@pytest.fixture
def create(tmp_path, provisioner):
    """Returns a function that starts a log on the first three workers."""

    def start(storage_class, **fields):
        spare = workers()[-1]
        kubectl("cordon", spare)
        apply(describe("log", storage_class, **fields), of_log("ProgLogTopic", "orders"))
        kubectl("wait", "plog/log", "plogtopic/orders", "--for=condition=Ready", "--timeout=5m")
        kubectl("uncordon", spare)
        log = Log(tmp_path)
        log.settles()
        log.files("log-user-alice")
        return log

    yield start
    delete_logs()
    kubectl("uncordon", *workers())
    kubectl("label", "node", *workers(), "topology.kubernetes.io/zone-", "pool-")
