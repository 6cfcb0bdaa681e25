"""The v2 API of real members: what the comparison with a single etcd cannot show."""

import base64
import json
import urllib.request

import servers
from servers import V2


class V2Test(servers.ClusterTest):
    def test_both_apis_see_the_same_keys(self):
        self.start()
        client = V2(self.members[0])
        index = client.call("PUT", "/a/b", value="one")[1]
        self.assertEqual(self.cluster.kvctl("get", "/a/b", "--print-value-only").strip(), "one")
        self.cluster.kvctl("put", "/a/c/d", "two")
        nodes = client.call("GET", "/a", recursive="true")[2]["node"]["nodes"]
        self.assertEqual([nodes[0]["value"], nodes[1]["nodes"][0]["value"]], ["one", "two"])
        event = client.call("GET", "/a", wait="true", recursive="true", waitIndex=index + 1)[2]
        self.assertEqual((event["action"], event["node"]["key"]), ("set", "/a/c/d"))

    def test_a_directory_expires_after_the_leader_is_lost(self):
        self.start(3)
        leader = self.cluster.leader()
        client = V2(next(member for member in self.members if member is not leader))
        client.call("PUT", "/d", dir="true", ttl=3)
        index = client.call("PUT", "/d/a", value="one")[1]
        leader.kill()
        event = client.call("GET", "/d/a", wait="true", waitIndex=index + 1)[2]
        self.assertEqual((event["action"], event["node"]["key"]), ("expire", "/d"))
        self.assertEqual(self.cluster.kvctl("get", "/d", "--prefix"), "")

    def test_the_records_of_the_cluster_cannot_be_written(self):
        self.start()
        for method, key in (("PUT", "/keelson/apps/x"), ("POST", "/keelson"), ("DELETE", "/keelson")):
            self.assertEqual(V2(self.members[0]).call(method, key, recursive="true")[2]["errorCode"], 107)

    def test_a_user_reaches_only_the_keys_of_its_role(self):
        self.start()
        for line in ("user add root:secret", "user add ann:secret", "role add app", "user grant-role ann app",
                     "role grant-permission app readwrite /app/ --prefix", "put /other hidden", "auth enable"):
            self.cluster.etcdctl(*line.split())
        ann, wrong = (V2(self.members[0], {"Authorization": "Basic " + base64.b64encode(login).decode()})
                      for login in (b"ann:secret", b"ann:wrong"))
        self.assertEqual(ann.call("PUT", "/app/a", value="one")[0], 201)
        for client, key in ((ann, "/other"), (ann, "/"), (wrong, "/app/a"), (V2(self.members[0]), "/app/a")):
            for method in ("GET", "PUT", "DELETE"):
                self.assertEqual(client.call(method, key, recursive="true")[0], 401, (method, key))

    def test_a_wait_from_compacted_history_is_refused(self):
        self.start()
        client = V2(self.members[0])
        indexes = [client.call("PUT", "/a", value=number)[1] for number in range(3)]
        self.cluster.kvctl("compaction", str(indexes[-1]))
        self.assertEqual(client.call("GET", "/a", wait="true", waitIndex=indexes[0])[2]["errorCode"], 401)

    def test_a_waiting_client_learns_that_one_index_has_changed_several_keys(self):
        self.start()
        client = V2(self.members[0])
        for key in ("/a/x", "/a/y"):
            client.call("PUT", key, value="one")
        waiting = client.begin("GET", "/a", wait="true", recursive="true")
        self.cluster.kvctl("del", "/a/", "--prefix")
        following = json.load(waiting)["node"]["modifiedIndex"] + 1
        client.call("PUT", "/a/y", value="later")
        self.assertEqual(client.call("GET", "/a", wait="true", recursive="true", waitIndex=following)[2].get("errorCode"), 401)
        self.assertEqual(client.call("GET", "/a/y", wait="true", waitIndex=following)[2]["action"], "delete")

    def test_the_members_are_listed(self):
        self.start(3)
        with urllib.request.urlopen(f"http://{self.members[0].endpoint}/v2/members", timeout=30) as response:
            self.assertEqual(sorted(one["name"] for one in json.load(response)["members"]), ["m1", "m2", "m3"])


if __name__ == "__main__":
    servers.main()
