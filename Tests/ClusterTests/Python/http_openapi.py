"""Runs schemathesis against the OpenAPI file that a new logd offers, once for each setting of --http-values. Fails if it finds anything.

usage: http_openapi.py LOGD LOGCTL SEED EXAMPLES
EXAMPLES is the number of random requests for each operation, beside those that cover the bounds of each schema.
"""

import os
import pathlib
import subprocess
import sys

from http_support import Server

HERE = pathlib.Path(__file__).resolve().parent
# JSON, text, other bytes, and what could break an event's line.
LINES = b'a:{"price": 19.90}\nb:plain\n\xff:\xff\nc:null\nd:[1,\r2]\ne:\n'


def main(logd, logctl, seed, examples):
    for values in ("base64", "text"):
        with Server((logd, logctl), "--http-values", values) as server:
            server.logctl("topics", "create", "orders", "--partitions", "3")
            server.logctl("topics", "create", "prices", "--cleanup", "compact")
            for topic in ("orders", "prices"):
                server.logctl("produce", "--topic", topic, "--partition", "0", "--key-separator", ":", "--header", "source=shop", input=LINES)
            server.logctl("produce", input=LINES)
            for queue in ("shipping", "billing"):
                assert server.request("PUT", f"/queues/{queue}", '{"topics": ["orders", "log"]}').status == 200
            # In the server's folder, so that nothing is left that could change the next run.
            status = subprocess.run(
                [pathlib.Path(sys.executable).with_name("schemathesis"), "--config-file", HERE / "schemathesis.toml", "run",
                 f"http://{server.addresses['http_addr']}/openapi.yaml", "--checks", "all", "--seed", seed, "--max-examples", examples],
                cwd=server.folder.name, env=os.environ | {"SCHEMATHESIS_HOOKS": str(HERE / "schemathesis_hooks.py"), "PYTHONDONTWRITEBYTECODE": "1"}).returncode
            if status != 0 or server.process.poll() is not None:
                sys.exit(f"failed with --http-values {values}; repeat it with: make release-check STAGES=openapi SEED={seed} EXAMPLES={examples}")


main(*sys.argv[1:])
