"""Changes of a ProgLog under a checked load."""

import time

from kind_cluster import Producer, eventually, get, resource, run


def describe(name, storage_class, **fields):
    spec = dict(
        storage=dict(storageClassName=storage_class, retention=dict(whenDeleted="Delete")),
        access=dict(type="NodePort"),
        users=[dict(name="alice")],
        acl=dict(rules=[dict(subject="alice", object="orders", actions=["produce", "consume"])]),
        terminationGracePeriodSeconds=15,
        rolloutSettlingTime="3s",
    )
    return resource("ProgLog", name, spec=spec | fields)


class Load(Producer):
    def __init__(self, log):
        super().__init__(log, time.time_ns())

    def __enter__(self):
        self.start()

    def __exit__(self, kind, *_):
        if kind is None:
            self.verify()
        self.stopping.set()


def uids(kind):
    return {found["metadata"]["name"]: found["metadata"]["uid"] for found in get(kind)["items"]}


def is_current(name="log"):
    return run("kubectl", "wait", f"plog/{name}", "--for=condition=Ready", "--timeout=0", check=False).returncode == 0


def change(log, **spec):
    log.patch(**spec)
    # The status also gives clients the addresses of servers that have moved.
    eventually("the change is applied", lambda: log.status() and is_current())
    log.settles()
