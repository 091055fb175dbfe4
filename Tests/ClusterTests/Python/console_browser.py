"""`logctl console` in headless Chromium, against a cluster with mutual TLS. ConsoleTests.swift starts the cluster and writes its rules.

SERVERS and BROKERS are its addresses, CERTIFICATES has those of `admin` and `ann`, and RECORDS is how many records a key is looked for among.
ARCHIVE is where the cluster keeps its backup.
"""

import http.client
import http.server
import json
import os
import re
import shlex
import shutil
import subprocess
import threading
import time
import unittest
import urllib.parse

import confluent_kafka
from playwright.sync_api import expect, sync_playwright

FOLDER = os.environ["CERTIFICATES"]
RECORDS = int(os.environ["RECORDS"])
PATIENCE = 90
MARKUP = "<img src=x onerror=alert(1)></td><script>alert(2)</script>"
expect.set_options(timeout=PATIENCE * 1000)
# These mostly wait for the page's next question, or for the first backup.
long = unittest.skipUnless(os.environ.get("PROGLOG_LONG_TESTS") == "1", "make test-long")


def command(user, *arguments):
    return [os.environ["LOGCTL"], *arguments, "--addr", os.environ["SERVERS"], "--timeout", str(PATIENCE), "--tls-ca-file", f"{FOLDER}/ca.pem",
            "--tls-cert-file", f"{FOLDER}/{user}.pem", "--tls-key-file", f"{FOLDER}/{user}-key.pem"]


def logctl(*arguments, lines=None):
    return subprocess.run(command("admin", *arguments), input=lines, check=True, text=True, stdout=subprocess.PIPE).stdout


def kafka(kind, **settings):
    return kind({"bootstrap.servers": os.environ["BROKERS"], "security.protocol": "ssl", "ssl.ca.location": f"{FOLDER}/ca.pem",
                 "ssl.certificate.location": f"{FOLDER}/admin.pem", "ssl.key.location": f"{FOLDER}/admin-key.pem",
                 **{name.replace("_", "."): value for name, value in settings.items()}})


def start_console(cleanup, user, *arguments):
    """Its address."""
    process = subprocess.Popen(command(user, "console", *arguments), stdout=subprocess.PIPE, text=True)
    cleanup(process.communicate)
    cleanup(process.terminate)
    return process.stdout.readline().strip()


def setUpModule():
    global browser, admin
    playwright = sync_playwright().start()
    unittest.addModuleCleanup(playwright.stop)
    browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
    unittest.addModuleCleanup(browser.close)
    admin = start_console(unittest.addModuleCleanup, "admin", "--allow-changes", "--archive-url", os.environ["ARCHIVE"])


