"""Takes the example of docs/kubernetes/terraform.md through its life. hack/test-terraform provides the cluster.

Each test continues where the one before has ended.
"""

import base64
import json
import os
import pathlib
import random
import re
import subprocess
import time

import pytest
from botocore.exceptions import ClientError
from mock_aws import ADMIN_KEY, REGION, RIGHTS, MockAWS

ROOT = pathlib.Path(__file__).resolve().parents[2]
TOOLS = ROOT / ".build/terraform"
PAGE = (ROOT / "docs/kubernetes/terraform.md").read_text()
BUCKET = "example-orders-backup"
# A busy machine needs minutes to start five servers.
WAIT_SECONDS = 300


def run(*command, **options):
    result = subprocess.run(command, capture_output=True, text=True, **options)
    assert result.returncode == 0, f"{command}: {result.stdout}{result.stderr}"
    return result.stdout.strip()


def kubectl(*arguments, **options):
    return run("kubectl", "--namespace=shop", *arguments, **options)


def get(*arguments):
    return json.loads(kubectl("get", *arguments, "--output=json"))


def claims():
    return {claim["metadata"]["uid"] for claim in get("pvc")["items"] if "deletionTimestamp" not in claim["metadata"]}


def wait_until(what, condition):
    deadline = time.monotonic() + WAIT_SECONDS
    while not condition():
        assert time.monotonic() < deadline, f"waited {WAIT_SECONDS} s until {what}"
        time.sleep(1)


class Example:
    """The page's configuration, with an override file that points it to the test's cluster, images and AWS."""

    def __init__(self, folder, aws):
        self.folder = folder
        self.aws = aws
        # These replace the page's values, whose storage class exists only on EKS.
        self.values = {
            "access": {"type": "ClusterIP"},
            "users": [{"name": "alice", "actions": ["produce", "consume", "admin"]}, {"name": "ada@example.com"}],
            "acl": {"rules": [{"subject": "alice", "object": "**", "actions": ["produce", "consume", "admin"]}]},
            # Within the test's time, objects expire, and segments are merged into files that need several parts.
            "archive": {"endpoint": aws.url, "interval": "1s", "retention": "1m"},
            "log": {"maxStoreBytes": 12 << 20},
            "env": [
                {"name": "AWS_ENDPOINT_URL_STS", "value": aws.url},
                {"name": "AWS_EC2_METADATA_DISABLED", "value": "true"},
            ],
        }
        self.log = {
            "values": self.values,
            "operator_values": {"replicas": 1},
            "kubectl": ["kubectl", f"--kubeconfig={os.environ['KUBECONFIG']}"],
            "timeout_seconds": WAIT_SECONDS,
        }
        self.backup = {}
        (folder / "proglog").symlink_to(ROOT)
        (folder / "main.tf").write_text(re.search("```hcl\n(.*?)```", PAGE, re.S)[1])
        self.init()

    def init(self):
        self.tofu("init", f"-plugin-dir={TOOLS}/plugins")

    def providers(self):
        aws = {
            "access_key": ADMIN_KEY,
            "secret_key": ADMIN_KEY,
            "skip_metadata_api_check": True,
            "endpoints": dict.fromkeys(self.aws.services, self.aws.url),
            "s3_use_path_style": True,
            # With the default, an error in the mock looks like a hang.
            "max_retries": 3,
            # S3 Control puts the account before the endpoint's host. As a proxy, the mock gets every request anyway.
            "http_proxy": self.aws.url,
            "https_proxy": self.aws.url,
        }
        return {"aws": aws, "helm": {"kubernetes": {"config_path": os.environ["KUBECONFIG"]}}}

    def tofu(self, command, *arguments, status=0):
        override = {"provider": self.providers(), "module": {"log": self.log, "backup": self.backup}}
        (self.folder / "override.tf.json").write_text(json.dumps(override))
        with open(TOOLS / "tofu.log", "a+") as log:
            print("$ tofu", command, *arguments, file=log, flush=True)
            start = log.tell()
            result = subprocess.run(
                [TOOLS / "bin/tofu", command, "-no-color", *arguments],
                cwd=self.folder,
                env={"PATH": os.environ["PATH"], "HOME": self.folder, "AWS_EC2_METADATA_DISABLED": "true"},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
            log.seek(start)
            output = log.read()
        assert result.returncode == status, output
        return " ".join(output.split())

    def apply(self, status=0):
        return self.tofu("apply", "-auto-approve", status=status)

    def destroy(self, *arguments, status=0):
        kubectl("delete", "pod/client", "--ignore-not-found")
        output = self.tofu("destroy", "-auto-approve", *arguments, status=status)
        wait_until("all pods are gone", lambda: not get("pods", "--all-namespaces")["items"])
        return output

    def start_client(self, output="log"):
        """Starts a pod that knows only the module's outputs."""
        self.outputs = json.loads(self.tofu("output", "-json", output))
        tag = os.environ["IMAGE_TAG"]
        common = {"workingDir": "/user", "volumeMounts": [{"name": "user", "mountPath": "/user"}]}
        config = {"name": "LOGCTL_CONFIG", "value": "/user/logctl.yaml"}
        containers = [
            {"name": "logctl", "image": f"proglog/logd:{tag}", "command": ["logctl", "console"], "env": [config]},
            {"name": "tools", "image": f"proglog/tools:{tag}", "command": ["/bin/sleep", "infinity"]},
        ]
        spec = {
            "containers": [container | common for container in containers],
            "volumes": [{"name": "user", "secret": {"secretName": self.outputs["user_secrets"]["alice"]}}],
            "terminationGracePeriodSeconds": 1,
        }
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "client"}, "spec": spec}
        kubectl("replace", "--force", "--filename=-", input=json.dumps(pod))
        kubectl("wait", "pod/client", "--for=condition=Ready", f"--timeout={WAIT_SECONDS}s")

    def logctl(self, *arguments, input=""):
        tls = ["--tls-ca-file=ca.crt", "--tls-cert-file=tls.crt", "--tls-key-file=tls.key"]
        command = ["logctl", *arguments, f"--addr={self.outputs['grpc_address']}", *tls]
        return kubectl("exec", "-i", "client", "-c", "logctl", "--", *command, input=input)

    def verify_backup(self):
        keys = {"AWS_ACCESS_KEY_ID": ADMIN_KEY, "AWS_SECRET_ACCESS_KEY": ADMIN_KEY}
        environment = os.environ | keys | {"AWS_ENDPOINT_URL": self.aws.url, "AWS_REGION": REGION}
        return run(os.environ["LOGCTL"], "backup", "verify", f"s3://{BUCKET}", env=environment)


