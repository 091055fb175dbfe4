"""The rows of doors.yaml: the documented ways to start a server, read from the manual and the shipped files."""

import ast
import dataclasses
import re
import shlex

import yaml

from doors_operator import render
from rights_support import ROOT

# These open no door. Without them, more rows share a server, and none has an archive elsewhere.
IGNORED = re.compile(
    r"retention-.*|archive-.*|local-bytes|merge-rate|log-.*|io-threads|data-dir|node-name|bootstrap|start-join-addrs"
)
# A part of a ProgLog's spec is a row if it has one of these fields.
DOOR_FIELDS = {"access", "service", "kafka", "schemaRegistry", "acl", "settings", "networkPolicy"}
NO_TLS = {"mode": "Disabled"}
USERS_FILE = "/etc/proglog/users.yaml"
# Two readers like the manual's mallory, whose denials name `*` and `log`.
DENIALS = "g, dan, staff\np, dan, *, consume, deny\ng, lou, staff\np, lou, log, consume, deny\n"


@dataclasses.dataclass
class Start:
    settings: dict
    # By their paths. The survey adds the certificates and keys that the settings name.
    files: dict = dataclasses.field(default_factory=dict)
    # The ports that Docker or Kubernetes opens to the outside.
    outside: str = ""
    # False: the operator has refused the spec.
    has_server: bool = True

    def __post_init__(self):
        self.settings = {name: value for name, value in self.settings.items() if not IGNORED.fullmatch(name)}

    def adding(self, flags, files=None, without=()):
        kept = {name: value for name, value in self.settings.items() if name not in without}
        return Start(kept | settings_of(flags), self.files | (files or {}))


def blocks(path):
    return re.findall(r"^ *```\w*\n(.*?)^ *```", (ROOT / path).read_text(), re.S | re.M)


def block(path, containing):
    return next(text for text in blocks(path) if containing in text)


def settings_of(flags):
    """As the values of logd's variables."""
    settings = {}
    for name, value in re.findall(r"--([\w-]+)(?:[= ](?!--)(\S+))?", " ".join(shlex.split(flags, comments=True))):
        settings[name] = f"{settings[name]};{value}" if name in settings else value or "true"
    return settings


def settings_in(text):
    return {
        name: (";" if name == "kafka-listener" else ",").join(value) if isinstance(value, list) else value
        for name, value in yaml.load(text, yaml.BaseLoader).items()
    }


def standalone(text):
    """With the manual's model and policy."""
    policy = block("docs/operating/security.md", "p, staff, **, consume, allow")
    settings = settings_in(text)
    model = block("docs/operating/security.md", "[matchers]")
    return Start(settings, {settings["acl-model-file"]: model, settings["acl-policy-file"]: policy})


def examples(text, secure):
    """Each start in a block of the manual, or the spec of a ProgLog. Flags alone are added to the server `secure`."""
    text = text.replace("\\\n", " ")
    if command := re.search(r"^(?:\$ )?logd( --.*)?$", text, re.M):
        # Of several servers, the first stands for all.
        yield Start(settings_of(command[1] or ""))
    elif text.startswith("--"):
        yield secure.adding(text, without=["kafka-port"] * ("port=9092" in text))
    elif re.search(r"^data-dir:", text, re.M):
        start = standalone(text)
        start.files[start.settings["acl-policy-file"]] += DENIALS
        yield start
    elif text.startswith("users:\n  ann:"):
        yield secure.adding(f"--kafka-users-file {USERS_FILE}", {USERS_FILE: text})
    elif text.startswith("services:"):
        for service in yaml.safe_load(text)["services"].values():
            yield Start(settings_of(shlex.join(service["command"])), outside=", ".join(service["ports"]))
    elif "DockerContainer(" in text:
        flags = ast.parse(re.search(r"with_command(\(.*?\))\n", text, re.S)[1].replace('f"', '"'), mode="eval")
        yield Start(settings_of(flags.body.value.format(port=9092)))
    elif resource := re.search(r"^kind: ProgLog\n.*?(?=^END|^---|\Z)", text, re.S | re.M):
        # A restore needs a backup, and then has the doors of the old spec.
        yield {name: value for name, value in yaml.safe_load(resource[0])["spec"].items() if name != "restore"}
    elif text.startswith("spec:") and DOOR_FIELDS & (spec := yaml.safe_load(text)["spec"]).keys():
        yield spec


def without_empty(values):
    """As the chart's templates do."""
    kept = {name: without_empty(value) if isinstance(value, dict) else value for name, value in values.items()}
    return {name: value for name, value in kept.items() if value not in (None, "", [], {})}


