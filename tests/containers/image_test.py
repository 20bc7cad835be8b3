"""Runs the image as docs/guides/containers.md says: alone, and with compose.yaml."""

import json
import os
import re
import unittest
import urllib.request

import redis

import runtime
from cluster import PATIENCE, run, wait_until
from debian_machine import SOURCE, output
from traffic import Traffic

PASSWORD = "a pass#word, $long"


def variables_of_the_guide():
    guide = (SOURCE / "docs/guides/containers.md").read_text()
    found = re.findall(r"-e (COTERIE__FIRST\w+)=(\S+)", guide)
    return {name: value.replace('"$COTERIE_PASSWORD"', PASSWORD) for name, value in found}


class OneNode(unittest.TestCase):
    def setUp(self):
        self.engine = self.enterContext(runtime.Engine())

    def start(self, variables, **options):
        mounts = {"/data": self.engine.volume("data"), "/secrets": self.engine.volume("secrets")}
        node = self.engine.start("0123456789ab", mounts=mounts, variables=variables, **options)
        self.engine.names["store"] = node.address
        return node

    def test_it_refuses_to_start_without_credentials(self):
        node = self.start({})
        self.assertEqual(node.process.wait(PATIENCE), 2)
        self.assertIn("COTERIE__FIRST_START__REDIS_PASSWORD", node.log())

    def test_any_user_keeps_keys_and_files_in_a_volume(self):
        written = []
        for _ in range(2):
            node = self.start(variables_of_the_guide(), user={"uid": 54321, "gid": 4242})
            wait_until(node.is_healthy, "the container is healthy")
            traffic = Traffic("store", PASSWORD, "coterie", PASSWORD)
            traffic.written = written
            traffic.write()
            traffic.verify()
            self.assertRaises(redis.AuthenticationError, redis.Redis("store").get, "key")
            code, out, errors = node.execute("cluster-admin", "status", "--user", "root",
                                             COTERIE_PASSWORD=PASSWORD)
            self.assertEqual(code, 0, out + errors)
            self.assertNotIn("warn", node.log().lower())
            node.signal("TERM")
            self.assertEqual(node.process.wait(PATIENCE), 0)

    def test_it_is_healthy_with_mounted_secrets_a_public_certificate_and_another_port(self):
        secrets = self.engine.volume("secrets")
        output("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=store",
               "-addext", "subjectAltName=DNS:store", "-keyout", "key", "-out", "crt", cwd=secrets)
        (secrets / "password").write_text(PASSWORD + "\n")
        for file in secrets.iterdir():
            file.chmod(0o444)
        node = self.start({"COTERIE__FIRST_START__REDIS_PASSWORD_FILE": "/secrets/password"},
                          arguments=["--set=tls.public_certificate=/secrets/crt",
                                     "--set=tls.public_certificate_key=/secrets/key",
                                     "--set=listen.admin=[::]:8443"])
        wait_until(node.is_healthy, "the container is healthy")
        client = redis.Redis("store", password=PASSWORD, ssl=True, ssl_ca_certs=secrets / "crt")
        self.assertTrue(client.set("key", "value"))
        self.assertNotIn("warn", node.log())

    def test_other_containers_use_its_advertised_name(self):
        node = self.start({"COTERIE__ADVERTISE__HOST": "store"},
                          arguments=["--set", "listen.insecure=true"])
        wait_until(node.is_healthy, "the container is healthy")
        traffic = Traffic("store", None, "any", "any")
        traffic.s3.create_bucket(Bucket="files")
        traffic.write()
        self.assertEqual(redis.Sentinel([("store", 6379)]).discover_master("mymaster"),
                         ("store", 6379))
        self.assertEqual(traffic.redis.execute_command("CLUSTER", "SLOTS")[0][2][0], b"store")
        request = urllib.request.Request("http://store:7403/", headers={"Accept": "text/html"})
        with urllib.request.urlopen(request, timeout=PATIENCE) as console:
            self.assertIn(b"<html", console.read())
        self.assertEqual(node.execute("coterie", "put", "greeting", "hello")[0], 0)


class Compose(unittest.TestCase):
    CONFIG = ["docker-compose", "--env-file", os.devnull, "--file", SOURCE / "compose.yaml",
              "config", "--format", "json"]

    def setUp(self):
        runtime.need("docker-compose", "haproxy")

    def test_it_needs_a_password(self):
        code, _, errors = run(self.CONFIG, env=os.environ | {"COTERIE_PASSWORD": ""})
        self.assertNotEqual(code, 0)
        self.assertIn("choose a password", errors)

    def start(self, engine, service):
        node = engine.start(
            service["hostname"], arguments=service["command"], variables=service["environment"],
            mounts={each["target"]: engine.volume(each["source"]) for each in service["volumes"]})
        engine.names[node.host_name] = node.address
        return node

    def start_balancer(self, engine, service):
        """Runs this machine's HAProxy in place of the image."""
        files = {each["target"]: each["source"] for each in service["volumes"]}
        process = runtime.spawn([files.get(word, word) for word in service["command"]],
                                engine.directory / "balancer.log",
                                env=os.environ | service["environment"])
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return lambda: run(["timeout", "3", *service["healthcheck"]["test"][1:]])[0] == 0

    def test_the_balancer_follows_nodes_to_new_addresses(self):
        text = output(*self.CONFIG, env=os.environ | {"COTERIE_PASSWORD": PASSWORD})
        services = json.loads(text.replace("$$", "$"))["services"]
        engine = self.enterContext(runtime.Engine())
        is_balancer_healthy = self.start_balancer(engine, services.pop("balancer"))
        self.assertFalse(is_balancer_healthy())
        nodes = {name: self.start(engine, service) for name, service in services.items()}
        for is_healthy in (*(node.is_healthy for node in nodes.values()), is_balancer_healthy):
            wait_until(is_healthy, "each service is healthy")
        with Traffic("127.0.0.1", PASSWORD, "coterie", PASSWORD) as traffic:
            for name, service in services.items():
                traffic.wait_for_progress()
                nodes[name].signal("TERM")
                self.assertEqual(nodes[name].process.wait(PATIENCE), 0)
                nodes[name].remove()
                del engine.names[name]
                traffic.wait_for_progress()
                nodes[name] = self.start(engine, service)
                wait_until(nodes[name].is_healthy, f"{name} is healthy again")
        wait_until(lambda: nodes["node1"].execute("cluster-admin", "status")[0] == 0, "all is well")


if __name__ == "__main__":
    runtime.main()