@pytest.fixture(scope="module")
def aws():
    [node] = get("nodes")["items"]
    mock = MockAWS(next(entry["address"] for entry in node["status"]["addresses"] if entry["type"] == "InternalIP"))
    yield mock
    mock.server.shutdown()


@pytest.fixture(scope="module")
def example(tmp_path_factory, aws):
    return Example(tmp_path_factory.mktemp("example"), aws)


@pytest.mark.parametrize(
    "module, variable, value, advice",
    [
        ("backup", "logs", ["orders"], "each as NAMESPACE/NAME"),
        ("backup", "oidc_provider_arn", "https://example.com", "Write the provider's ARN"),
        ("log", "name", "my.log", "Write up to 52 small letters"),
        ("log", "name", "other", "does not trust shop/other"),
        ("log", "values", ["replicas: 5"], "Write an object"),
        ("log", "values", {"fullnameOverride": "other"}, "set the variable name instead"),
    ],
    ids=["logs", "provider", "name", "trust", "values", "override"],
)
def test_a_mistake_stops_the_plan(example, monkeypatch, module, variable, value, advice):
    monkeypatch.setitem(getattr(example, module), variable, value)
    assert advice in example.tofu("plan", status=1)


def test_a_plan_needs_no_backup_values_or_kubectl(example, monkeypatch):
    monkeypatch.setattr(example, "log", {"backup": None, "values": {}, "kubectl": None})
    assert "Plan: 2 to add" in example.tofu("plan", "-target=module.log")


def test_an_apply_ends_with_a_ready_log(example):
    example.apply()
    assert get("plog/orders")["status"]["readyReplicas"] == 3


def test_the_outputs_lead_each_protocol_to_a_record(example):
    example.start_client()
    outputs = example.outputs
    assert example.logctl("produce", "first") == "0"
    tools = ["exec", "client", "-c", "tools", "--"]
    kcat = ["kcat", "-F", "kcat.conf", "-b", outputs["kafka_bootstrap_servers"]]
    assert kubectl(*tools, *kcat, "-C", "-t", "log", "-c", "1") == "first"
    curl = ["curl", "--cacert", "ca.crt", "--cert", "tls.crt", "--key", "tls.key", outputs["http_url"]]
    answer = json.loads(kubectl(*tools, *curl, "-X", "GET", "-d", '{"offset":0}'))
    assert base64.b64decode(answer["record"]["value"]) == b"first"
    assert outputs["user_secrets"] == {"alice": "orders-user-alice"}
    for name in outputs.keys() - {"user_secrets"}:
        assert f"| `{name}` | `{outputs[name]}` |" in PAGE


def test_a_plan_has_no_changes(example):
    assert "No changes." in example.tofu("plan", "-detailed-exitcode")


def test_only_the_servers_can_assume_the_role(aws):
    def assume(account, audience):
        token = kubectl("create", "token", account, f"--audience={audience}")
        role = aws.iam.get_role(RoleName=BUCKET)["Role"]["Arn"]
        aws.sts.assume_role_with_web_identity(RoleArn=role, RoleSessionName="test", WebIdentityToken=token)

    assume("orders-server", "sts.amazonaws.com")
    for account, audience in ("default", "sts.amazonaws.com"), ("orders-server", "other"):
        with pytest.raises(ClientError) as refusal:
            assume(account, audience)
        assert refusal.value.response["ResponseMetadata"]["HTTPStatusCode"] == 403