class Console(unittest.TestCase):
    def open(self, address, **options):
        """A page on which no script may fail or open an alert."""
        page = browser.new_page(**options)
        page.set_default_timeout(PATIENCE * 1000)
        surprises = []
        page.on("pageerror", surprises.append)
        page.on("dialog", lambda dialog: (surprises.append(dialog.message), dialog.dismiss()))
        self.addCleanup(lambda: self.assertEqual(surprises, []))
        self.addCleanup(page.context.close)
        page.goto(address)
        return page

    def join(self, group, topic, client):
        consumer = kafka(confluent_kafka.Consumer, group_id=group, client_id=client, enable_auto_commit=False, auto_offset_reset="earliest")
        self.addCleanup(consumer.close)
        consumer.subscribe([topic])
        return consumer

    def read(self, consumer, count):
        self.assertEqual(len(consumer.consume(count, PATIENCE)), count)
        consumer.commit(asynchronous=False)

    def begin_transaction(self, name, topic):
        producer = kafka(confluent_kafka.Producer, transactional_id=name, transaction_timeout_ms=600_000)
        producer.init_transactions(PATIENCE)
        producer.begin_transaction()
        producer.produce(topic, b"not committed", partition=0)
        producer.flush(PATIENCE)
        self.addCleanup(producer.abort_transaction, PATIENCE)

    def test_one_record_is_found_by_its_key(self):
        logctl("topics", "create", "haystack", "--partitions", "4")
        producer = kafka(confluent_kafka.Producer, queue_buffering_max_messages=0, compression_type="lz4", linger_ms=50)
        for number in range(RECORDS):
            producer.produce("haystack", b'{"id":9007199254740993,"number":%d,"note":"%s"}' % (number, b"x" * 70), b"key-%d" % number,
                             headers={"source": b"test"} if number == 7 else None)
        self.assertEqual(producer.flush(600), 0)
        page = self.open(f"{admin}#/topics/haystack")
        rows = page.locator(".records tbody tr")
        expect(rows).to_have_count(50)
        page.get_by_role("button", name="Show more").click()
        expect(rows).to_have_count(100)

        # By keyboard alone. The record is among the oldest, so that all others are read first.
        page.keyboard.press("/")
        page.keyboard.type("key-7")
        start = time.monotonic()
        page.keyboard.press("Enter")
        # A program without optimization may need more than the minute after which a search stops.
        while "searched all" not in page.locator("#found[aria-busy=false]", has_text="searched").inner_text():
            page.get_by_role("button", name="Continue").click()
            expect(page.get_by_role("button", name="Continue")).to_have_count(0)
        expect(page.locator("#found")).to_contain_text(f"1 record · searched all {RECORDS:,} offsets")
        print(f"found one key among {RECORDS:,} records in {time.monotonic() - start:.1f} s; the page says:", page.inner_text("#found"))
        for _ in range(10):
            if not page.evaluate("document.activeElement.matches('.records button')"):
                page.keyboard.press("Tab")
        page.keyboard.press("Enter")
        record = page.get_by_role("dialog")
        expect(record.locator("pre")).to_contain_text('"id": 9007199254740993,')
        self.assertIn('{\n  "id": 9007199254740993,\n  "number": 7,', record.locator("pre").inner_text())
        expect(record).to_contain_text(re.compile("Headers.*source.*test"))

        # Somebody else's console opens the same record.
        record.get_by_role("button", name="Share").click()
        page.goto(start_console(self.addCleanup, "admin", *shlex.split(page.inner_text("#command"))[2:]))
        expect(record.locator("pre")).to_contain_text('"number": 7,')
        page.keyboard.press("Escape")
        expect(record).to_have_count(0)

    @long
    def test_a_search_can_be_stopped_and_continued(self):
        logctl("topics", "create", "words")
        logctl("produce", "--topic", "words", "one", "two", "three")
        page = self.open(f"{admin}#/topics")
        held = []
        page.route("**/records", lambda route: held.append(route), times=1)
        page.goto(f"{admin}#/topics/words?text=t&from=offset&offset=1")
        expect(page.get_by_role("progressbar")).to_have_attribute("max", "2")
        with page.expect_event("requestfailed"):
            page.get_by_role("button", name="Stop").click()
        held[0].abort()
        page.get_by_role("button", name="Continue").click()
        expect(page.locator(".records td.value")).to_have_text(["two", "three"])
        page.goto(f"{admin}#/topics/words?from=time&time=2100-01-01T00:00:00Z")
        expect(page.locator(".empty")).to_contain_text("none from that position on")
        page.goto(f"{admin}#/topics/words?live=1")
        expect(page.locator(".records td.value")).to_have_text(["three", "two", "one"])
        logctl("produce", "--topic", "words", "four")
        expect(page.locator(".records td.value")).to_have_text(["four", "three", "two", "one"])

    @long
    def test_lag_grows_and_shrinks(self):
        logctl("topics", "create", "jobs", "--partitions", "2")
        logctl("produce", "--topic", "jobs", "--partition", "1", "first")
        consumer = self.join("workers", "jobs", "worker-1")
        self.read(consumer, 1)
        page = self.open(f"{admin}#/groups/workers")

        def await_lag(lag):
            expect(page.locator("#lag")).to_have_text(lag)
            expect(page.locator(".legend")).to_have_text(f"jobs {lag}")

        await_lag("0")
        expect(page.get_by_role("table", name="Members")).to_contain_text(re.compile("worker-1.*jobs 0–1"))
        logctl("produce", "--topic", "jobs", "--partition", "1", lines="job\n" * 400)
        await_lag("400")
        self.read(consumer, 300)
        await_lag("100")
        heights = [100 - float(y) for y in re.findall(r",([\d.]+)h0", page.get_attribute(".plot path", "d"))]
        self.assertEqual(list(dict.fromkeys(heights)), [0, 100, 25])
        self.assertLessEqual({"0", "400", "now"}, set(page.locator(".plot text").all_text_contents()))

    def test_a_team_sees_only_its_own(self):
        for team in "shop", "staff":
            logctl("topics", "create", f"{team}.data")
            logctl("produce", "--topic", f"{team}.data", f"{team} secret")
        # The shop's group reads a topic of each team.
        consumer = self.join("shop.readers", "shop.data", "reader")
        consumer.subscribe(["shop.data", "staff.data"])
        self.read(consumer, 2)
        logctl("groups", "reset", "staff.readers", "--topic", "staff.data", "--to", "earliest")
        for team in "shop", "staff":
            self.begin_transaction(f"{team}.writer", f"{team}.data")
        ann = start_console(self.addCleanup, "ann", "--allow-changes")
        page, everything = self.open(ann), self.open(admin)
        answers = []
        page.on("requestfinished", answers.append)
        for view, own in [("topics", "shop.data"), ("groups", "shop.readers"), ("groups/shop.readers", "shop.data 0"),
                          ("transactions", "shop.data 0 from offset 1")]:
            everything.goto(f"{admin}#/{view}")
            expect(everything.locator("main")).to_contain_text(own.replace("shop", "staff"))
            page.goto(f"{ann}#/{view}")
            expect(page.locator("main")).to_contain_text(own)
        self.assertEqual([request.url for request in list(answers) if request.resource_type == "fetch" and "staff" in request.response().text()], [])
        for view in "topics/staff.data", "groups/staff.readers":
            page.goto(f"{ann}#/{view}")
            expect(page.get_by_role("alert")).to_contain_text(f"ann not permitted to consume to {view.split('/')[1]}")
        page.goto(f"{ann}#/backups")
        expect(page.locator("main")).to_contain_text("for administrators")
        page.goto(f"{ann}#/topics/shop.data")
        expect(page.locator(".records td.value")).to_have_text(["shop secret"])
        page.get_by_role("button", name="Produce record").click()
        page.get_by_role("button", name="Produce", exact=True).click()
        expect(page.get_by_role("alert")).to_contain_text("ann not permitted to produce to shop.data")

    def test_markup_stays_text_and_fits_a_phone(self):
        logctl("topics", "create", "markup")
        producer = kafka(confluent_kafka.Producer)
        producer.produce("markup", b"\0\xff\x10binary", b"\0\0\0\7")
        producer.produce("markup", json.dumps({MARKUP: MARKUP}), MARKUP, headers={MARKUP: MARKUP})
        producer.flush(PATIENCE)
        self.read(self.join(MARKUP, "markup", MARKUP), 2)
        self.begin_transaction(MARKUP, "markup")
        quoted = urllib.parse.quote(MARKUP, safe="")
        page = self.open(admin, viewport={"width": 390, "height": 800}, color_scheme="dark")
        for view, where, times in [("groups", "main", 1), (f"groups/{quoted}", "main", 4), ("transactions", "main", 1),
                                   (f"topics/markup?text={quoted}", ".records", 3), ("topics/markup?open=0-1", "dialog", 5)]:
            page.goto(f"{admin}#/{view}")
            expect(page.locator(where)).to_contain_text(re.compile(".*".join([re.escape(MARKUP)] * times), re.S))
            self.assertEqual(page.locator("body img, body script").count(), 0, view)
            self.assertEqual(page.evaluate("document.documentElement.scrollWidth"), 390, view)
        page.goto(f"{admin}#/topics/markup?key=00000007&hex=1")
        page.locator(".records tbody tr", has_text="00 ff 10").click()
        expect(page.locator("dialog pre")).to_contain_text("00 ff 10 62 69 6e 61 72  ...binar")

    @long
    def test_changes(self):
        page = self.open(f"{admin}#/topics")
        dialog = page.get_by_role("dialog")
        page.get_by_role("button", name="Create topic").click()
        for label, text in [("Name", "made"), ("Partitions", "2"), ("Retention by age", "a week")]:
            dialog.get_by_label(label).first.fill(text)
        page.keyboard.press("Enter")
        expect(dialog.get_by_role("alert")).to_contain_text("'a week' is not a time")
        dialog.get_by_label("Retention by age").fill("7d")
        page.keyboard.press("Enter")
        page.get_by_role("button", name="Produce record").click()
        self.assertEqual(json.loads(logctl("topics", "describe", "made", "--format", "json"))["retention_milliseconds"], 7 * 86_400_000)
        for name, text in [("key", "k"), ("value", "größe"), ("headers", "a=b=c")]:
            dialog.locator(f"[name={name}]").fill(text)
        dialog.get_by_role("button", name="Produce").click()
        expect(dialog).to_contain_text("Produced to partition 0, offset 0")
        self.assertEqual(logctl("consume", "--topic", "made", "--print", "key"), "k\tgröße\n")

        def lag():
            return json.loads(logctl("groups", "describe", "replay", "--format", "json"))["lag"]

        logctl("groups", "reset", "replay", "--topic", "made", "--to", "latest")
        page.goto(f"{admin}#/groups/replay")
        page.get_by_role("button", name="Reset offsets").click()
        dialog.get_by_role("button", name="Preview").click()
        expect(dialog.get_by_role("table")).to_contain_text("reads 1 again")
        self.assertEqual(lag(), 0)
        logctl("produce", "--topic", "made", "--key", "k", "second")
        logctl("groups", "reset", "replay", "--topic", "made", "--to", "latest")
        dialog.get_by_role("button", name="Reset 2 partitions").click()
        expect(dialog.get_by_role("alert")).to_contain_text("has moved in partition 0 since the preview")
        dialog.get_by_role("button", name="Preview").click()
        dialog.get_by_role("button", name="Reset 2 partitions").click()
        expect(dialog).to_contain_text("The group was reset")
        self.assertEqual(lag(), 2)

    def test_another_origin_changes_nothing(self):
        logctl("topics", "create", "guarded")
        logctl("groups", "reset", "guards", "--topic", "guarded", "--to", "earliest")
        changes = {"produce": {"topic": "guarded", "value": "", "headers": []},
                   "create-topic": {"name": "intruder", "partitions": 1, "cleanup": "delete"},
                   "reset-group": {"group": "intruders", "topic": "guarded", "moves": [{"partition": 0, "new": 0}]}}

        def made():
            return ["intruder" in logctl("topics", "list"), "intruders" in logctl("groups", "list"), logctl("consume", "--topic", "guarded") != ""]

        class Blank(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_error(404)

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Blank)
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        # It knows even the secret, and differs only by its port.
        page = self.open(f"http://127.0.0.1:{server.server_port}/")
        for path, change in changes.items():
            with page.expect_response(admin + path) as plain:
                page.evaluate("([url, body]) => fetch(url, {method: 'POST', mode: 'no-cors', body}).catch(String)", [admin + path, json.dumps(change)])
            self.assertEqual(plain.value.status, 403)
            self.assertIn("Failed to fetch", page.evaluate(
                "([url, body]) => fetch(url, {method: 'POST', headers: {'Content-Type': 'application/json'}, body}).then(() => '', String)",
                [admin + path, json.dumps(change)]))
        with page.expect_console_message(lambda message: "frame-ancestors" in message.text):
            page.evaluate("src => { document.body.append(Object.assign(document.createElement('iframe'), {src})) }", admin)

        def post(console, path, host=None, origin=None):
            """As a browser that sends no Sec-Fetch-Site."""
            url = urllib.parse.urlsplit(console)
            connection = http.client.HTTPConnection(url.netloc)
            self.addCleanup(connection.close)
            host = host or url.netloc
            connection.request("POST", url.path + path, json.dumps(changes[path]),
                               {"Host": host, "Origin": origin or f"http://{host}", "Content-Type": "application/json"})
            return connection.getresponse().status

        read_only = start_console(self.addCleanup, "admin")
        for path in changes:
            self.assertEqual([post(read_only, path), post(admin, path, origin=page.url[:-1]), post(admin, path, host="rebound.test")], [403] * 3)
        self.assertEqual(made(), [False] * 3)
        self.assertEqual([post(admin, path) for path in changes], [200] * 3)
        self.assertEqual(made(), [True] * 3)

    @long
    def test_the_cluster_and_its_backups(self):
        logctl("produce", "in the log")
        page = self.open(f"{admin}#/cluster")
        expect(page.get_by_role("table", name="Servers")).to_contain_text("leader")
        expect(page.locator(".records td.value")).to_have_text(["in the log"])
        page.get_by_role("link", name="Backups").click()
        expect(page.locator(".stats")).to_contain_text("Working")
        expect(page.get_by_role("table", name="Periods").locator("tbody tr")).to_have_count(1)


if __name__ == "__main__":
    unittest.main()
