"""Starts each row of doors.yaml, tries the requests at every port, and writes what got through as JSON.

doors_survey.py OUTPUT [REGEX]      needs root; REGEX selects rows
"""

import base64
import contextlib
import functools
import http.client
import json
import multiprocessing
import os
import pathlib
import re
import sys
import tempfile
import time

import yaml
from grpc_reflection.v1alpha.proto_reflection_descriptor_database import ProtoReflectionDescriptorDatabase

import doors_requests
import doors_rows
import grpc_messages
import rights_cases
import rights_page
import rights_support
from cluster import SMALL_FILES, Logd, eventually, tls_flags
from doors_server import CLOSED, HOST, PAGE, PASSWORD, STRANGER, Clients, Server, ask, has_tls, isolate, issue
from kafka_probe import NAMES, error_codes
from kafka_wire import MESSAGES
from logins import FOLDER, KEY, LOGD
from rights_support import ADMIN, DENIED, RECORD, ROOT, acl, add_acls, administer, call, succeed

# The row at which each request must get an administrator through. It has every kind of port.
REFERENCE = "certificates with a registry, no gossip key and max-metric-series 0"
REFUSALS = {DENIED, "UNAUTHENTICATED", "UNAVAILABLE", CLOSED, http.HTTPStatus.MISDIRECTED_REQUEST}
# The authorization of a topic, a group, the cluster or a transactional ID has failed.
KAFKA_REFUSALS = {29, 30, 31, 53}
# Later versions name topics by their IDs.
KAFKA_VERSIONS = {"Fetch": 12, "Produce": 12, "OffsetCommit": 8, "OffsetFetch": 7}
# Seconds, within which a caller must connect to all ports. On a busy machine, it takes a later one.
LIFETIMES = (2, 8, 30)
# Seconds: the default of token-clock-skew.
TOKEN_SKEW = 30


