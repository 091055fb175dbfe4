"""A provisioner of volumes for Kind, with classes like those of a cloud."""

import threading

from kind_cluster import POLL_SECONDS, apply, get, kubectl, on_node, resource, workers

NAME = "proglog.io/test"
SELECTED_NODE = "volume.kubernetes.io/selected-node"
# All workers have this folder in common: see kind.yaml.
SHARED_FOLDER = "/var/local/shared"
# The volumes of the first class follow their pods. Those of the others stay on one node, and the last needs a new pool.
MOVABLE = "movable"
PINNED = "pinned"
OF_NEW_POOL = "of-new-pool"
NEW_POOL = dict(pool="new")


class Provisioner(threading.Thread):
    """Creates a volume for each claim that has a node, and deletes those that Kubernetes gives up. It resizes none."""

    def __init__(self):
        super().__init__(daemon=True)
        self.stopping = threading.Event()
        self.served = set()

    def __enter__(self):
        fields = dict(provisioner=NAME, volumeBindingMode="WaitForFirstConsumer", allowVolumeExpansion=True)
        classes = (MOVABLE, PINNED, OF_NEW_POOL)
        apply(*(resource("StorageClass", name, "storage.k8s.io/v1", **fields) for name in classes))
        self.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.join()
        on_node(workers()[0], f"rm -rf {SHARED_FOLDER}/*")

    def run(self):
        while not self.stopping.wait(2 * POLL_SECONDS):
            for found in get("pvc,pv")["items"]:
                annotations = found["metadata"].get("annotations", {})
                if found["kind"] == "PersistentVolume":
                    if annotations.get("pv.kubernetes.io/provisioned-by") == NAME:
                        self.reclaim(found)
                elif SELECTED_NODE in annotations and found["metadata"]["uid"] not in self.served:
                    self.provide(found, annotations[SELECTED_NODE])

    def reclaim(self, volume):
        if volume["status"]["phase"] == "Released" and volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete":
            kubectl("delete", "pv", volume["metadata"]["name"], "--wait=false", "--ignore-not-found")

    def provide(self, claim, node):
        kind = claim["spec"]["storageClassName"]
        if kind == OF_NEW_POOL and not NEW_POOL.items() <= get("node", node)["metadata"]["labels"].items():
            return
        self.served.add(claim["metadata"]["uid"])
        name = f"pvc-{claim['metadata']['uid']}"
        on_node(node, f"mkdir -m 777 {SHARED_FOLDER}/{name}")
        key, value = ("kubernetes.io/os", "linux") if kind == MOVABLE else ("kubernetes.io/hostname", node)
        term = dict(matchExpressions=[dict(key=key, operator="In", values=[value])])
        spec = dict(
            capacity=claim["spec"]["resources"]["requests"],
            accessModes=["ReadWriteOnce"],
            storageClassName=kind,
            persistentVolumeReclaimPolicy="Delete",
            claimRef={field: claim["metadata"][field] for field in ("namespace", "name", "uid")},
            nodeAffinity=dict(required=dict(nodeSelectorTerms=[term])),
            hostPath=dict(path=f"{SHARED_FOLDER}/{name}"),
        )
        volume = resource("PersistentVolume", name, "v1", spec=spec)
        volume["metadata"]["annotations"] = {"pv.kubernetes.io/provisioned-by": NAME}
        apply(volume)
