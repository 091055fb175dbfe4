"""moto's S3 and STS with the bucket "backups", behind a check of signatures and, if asked for, faults.

    s3_server.py HOST [faulty]     prints its URL, then a line for each fault and each kind of request

The bucket begins with the files below the folder in OBJECTS. While the file in HARM exists, it names a harm (503, 403, hang, damage
or loss) and a pattern for the keys whose reads suffer it.
"""

import hashlib
import io
import itertools
import logging
import os
import pathlib
import re
import sys
import threading
import time

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from moto.server import create_backend_app
from werkzeug.serving import make_server
from werkzeug.wrappers import Request, Response

s3, sts = create_backend_app("s3"), create_backend_app("sts")
secrets = {"tester": "sesame"}
turns = {method: itertools.count() for method in ["GET", "PUT", "POST", "DELETE"]}
FAULTS = [None, "503", None, "slow", "half", None, "lost answer"] if "faulty" in sys.argv else [None]
# Seconds until a listing shows a new object.
LATENESS = 2 if "faulty" in sys.argv else 0
written = {}


def error(status, code):
    return Response(f"<Error><Code>{code}</Code><Message>said the test</Message></Error>", status)


def is_signed(request, body):
    """By botocore, which is what Amazon's own clients sign with."""
    key, region, names, signature = re.search(
        r"Credential=(\w+)/\d+/([^/]+)/.*SignedHeaders=([^,]+), ?Signature=(\w+)", request.headers["Authorization"]).groups()
    signed = AWSRequest(request.method, request.host_url[:-1] + request.environ["RAW_URI"], {n: request.headers[n] for n in names.split(";")})
    signed.context["timestamp"] = request.headers["x-amz-date"]
    auth = S3SigV4Auth(Credentials(key, secrets.get(key, "")), "s3", region)
    expected = auth.signature(auth.string_to_sign(signed, auth.canonical_request(signed)), signed)
    return signature == expected and request.headers["x-amz-content-sha256"] == hashlib.sha256(body).hexdigest()


def harm_to(key):
    try:
        harm, pattern = pathlib.Path(os.environ["HARM"]).read_text().split()
    except (KeyError, FileNotFoundError):
        return None
    return harm if re.search(pattern, key) else None


def without_the_newest(listing):
    def shown(match):
        key = re.search("<Key>(.*?)</Key>", match[0])[1]
        if harm_to(key) == "loss":
            return ""
        return match[0] if written.get(f"/backups/{key}", 0) + LATENESS <= time.monotonic() else ""

    return re.sub("<Contents>.*?</Contents>", shown, listing, flags=re.S)


@Request.application
def serve(request):
    fault = FAULTS[next(turns[request.method]) % len(FAULTS)]
    print(request.method, *sorted(request.args), fault or "", flush=True)
    if fault == "half" and request.method != "GET":
        request.stream.read((request.content_length or 0) // 2)
        request.environ["werkzeug.socket"].shutdown(2)
        return Response()
    body = request.get_data()
    environ = {**request.environ, "wsgi.input": io.BytesIO(body)}
    if fault == "503":
        return error(200, "InternalError") if request.method == "POST" else error(503, "SlowDown")
    if body.startswith(b"Action=AssumeRoleWithWebIdentity"):
        answer = Response.from_app(sts, environ, buffered=True)
        key, secret = (re.search(f"<{name}>(.*?)<", answer.get_data(True))[1] for name in ["AccessKeyId", "SecretAccessKey"])
        secrets[key] = secret
        return answer
    if not is_signed(request, body):
        return error(403, "SignatureDoesNotMatch")
    harm = harm_to(request.path) if request.method == "GET" else None
    if harm == "hang":
        print("hanging", flush=True)
        threading.Event().wait()
    if refusal := {"503": (503, "SlowDown"), "403": (403, "AccessDenied"), "loss": (404, "NoSuchKey")}.get(harm):
        return error(*refusal)
    time.sleep(0.3 if fault == "slow" else 0)
    written.setdefault(request.path, time.monotonic())
    if "list-type" in request.args:
        environ["QUERY_STRING"] += "&max-keys=20"
    answer = Response.from_app(s3, environ, buffered=True)
    if "list-type" in request.args:
        answer.set_data(without_the_newest(answer.get_data(True)))
    if harm == "damage":
        answer.set_data(answer.get_data()[::-1])
    if fault == "half":
        answer.response = [answer.get_data()[: len(answer.get_data()) // 2]]
    return error(500, "InternalError") if fault == "lost answer" else answer


if __name__ == "__main__":
    logging.getLogger("werkzeug").setLevel(logging.ERROR)
    assert s3.test_client().put("/backups").status_code == 200
    if folder := os.environ.get("OBJECTS"):
        for file in filter(pathlib.Path.is_file, pathlib.Path(folder).rglob("*")):
            assert s3.test_client().put(f"/backups/{file.relative_to(folder)}", data=file.read_bytes()).status_code == 200
    server = make_server(sys.argv[1], 0, serve, threaded=True)
    print(f"http://{sys.argv[1]}:{server.server_port}", flush=True)
    server.serve_forever()