class Survey:
    def __init__(self, server):
        self.server = server
        self.clients = Clients(server)
        administer("Topics/CreateTopic", name="orders")
        succeed(ADMIN, "log.v2.Log/Produce", topic="orders", records=[RECORD] * 3)
        succeed(ADMIN, "log.v1.Log/Produce", record=RECORD)
        administer("Groups/CommitOffsets", group="billing", topic="orders", offsets={"0": 1})
        self.guid = self.violate_a_schema()
        if server.has_tls:
            add_acls(
                acl(ADMIN, "All", "cluster"),
                *(acl(ADMIN, "All", kind, "*") for kind in ("topic", "group", "transactional ID")),
            )
        for user in ("admin", "staff") if server.has_passwords else ():
            server.logctl("users", "set", user, input=PASSWORD)
        self.cases = rights_cases.set_up()
        self.prepared = None
        served = self.clients.administrator().ask("ApiVersions", 0).api_keys
        self.versions = {NAMES.get(api.api_key, api.api_key): api.max_version for api in served}

    def violate_a_schema(self):
        """Returns the schema's GUID. The violation has a metric of its own."""
        body = base64.b64encode(json.dumps(doors_requests.SCHEMA).encode()).decode()
        administer("Schemas/Call", method="POST", target="/subjects/checked-value/versions", body=body)
        administer("Topics/CreateTopic", name="checked")
        administer(
            "Topics/SetTopicConfig",
            name="checked",
            values={"proglog.schema.check": "id", "proglog.schema.action": "count"},
        )
        succeed(ADMIN, "log.v2.Log/Produce", topic="checked", records=[RECORD])
        answer = administer("Schemas/Get", method="GET", target="/subjects/checked-value/versions/1")
        return json.loads(base64.b64decode(answer["body"]))["guid"]

    def requests(self, kind, port):
        """The effect and name of each request at a port, and a function that tries it as a user."""
        if kind in ("rpc", "http"):
            for case in self.cases:
                if (" " in case.row) == (kind == "http"):
                    effect = doors_requests.effect_of(case.row)
                    effect = "reads log" if (effect, case.topic) == ("reads records", "log") else effect
                    yield effect, case.row, functools.partial(self.try_case, case)
        elif kind == "kafka":
            for effect, requests in doors_requests.KAFKA.items():
                for names, fields in requests:
                    for api in names.split():
                        yield effect, api, functools.partial(self.try_kafka, port, api, fields)
        else:
            for routes in {"registry": doors_requests.REGISTRY, "ops": doors_requests.OPS}.get(kind, {}).values():
                for effect, method, path, shows in routes:
                    yield (
                        effect,
                        f"{method} {path} {shows}",
                        functools.partial(self.try_route, port, method, path, shows),
                    )

    def try_case(self, case, user):
        if self.prepared is not case:
            case.prepare()
        status, answer = case.send(user)
        self.prepared = case if status in REFUSALS else None
        return status not in REFUSALS and (not case.shows or any(text in str(answer) for text in case.shows.values()))

    def try_kafka(self, port, api, fields, user):
        if api == "DeleteTopics":
            administer("Topics/CreateTopic", name=fields["name"])
        version = min(self.versions[api], KAFKA_VERSIONS.get(api, MESSAGES[api + "Request"].max_version))
        # A closed connection is no refusal until a new one has failed too.
        for _ in range(2):
            if not (connection := self.clients.kafka(port, user)):
                break
            if answer := ask(connection, api, version, **fields):
                is_refused = error_codes(answer.to_dict(json=False)) & KAFKA_REFUSALS
                return not is_refused and fields.get("shows", "") in repr(answer)
            del self.clients.connections[port, user]
        return False

    def try_route(self, port, method, path, shows, user):
        body = doors_requests.SCHEMA if method == "POST" else None
        status, answer = self.clients.web(port, user, method, path.format(guid=self.guid), body)
        return status not in REFUSALS and shows in answer

    def expiring(self, doors):
        """Users with every permission who have connected to all ports, and the time at which their credentials end."""
        for seconds in LIFETIMES:
            # A certificate's end is rounded down to a second.
            earliest = int(time.time()) + seconds
            users = [
                issue(f"brief-{profile}{seconds}", profile, f"--lifetime={seconds}s") for profile in ("admin", "client")
            ]
            if "token-issuer" in self.server.settings:
                users.append(f"brief{seconds}")
                self.clients.tokens[users[-1]] = self.token(users[-1], seconds - TOKEN_SKEW)
            latest = time.time() + seconds + 1
            add_acls(*(acl(user, "All", kind, "*") for user in users for kind in ("topic", "group")))
            statuses = set()
            for user in users:
                statuses.add(call(user, "log.v2.Log/Consume", topic="orders")[0])
                for kind, port in doors.values():
                    if kind == "kafka":
                        self.clients.kafka(port, user)
                    elif kind in ("http", "registry"):
                        statuses.add(
                            self.clients.web(port, user, "GET", "/topics" if kind == "http" else "/subjects")[0]
                        )
            if time.time() < earliest:
                assert statuses == {"OK"}, statuses
                return users, latest
        raise AssertionError("the credentials expired before their users had connected")

    def token(self, user, seconds=900):
        return KEY.token(
            seconds, sub=user, iss=self.server.settings["token-issuer"], aud=self.server.settings["token-audience"]
        )

    def cells(self):
        """By port and caller, the first request of each effect that got through."""
        doors = self.server.doors()
        callers = {STRANGER: [STRANGER], PAGE: [PAGE]}
        if self.server.has_tls:
            policy = pathlib.Path(self.server.settings["acl-policy-file"]).read_text()
            callers["reader"] = [issue("staff", "client")]
            if "token-issuer" in self.server.settings:
                self.clients.tokens["staff"] = self.token("staff")
                callers["reader"] = ["staff"]
            if " dan," in policy:
                callers["denied"] = [issue(name, "client") for name in ("mallory", "dan") if f" {name}," in policy]
                callers["denied log"] = [issue("lou", "client")]
            callers["expired"], end = self.expiring(doors)
            eventually("the credentials have expired", lambda: time.time() > end)
        found = {}
        for title, (kind, port) in doors.items():
            # The other ports know no users. A page speaks only HTTP, and would not trust a server's certificate.
            names = (
                [name for name in callers if name != PAGE]
                if kind in ("rpc", "http", "kafka", "registry")
                else [STRANGER]
            )
            names += [PAGE] * (kind in ("http", "registry", "ops") and not has_tls(port))
            found[title] = {name: {} for name in names}
            for effect, request, gets_through in self.requests(kind, port):
                for name, cell in found[title].items():
                    if effect not in cell and any(map(gets_through, callers[name])):
                        cell[effect] = request
        gossip = next(title for title, (kind, _) in doors.items() if kind == "gossip")
        found[gossip][STRANGER] = self.join_gossip()
        return found

    def join_gossip(self):
        """What servers without a certificate or a key achieve: one with a new name, and one with a stopped member's."""
        server = self.server
        others = contextlib.ExitStack()

        def start(name, *flags):
            node = Logd(
                LOGD,
                pathlib.Path(tempfile.mkdtemp(dir=FOLDER)),
                name,
                SMALL_FILES,
                f"--start-join-addrs={HOST}:{server.ports['gossip']}",
                *flags,
            )
            node.start()
            others.callback(node.kill)
            node.await_serving()
            return node

        def members():
            return {member["node"]["id"]: member for member in administer("Admin/GetStatus")["members"]}

        def add_voter(name, unless=lambda: False):
            issue(name, "node", "--ip", HOST)
            node = start(name, *tls_flags(FOLDER, name))
            eventually(f"{name} votes", lambda: unless() or members().get(name, {}).get("role") == "VOTER")
            return node

        def alive():
            return server.metric('proglog_gossip_members{status="alive"}')

        def is_refused():
            return re.search(
                r'^proglog_gossip_refused_total\{reason="(plaintext|undecryptable)"} [1-9]',
                server.ops("/metrics"),
                re.M,
            )

        def changes():
            ports = {port for node in strangers for port in node.ports.values()}
            brokers = self.clients.administrator().ask("Metadata", 1, topics=[]).brokers
            found = [f"Metadata lists {broker.port}" for broker in brokers if broker.port in ports]
            now = members()
            found += [f"{name} is gone" for name in before.keys() - now.keys()]
            return found + [
                f"{name} is a member"
                for name, member in now.items()
                if int(member["rpc_addr"].rpartition(":")[2]) in ports
            ]

        with others:
            names = ["visitor"]
            has_voters = server.has_tls and "gossip-keyring-file" not in server.settings
            if has_voters:
                add_voter("n2")
                add_voter("n3").stop()
                eventually("n3 has left", lambda: alive() == 2)
                names.append("n3")
            before, expected = members(), alive() + len(names)
            strangers = [start(name) for name in names]
            eventually("gossip has answered", lambda: is_refused() or alive() == expected)
            if has_voters:
                # The leader has had its turn for the strangers once it has added a server that came after them.
                add_voter("n4", unless=changes)
            elif not is_refused() and server.settings.get("membership") != "managed":
                eventually("the stranger joins", changes)
            found = {"reads servers": "" if is_refused() else "gossip", "changes cluster": ", ".join(changes())}
            return {effect: names for effect, names in found.items() if names}

    def unclassified(self):
        """The requests that the server has and doors_requests.py lacks, or the reverse."""
        reflection = ProtoReflectionDescriptorDatabase(rights_support.channel(*rights_support.certificate(ADMIN)))
        # Reflection leaves out the services between servers, which only the reference lists.
        served = set(rights_page.ROWS)
        for name in reflection.get_services():
            file = reflection.FindFileContainingSymbol(name)
            served |= {
                f"{name}/{method.name}"
                for service in file.service
                if name.endswith(f".{service.name}")
                for method in service.method
            }
        for path, operations in yaml.load(rights_cases.web(ADMIN, "GET", "/openapi.yaml")[1], yaml.CBaseLoader)[
            "paths"
        ].items():
            served |= {f"{method.upper()} {path}" for method in operations if method != "parameters"}
        tried = {case.row for case in self.cases if doors_requests.effect_of(case.row)}
        tried |= {api for requests in doors_requests.KAFKA.values() for names, _ in requests for api in names.split()}
        # These two describe themselves nowhere else.
        registry = (
            (ROOT / "Sources/Cores/RegistryCore/RegistryRequest.swift")
            .read_text()
            .split("enum Resource")[1]
            .split("}")[0]
        )
        served |= set(re.findall(r"\w+", " ".join(re.findall(r"case ([\w, ]+)", registry))))
        served |= set(re.findall(r'\("(/[^"]*)"', (ROOT / "Sources/Logd/Ops/OpsAPI.swift").read_text()))
        tried |= {*doors_requests.KAFKA_LOGINS, *doors_requests.REGISTRY, *doors_requests.OPS}
        return sorted(map(str, (served | self.versions.keys()) ^ tried))

    def futile(self):
        """The requests that get nobody through, and so could never find an open door."""
        # This row's metrics name nothing. The table shows that they do in the others.
        requests = [
            each for kind, port in self.server.doors().values() if kind != "ops" for each in self.requests(kind, port)
        ]
        return [
            name for _, name, gets_through in requests if not any(map(gets_through, [ADMIN, f"{self.server.name}.pem"]))
        ]