def with_rules(spec, *rules):
    return spec | {"acl": {"rules": [*spec.get("acl", {}).get("rules", []), *rules]}}


def reading(subject):
    return dict(subject=subject, object="**", actions=["consume"])


def chart():
    """Its defaults, and its example of a denial for dan. That of lou names `log`."""
    text = (ROOT / "charts/proglog/values.yaml").read_text()
    denial = yaml.safe_load(re.search(r"\{subject:.*effect: Deny}", text)[0])
    denials = denial | dict(subject="dan"), denial | dict(subject="lou", object="log")
    return with_rules(without_empty(yaml.safe_load(text)), reading("dan"), reading("lou"), *denials)


def first_pod(objects):
    """What the kubelet would start, with the same namespace in all rows."""
    ports = {}
    for service in objects("services"):
        if (kind := service["spec"].get("type", "ClusterIP")) != "ClusterIP":
            kind += " for some" * ("loadBalancerSourceRanges" in service["spec"])
            ports.setdefault(kind, set()).update(port["port"] for port in service["spec"]["ports"])
    outside = "; ".join(f"{kind} {', '.join(map(str, sorted(numbers)))}" for kind, numbers in sorted(ports.items()))
    if not objects("statefulsets"):
        return Start({}, outside=outside, has_server=False)
    template = objects("statefulsets")[0]["spec"]["template"]
    pod = template["spec"]
    container = pod["containers"][0]
    directories = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}
    files = {}
    for volume in pod["volumes"]:
        if "configMap" in volume:
            for found in objects("configmaps"):
                if found["metadata"]["name"] == volume["configMap"]["name"]:
                    files |= {f"{directories[volume['name']]}/{name}": text for name, text in found["data"].items()}
        for item in volume.get("downwardAPI", {}).get("items", []):
            annotation = item["fieldRef"]["fieldPath"].split("'")[1]
            files[f"{directories[volume['name']]}/{item['path']}"] = template["metadata"]["annotations"][annotation]
    variables = {"LOGD_NODE_NAME": "log-0", "POD_IP": "127.0.0.1"}
    for variable in container["env"]:
        if "value" in variable:
            variables[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda name: variables[name[1]], variable["value"])
    settings = settings_in(files.pop(settings_of(shlex.join(container["args"]))["config-file"]))
    for name, value in variables.items():
        if found := re.fullmatch("(?:LOGD|PROGLOG)_(.*)", name):
            settings[found[1].lower().replace("_", "-")] = value
    settings = {name: re.sub(r"\.row\d+\.", ".default.", value) for name, value in settings.items()}
    # The external listener serves only once the operator has learned an address for it.
    files[settings["kafka-addresses-file"]] = "members: {n1: 127.0.0.1:9094}\n"
    return Start(settings, files, outside)


def rows(folder):
    """Each start by its name: that of its file, with a number from the second on."""
    secure = standalone(block("docs/operating/standalone.md", "data-dir:"))
    passwords = {USERS_FILE: block("docs/using/kafka.md", "users:\n  ann:")}
    found = {
        "packaging/logd.yaml": Start(settings_in((ROOT / "packaging/logd.yaml").read_text())),
        "charts/proglog/values.yaml": chart(),
        "a bare ProgLog": {},
        # The manual has these in its prose, or they are one step away from an example.
        "a bare ProgLog without TLS": {"tls": NO_TLS},
        "a password file without certificates": Start(settings_of(f"--kafka-users-file {USERS_FILE}"), passwords),
        "login=password without certificates": Start(
            settings_of(f"--kafka-users-file {USERS_FILE} --kafka-listener name=a,port=9092,login=password"), passwords
        ),
        "a password file with --dev": Start(settings_of(f"--dev --kafka-users-file {USERS_FILE}"), passwords),
        "certificates with a registry, no gossip key and max-metric-series 0": secure.adding(
            "--registry-port 8081 --max-metric-series 0", without=["gossip-keyring-file"]
        ),
    }
    for path in sorted([ROOT / "README.md", *ROOT.glob("docs/**/*.md"), *ROOT.glob("manifests/samples/*")]):
        name = str(path.relative_to(ROOT))
        texts = blocks(path) if path.suffix == ".md" else [path.read_text()]
        for number, start in enumerate((start for text in texts for start in examples(text, secure)), 1):
            found[name if number == 1 else f"{name} {number}"] = start
    specs = {name: spec for name, spec in found.items() if isinstance(spec, dict)}
    specs |= {name: with_rules(spec, reading("staff")) for name, spec in specs.items() if spec.get("tls") != NO_TLS}
    return found | dict(zip(specs, map(first_pod, render(list(specs.values()), folder)), strict=True))