def test_five_servers_vote_after_an_apply(example):
    example.values["replicas"] = 5
    example.apply()
    assert [member["role"].lower() for member in get("plog/orders")["status"]["members"]] == ["voter"] * 5
    assert example.logctl("produce", "second") == "1"
    assert "No changes." in example.tofu("plan", "-detailed-exitcode")


def test_the_servers_use_each_right_of_the_role_and_no_other(example, aws):
    example.logctl("topics", "create", "bulk")
    example.logctl("topics", "create", "scrap")
    example.logctl("produce", "--topic=scrap", "a reason to merge")
    example.logctl("produce", "--topic=bulk", input="\n".join(random.randbytes(50_000).hex() for _ in range(400)))
    example.logctl("topics", "trim", "scrap", "--before=latest", "--yes")
    example.logctl("log", "merge")
    for kind in "DELETE uploadId", "POST uploadId", "DELETE", "GET":
        wait_until(f"a server sends {kind}", lambda kind=kind: aws.allowed[kind] or aws.denied)
    print(dict(aws.allowed))
    assert aws.denied == []
    rights = aws.rights(BUCKET)
    assert {action for action, _ in rights} == {RIGHTS[kind] for kind in aws.allowed}
    assert {resource for _, resource in rights} == {f"arn:aws:s3:::{BUCKET}", f"arn:aws:s3:::{BUCKET}/*"}


def test_volumes_and_backups_outlive_a_destroy(example, aws):
    before = claims()
    assert len(before) == 5
    output = example.destroy(status=1)
    assert "BucketNotEmpty" in output and output.count("Error: ") == 1
    assert claims() == before
    assert "the backup is sound" in example.verify_backup()
    assert all(aws.s3.get_public_access_block(Bucket=BUCKET)["PublicAccessBlockConfiguration"].values())
    assert aws.iam.list_roles()["Roles"] == []


def test_a_new_apply_has_the_records_again(example, aws):
    # From here on, nothing may expire under a restore.
    del example.values["archive"]["retention"]
    example.apply()
    example.start_client()
    assert example.logctl("consume") == "first\nsecond"
    assert aws.s3.get_bucket_versioning(Bucket=BUCKET)["Status"] == "Enabled"


def test_a_second_log_restores_the_backup_with_the_role(example, aws):
    restore = {"url": "${module.backup.url}", "region": "${module.backup.region}", "endpoint": aws.url}
    storage = {"retention": {"whenDeleted": "Delete"}}
    module = example.log | {
        "source": "./proglog/terraform/log",
        "namespace": "shop",
        "name": "copy",
        "backup": "${module.backup}",
        "install_operator": False,
        "depends_on": ["module.log"],
        "values": example.values | {"replicas": 1, "restore": restore, "storage": storage},
    }
    configuration = {"module": {"copy": module}, "output": {"copy": {"value": "${module.copy}"}}}
    (example.folder / "copy.tf.json").write_text(json.dumps(configuration))
    example.backup["logs"] = ["shop/orders", "shop/copy"]
    aws.denied.clear()
    example.init()
    example.apply()
    example.start_client("copy")
    assert example.logctl("consume") == "first\nsecond"
    assert aws.denied == []
    (example.folder / "copy.tf.json").unlink()


def test_a_log_that_is_not_ready_fails_the_apply_and_is_not_replaced(example, monkeypatch):
    before = get("plog/orders")["metadata"]["uid"]
    with monkeypatch.context() as patch:
        patch.setitem(example.values, "acl", {"configMap": "missing"})
        patch.setitem(example.log, "timeout_seconds", 30)
        assert "timed out waiting for the condition on proglogs/orders" in example.apply(status=1)
    example.apply()
    assert get("plog/orders")["metadata"]["uid"] == before


def test_an_apply_does_not_wait_for_a_hibernated_log_to_be_ready(example, monkeypatch):
    monkeypatch.setitem(example.values, "hibernated", True)
    example.apply()
    assert "Hibernated" in [condition["reason"] for condition in get("plog/orders")["status"]["conditions"]]


def test_a_destroy_deletes_volumes_and_backups_if_asked(example, aws):
    example.values["storage"] = {"retention": {"whenDeleted": "Delete"}}
    example.backup["force_destroy"] = True
    example.apply()
    example.destroy("-target=module.log")
    wait_until("the volumes are gone", lambda: not get("pvc,pv")["items"])
    assert aws.rights(BUCKET) and aws.s3.list_objects_v2(Bucket=BUCKET)["Contents"]
    example.destroy()
    assert aws.s3.list_buckets()["Buckets"] == []
