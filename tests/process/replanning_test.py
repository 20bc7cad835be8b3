"""The ring may get a new epoch between the plan and the commit of a command with --yes."""

import http.client
import http.server
import json
import threading
import unittest

from safe_cluster import SafeCluster


class Meddler(http.server.BaseHTTPRequestHandler):
    """Passes requests on to the admin door. Before a commit, it runs the next of `commands`."""

    def do_GET(self):
        cluster, commands = self.server.cluster, self.server.commands
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if b'"commit"' in body and commands:
            cluster.admin(*commands.pop(0))
        door = http.client.HTTPConnection(cluster.peers[0].address("admin"))
        door.request(self.command, self.path, body, {"Content-Type": "application/json"})
        answer = door.getresponse()
        self.send_response_only(answer.status)
        self.send_header("Content-Type", answer.headers["Content-Type"])
        self.end_headers()
        self.wfile.write(answer.read())
        door.close()

    do_POST = do_GET


class Replanning(unittest.TestCase):
    def test_yes_plans_again_but_commits_only_its_own_change(self):
        with SafeCluster(peers=3, shards=1, partitions=16) as cluster, \
                http.server.HTTPServer(("127.0.0.1", 0), Meddler) as proxy:
            cluster.start()
            cluster.wait_well()
            threading.Thread(target=proxy.serve_forever, daemon=True).start()
            self.addCleanup(proxy.shutdown)
            first, second, _ = (each["id"] for each in cluster.admin("members")["nodes"])

            def weigh(weight, *meanwhile):
                proxy.cluster, proxy.commands = cluster, list(meanwhile)
                code, out, _ = cluster.try_admin("weight", first, weight, "--yes", "--node",
                                                 f"127.0.0.1:{proxy.server_port}")
                self.assertEqual((proxy.commands, "error" in json.loads(out)), ([], code != 0))
                weights = sorted(each["weight"] for each in cluster.admin("members")["nodes"])
                return code, weights

            self.assertEqual(weigh("2", ("bucket", "create", "new")), (0, [1, 1, 2]))
            cluster.admin("transfers", "--wait")
            self.assertEqual(weigh("3", ("weight", second, "5")), (1, [1, 1, 2]))


if __name__ == "__main__":
    unittest.main()
