"""Changes that are too large for a member's memory, in all three protocols."""

import base64
import json
import re
import urllib.request
from pathlib import Path

import servers
import wire
from servers import V2

DELETED, CHILDREN_CHANGED = 2, 4


def b64(text):
    return base64.b64encode(text.encode()).decode()


class LargeChangeTest(servers.ClusterTest):
    def setUp(self):
        self.start()
        self.member = self.members[0]

    def post(self, path, **body):
        url = f"http://{self.member.endpoint}/v3/{path}"
        return self.enterContext(urllib.request.urlopen(url, json.dumps(body).encode(), 120))

    def fill(self, count, size, **more):
        for i in range(count):
            self.post("kv/put", key=b64(f"/d/{i:04}"), value=b64("v" * size), **more).close()

    def peak_megabytes(self):
        return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.member.process.pid}/status").read_text())[1]) >> 10

    def test_a_watched_lease_ends_in_less_memory_than_its_values_have(self):
        self.post("lease/grant", ID=9, TTL=1000)
        self.fill(400, 500_000, lease=9)
        watch = self.post("watch", create_request={"key": b64("/d/"), "range_end": b64("/d0")})
        watch.readline()
        before = self.peak_megabytes()
        self.post("lease/revoke", ID=9)
        events = json.loads(watch.readline())["result"]["events"]
        self.assertEqual([event["kv"]["key"] for event in events], [b64(f"/d/{i:04}") for i in range(400)])
        self.assertLess(self.peak_megabytes() - before, 150)

    def test_the_events_of_a_large_session_come_before_a_read_shows_its_end(self):
        owner, watcher = (wire.Session(self.member.zookeeper_port) for _ in range(2))
        owner.must(wire.CREATE, "/p", b"", wire.OPEN, 0)
        for _ in range(40):
            owner.must(wire.MULTI, *wire.multi(*[(wire.CREATE, "/p/n", b"", wire.OPEN, 3)] * 100))
        last = "/p/" + watcher.must(wire.CHILDREN, "/p", True)[0][-1]
        watcher.must(wire.EXISTS, last, True)
        owner.send(wire.CLOSE)
        while children := watcher.must(wire.EXISTS, "/p", False)[0].children:
            self.assertEqual((children, watcher.events), (4000, []))
        self.assertEqual([event[:2] for event in watcher.events], [(CHILDREN_CHANGED, "/p"), (DELETED, last)])
        self.assertEqual(owner.receive().error, 0)

    def test_a_large_directory_is_deleted_with_one_event(self):
        self.fill(40, 500_000)
        client, watcher = V2(self.member), V2(self.member)
        live = watcher.begin("GET", "/d", wait="true", recursive="true")
        _, index, answer = client.call("DELETE", "/d", recursive="true")
        self.assertEqual(json.load(live), answer)
        self.assertEqual(client.call("GET", "/d", wait="true", recursive="true", waitIndex=index)[2], answer)

    def test_a_v2_watcher_sees_its_key_in_a_large_delete_of_v3(self):
        self.fill(40, 500_000)
        watcher = V2(self.member)
        live = watcher.begin("GET", "/d/0039", wait="true")
        self.assertEqual(json.load(self.post("kv/deleterange", key=b64("/d/"), range_end=b64("/d0")))["deleted"], "40")
        event = json.load(live)
        self.assertEqual((event["action"], event["node"]["key"]), ("delete", "/d/0039"))


if __name__ == "__main__":
    servers.main()
