"""The console on a store without hosts: console_test.py BIN [TEST...], from the repository's root."""

import base64
import http.client
import json
import os
import shutil
import subprocess
import sys
import time
import unittest
from contextlib import closing
from pathlib import Path
from urllib.parse import urlsplit

from browser import MARKUP, Browser, Keys, serve
from kazoo.client import KazooClient

sys.path.insert(0, "deploy")
import cluster as deploy  # noqa: E402

BIN = sys.argv.pop(1)


class WithStore(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.store = deploy.Cluster(BIN, preferred=range(27610, 27616))
        cls.addClassCleanup(cls.store.stop)
        cls.zookeeper = f"127.0.0.1:{deploy.free_ports([27620])[0]}"
        cls.store.members[0].flags = ["--listen-zookeeper-urls", f"tcp://{cls.zookeeper}"]
        cls.store.start()
        cls.store.wait_healthy(seconds=60)
        cls.command = [f"{BIN}/kvctl", "--endpoints", cls.store.endpoints()]
        cls.kvctl = cls.store.kvctl


class Requests(WithStore):
    def setUp(self):
        self.url = urlsplit(self.enterContext(serve(*self.command)))
        self.token = self.url.fragment.removeprefix("token=")

    def post(self, name, secret, body="{}", **headers):
        with closing(http.client.HTTPConnection(self.url.netloc)) as connection:
            usual = {"Origin": f"http://{self.url.netloc}", "Authorization": f"Bearer {secret}"}
            connection.request("POST", f"/api/{name}", body, usual | headers)
            response = connection.getresponse()
            self.assertIn("default-src 'none'", response.headers["Content-Security-Policy"])
            return response.status, json.load(response)

    def sign_in(self):
        return self.post("sign-in", self.token)[1]["secret"]

    def test_the_token_signs_in_once_and_permits_no_call(self):
        self.assertEqual(self.post("sign-in", "0" * len(self.token))[0], 401)
        self.assertEqual(self.post("members", self.token)[0], 401)
        self.assertEqual(self.post("members", self.sign_in())[0], 200)
        self.assertEqual(self.post("sign-in", self.token)[0], 401)

    def test_another_host_or_origin_is_refused_even_with_the_secret(self):
        secret = self.sign_in()
        for origin in ("", "null", "http://127.0.0.1:1", "http://shop.test"):
            self.assertEqual(self.post("members", secret, Origin=origin)[0], 403, origin)
        for host, status in (("shop.test", 403), ("localhost.shop.test:80", 403), ("localhost:9000", 200)):
            self.assertEqual(self.post("members", secret, Host=host, Origin=f"http://{host}")[0], status, host)

    def test_malformed_calls_get_an_error(self):
        secret = self.sign_in()
        for name, body, status in (("table", '{"command": "volume rm"}', 422), ("table", '{"command": "ps"}', 422),
                                   ("put", '{"key": "YQ==", "value": ""}', 422), ("put", "[" * 100_000, 400),
                                   ("put", " " * (5 << 20), 413), ("terminal", "{}", 422), ("other", "{}", 404)):
            self.assertEqual(self.post(name, secret, body)[0], status, body[:40])

    def test_only_the_commands_of_buttons_run_and_only_on_a_deployed_application(self):
        secret = self.sign_in()
        for name, request, error in (("command", {"command": "volume rm", "argument": "rows"}, "does not run"),
                                     ("table", {"command": "volume restore", "app": "shop"}, "does not run"),
                                     ("command", {"command": "volume backup"}, "does not name an application"),
                                     ("command", {"command": "volume backup", "app": "absent"}, "absent"),
                                     ("command", {"command": "jobs run", "app": "shop", "backup": "1"}, "--backup")):
            self.assertIn(error, self.post(name, secret, json.dumps(request))[1]["error"])

    def test_a_refused_command_ends_its_stream_with_the_error(self):
        _, line = self.post("command", self.sign_in(), '{"command": "volume undelete", "argument": "rows"}')
        self.assertIn("kvctl login", line["error"])

    def test_a_host_that_is_not_live_has_no_figures(self):
        _, usage = self.post("host-usage", self.sign_in(), '{"hosts": ["h9"]}')
        self.assertEqual(usage["hosts"], {"h9": {"failure": "h9 is lost"}})

    def test_a_port_in_use_is_reported(self):
        done = subprocess.run([*self.command, "ui", f"--port={self.url.port}"], capture_output=True, text=True)
        self.assertEqual(done.returncode, 1)
        self.assertIn("Address already in use", done.stderr)


class WithBrowser(WithStore):
    @classmethod
    def login(cls):
        return []

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        url = cls.enterClassContext(serve(*cls.command, *cls.login()))
        cls.page = cls.enterClassContext(Browser())
        cls.page.sign_in(url)

    def setUp(self):
        self.page.press(Keys.ESCAPE)

    def tearDown(self):
        self.assertEqual(self.page.errors(), [])


class Pages(WithBrowser):
    def stored(self, key):
        pair = json.loads(self.kvctl("get", key, "-o", "json"))["kvs"][0]
        return pair | {"value": base64.b64decode(pair["value"])}

    def open_key(self, key):
        self.page.go("store?tab=keys")
        self.page.fill("Key or prefix", key + Keys.ENTER)

    def test_an_edit_keeps_the_lease_and_appears_in_the_history(self):
        lease = self.kvctl("lease", "grant", "600").split()[1]
        self.kvctl("put", "/config/shop/web", "workers = 2\ntheme = grün", "--lease", lease)
        self.page.go("store?tab=keys")
        self.page.click("/config/", "shop/", "web", "Edit")
        self.page.fill("Value", "workers = 4\ntheme = grün")
        self.page.click("Save")
        self.page.sees("workers = 2", within="del")
        self.page.sees("anonymous", within="table")
        self.page.inspect("keys")
        stored = self.stored("/config/shop/web")
        self.assertEqual((stored["value"].decode(), stored["lease"]), ("workers = 4\ntheme = grün", int(lease, 16)))

    def test_an_edit_does_not_overwrite_the_change_of_another_client(self):
        self.kvctl("put", "contested", "first")
        self.open_key("contested")
        self.page.click("Edit")
        self.page.fill("Value", "mine")
        self.kvctl("put", "contested", "theirs")
        self.page.sees("theirs")
        self.page.click("Save")
        self.page.sees("another client has changed the key since you opened it")
        self.page.inspect("conflict")
        self.assertEqual(self.page.field("Value").get_property("value"), "mine")
        self.assertEqual(self.stored("contested")["value"], b"theirs")

    def test_the_editor_preserves_every_byte(self):
        for i, value in enumerate((bytes(range(256)) + b"\\x0a\\\n", b"a\r\nb\r\n", b"\xef\xbb\xbf\n \\x41 \n")):
            subprocess.run([*self.command, "put", f"bytes{i}"], input=value, check=True, capture_output=True)
            self.open_key(f"bytes{i}")
            self.page.click("Edit", "Save")
            self.page.sees("version 2")
            self.assertEqual(self.stored(f"bytes{i}")["value"], value)

    def test_a_delete_asks_first_and_enter_cancels_it(self):
        self.kvctl("put", "doomed", "here")
        self.open_key("doomed")
        self.page.click("Delete")
        self.page.press(Keys.ENTER)
        self.assertEqual(self.stored("doomed")["value"], b"here")
        self.page.click("Delete", "Delete")
        self.page.sees("The key does not exist")

    def test_markup_in_a_key_and_a_value_stays_text(self):
        self.page.go("store?tab=watch&prefix=markup")
        self.kvctl("put", f"markup/{MARKUP}", f"value {MARKUP}")
        self.page.sees(f"value {MARKUP}")
        self.page.inspect("watch")
        self.page.click(f"markup/{MARKUP}")
        self.page.sees(MARKUP, within=".tree")
        self.page.sees(MARKUP, within="pre")
        self.page.inspect("markup")

    def test_the_pages_of_a_folder_have_each_entry_once(self):
        names = [f"{i:02}{end}" for i in range(30) for end in ("", "/", "0")]
        puts = "".join(f"put many/{name}{'child' * name.endswith('/')} v\n" for name in names)
        self.kvctl("txn", stdin=f"\n{puts}\n\n")
        shown = "return [...document.querySelectorAll('.tree a:not(.open, .paging) span')].map((one) => one.innerText)"
        self.page.go("store?tab=keys&prefix=many/")
        first = self.page.script(shown)
        self.page.click("Next page")
        self.page.sees("First page")
        self.assertEqual(first + self.page.script(shown), names)

    def test_a_revoked_lease_takes_its_keys_with_it(self):
        lease = self.kvctl("lease", "grant", "600").split()[1]
        self.kvctl("put", "leased", "v", "--lease", lease)
        self.page.go("store?tab=leases")
        self.page.click(lease)
        self.page.inspect("leases")
        self.page.click("Revoke", "Revoke")
        self.page.sees("has expired or was revoked")
        self.assertEqual(self.kvctl("get", "leased", "--prefix"), "")

    def test_a_znode_shows_its_data_and_its_stat(self):
        client = KazooClient(self.zookeeper)
        client.start(timeout=60)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.create("/brokers/ids/1", b"port=9092", makepath=True)
        self.page.go("store?tab=zookeeper")
        self.page.click("brokers", "ids", "1")
        client.set("/brokers/ids/1", b"port=9093")
        self.page.sees("port=9093", within="ins")
        self.page.sees("world:anyone")
        self.page.inspect("zookeeper")

    def test_an_alert_stays_text_and_remains_in_the_history_after_its_end(self):
        now = int(time.time() * 1000)
        alert = json.dumps({"time": now, "subject": "host h9", "what": "is lost", "why": MARKUP, "alert": "host-lost"})
        self.kvctl("put", "/keelson/files/_/alerts/lost", alert)
        self.kvctl("put", f"/keelson/files/_/events/_/{now:014}-lost", alert)
        self.page.go("events")
        self.page.sees(MARKUP, within=".card")
        self.page.inspect("events")
        self.kvctl("del", "/keelson/files/_/alerts/lost")
        self.page.wait("the alert ends", lambda: "h9" not in self.page.text(".card"))
        self.page.sees("Alerts may be missing")
        self.page.sees(MARKUP, within=".card:last-child")

    def test_equal_warnings_share_a_row_and_end_with_their_cause(self):
        def rows():
            return self.page.script("""return [...document.querySelectorAll(".verdict tr")]
                .map((row) => row.textContent).filter((text) => text.includes("broken"))""")

        for app in ("broken1", "broken2"):
            self.kvctl("put", f"/keelson/apps/{app}/wanted", "{")
        self.page.go("overview")
        self.page.wait("one row has both", lambda: any("broken1" in row and "broken2" in row for row in rows()))
        self.page.inspect("folded")
        self.kvctl("del", "/keelson/apps/broken", "--prefix")
        self.page.wait("the warning ends", lambda: not rows())

    def test_the_keyboard_reaches_a_key(self):
        self.kvctl("put", "typed", "found by keyboard")
        self.page.go("data")
        self.page.press("5")
        self.page.sees("follower")
        self.page.inspect("members")
        self.page.press(Keys.TAB, Keys.TAB, Keys.ENTER)
        self.page.sees("all keys")
        self.page.press("/", "typed", Keys.ENTER)
        self.page.sees("found by keyboard")

    def test_the_browser_gets_the_token_through_a_private_file(self):
        self.addCleanup(self.page.sign_in, self.page.driver.current_url)
        with subprocess.Popen([*self.command, "ui"], env=os.environ | {"BROWSER": "echo"}, text=True,
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as process:
            try:
                file = Path(next(line for line in process.stderr if line.startswith("/")).strip())
                self.assertEqual(file.stat().st_mode & 0o777, 0o600)
                self.page.sign_in(file.as_uri())
                self.page.sees("No host has joined")
            finally:
                process.terminate()
        self.assertFalse(file.exists())
        self.page.sees("kvctl ui does not respond")
        self.assertNotIn("healthy", self.page.text(".verdict h2"))


class Permissions(WithBrowser):
    @classmethod
    def login(cls):
        for words in (("user", "add", "root:secret"), ("user", "add", f"{MARKUP}:secret"), ("role", "add", "team"),
                      ("role", "grant-permission", "team", "readwrite", "team/", "--prefix"),
                      ("role", "grant-permission", "team", "read", "rules/", "--prefix"), ("put", "rules/one", "fixed"),
                      ("user", "grant-role", MARKUP, "team"), ("auth", "enable")):
            cls.kvctl(*words)
        return ["--user", f"{MARKUP}:secret"]

    def test_a_user_writes_only_permitted_keys_and_markup_in_the_name_stays_text(self):
        self.page.go("store?tab=keys&prefix=team/")
        self.page.click("New key")
        self.page.fill("Key", "other/plan" + Keys.ENTER)
        self.page.sees("Nothing was changed: permission denied")
        self.page.fill("Key", "team/plan" + Keys.ENTER)
        self.page.sees(f"user {MARKUP}", within="table")
        self.page.sees(MARKUP, within=".identity")
        self.page.inspect("author")

    def test_a_key_that_the_user_may_only_read_has_no_buttons(self):
        self.page.go("store?tab=keys&prefix=rules/&key=rules/one")
        self.page.sees("fixed")
        self.assertFalse(self.page.buttons() & {"Edit", "Delete", "New key"})

    def test_a_cluster_that_the_user_cannot_read_is_not_called_healthy(self):
        self.page.go("overview")
        self.assertNotIn("healthy", self.page.text(".verdict h2"))


class Outage(WithBrowser):
    def test_without_a_quorum_the_last_state_has_an_age(self):
        self.kvctl("put", "kept", "the last value")
        self.kvctl("get", "kept", members=self.store.members[:1])
        for member in self.store.members[1:]:
            member.kill()
        self.page.sees("1 of 3 voters")
        self.page.inspect("no-quorum")
        self.page.go("store?tab=keys&key=kept")
        self.page.sees("the last value")
        self.page.sees("which is up to", within=".stale")
        self.store.members[0].kill()
        self.page.sees("This is the state of")
        self.page.sees("the last value")
        self.store.start()
        self.page.wait("the warning ends", lambda: not self.page.text(".stale"))


class Reset(WithBrowser):
    def test_the_records_of_a_store_that_was_reset_disappear(self):
        for _ in range(3):  # The new store will have a lower revision.
            self.kvctl("put", "/keelson/apps/former/wanted", "{")
        self.page.go("overview")
        self.page.sees("apps/former")
        for member in self.store.members:
            member.kill()
            shutil.rmtree(member.data_dir)
        self.store.start()
        self.store.wait_healthy(seconds=60)
        self.kvctl("put", "/keelson/apps/later/wanted", "{")
        self.page.sees("apps/later")
        self.page.wait("the former record disappears", lambda: "apps/former" not in self.page.text())


if __name__ == "__main__":
    unittest.main()