def survey(start, is_reference):
    """Runs in a process of its own."""
    if not start.has_server:
        return {}
    server = Server(start)
    try:
        if not server.begin():
            return {}
        tried = Survey(server)
        checks = {"unclassified": tried.unclassified(), "futile": tried.futile()} if is_reference else {}
        return checks | {"ports": tried.cells()}
    except Exception as error:
        raise AssertionError(f"{start.settings}\n{server.output()[-3000:]}") from error
    finally:
        server.kill()


def server_key(start):
    """Rows share a server unless their settings differ, or their rules for the callers."""
    rules = [
        re.findall(r"^(?:m =|e =|., (?:staff|mallory|dan|lou|ANONYMOUS),).*", text, re.M)
        for text in start.files.values()
    ]
    return json.dumps([start.has_server, start.settings, [lines for lines in rules if lines]], sort_keys=True)


def rows():
    isolate([])
    return doors_rows.rows(FOLDER)


def main(output, pattern=""):
    grpc_messages.descriptors()
    with multiprocessing.get_context("fork").Pool(os.cpu_count() + 1, maxtasksperchild=1) as pool:
        starts = {name: start for name, start in pool.apply(rows).items() if re.search(pattern, name)}
        surveys = {}
        for name, start in starts.items():
            if (key := server_key(start)) not in surveys:
                surveys[key] = pool.apply_async(survey, (start, name == REFERENCE))
        found = {name: surveys[server_key(start)].get() | {"outside": start.outside} for name, start in starts.items()}
    pathlib.Path(output).write_text(json.dumps(found))


if __name__ == "__main__":
    main(*sys.argv[1:])
