"""Installs the Helm chart, and follows the recipes of docs/guides/containers.md under load."""

import json
import os
import re
import unittest
import urllib.error

import runtime
from cluster import ADMIN, PATIENCE, run, wait_until
from control_plane import CORE, NAMESPACE, TOOLS, ControlPlane
from debian_machine import SOURCE, output
from kubelet import DNS_CACHE_SECONDS, Kubelet
from traffic import Traffic

CHART = SOURCE / "packaging/helm"
SERVICE = f"coterie.{NAMESPACE}.svc"
DOMAIN = f"coterie-nodes.{NAMESPACE}.svc.cluster.local"


def evict(api, name):
    api.ask(f"{CORE}/pods/{name}/eviction", "POST",
            {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})


class Values(unittest.TestCase):
    def test_lint(self):
        output("helm", "lint", "--strict", CHART, "--set=image.repository=coterie,insecure=true")

    def test_the_autopilot_is_off_by_default(self):
        command = ["helm", "template", CHART, "--set=image.repository=coterie,insecure=true"]
        self.assertNotIn("autopilot_join", run(command)[1])
        self.assertIn("autopilot_join=true", run([*command, "--set=autopilot.join=true"])[1])

    def test_the_policy_and_the_services_follow_the_ports_of_the_settings(self):
        def ports(template, *settings):
            text = output("helm", "template", CHART, "--set=image.repository=coterie,insecure=true",
                          *(f"--set=settings.{each}" for each in settings),
                          f"--show-only=templates/{template}.yaml")
            return set(map(int, re.findall(r"[pP]ort: (\d+)", text)))

        self.assertEqual(ports("network-policy"), {6379, 9000, 8098, 7400, 7403})
        settings = ("redis.sentinel_listen=0.0.0.0:26379", r"redis\.replica_listen=[::]:6380",
                    "http.listen=0.0.0.0:8080", "listen.peer=0.0.0.0:7501")
        public = {6379, 26379, 6380, 9000, 8080, 7400, 7403}
        self.assertEqual(ports("network-policy", *settings), public)
        self.assertEqual(ports("statefulset", *settings), public | {7501, 7402})
        self.assertLess({26379, 6380, 8098}, ports("services", *settings))

    def test_mistakes_are_refused(self):
        for values, words in (("image.repository=", "set image.repository"),
                              ("insecure=false", "set tls.secretName"),
                              ("tls.publicSecretName=a", "needs tls.secretName"),
                              ("nodes=1", "set initialNodes"), ("replicas=5", "replicas")):
            code, _, errors = run(["helm", "template", CHART,
                                   "--set=image.repository=coterie,insecure=true," + values])
            self.assertNotEqual(code, 0, values)
            self.assertIn(words, errors)


class Placed(unittest.TestCase):
    """Runs no containers. A pod on a machine is ready, unless its image has the tag `bad`."""

    def setUp(self):
        engine = self.enterContext(runtime.Engine())
        self.api = self.enterContext(ControlPlane(engine.directory))
        # Kubernetes 1.35.0 to 1.35.3 have this gate on.
        self.api.start("--feature-gates=MaxUnavailableStatefulSet=true")
        Kubelet(engine, self.api, zones=[None] * 3)  # adds the machines and their disks

    def helm(self, values, code=0):
        ended, out, errors = self.api.helm(
            "upgrade", "--install", "coterie", CHART, "--reuse-values",
            "--set=image.repository=coterie,insecure=true," + values)
        self.assertEqual(ended, code, errors)
        return out + errors

    def pods(self):
        return self.api.ask(CORE + "/pods")["items"]

    def tend(self):
        for pod in self.pods():
            path = f"{CORE}/pods/{pod['metadata']['name']}"
            if "deletionTimestamp" in pod["metadata"]:
                self.api.ask(path + "?gracePeriodSeconds=0", "DELETE")
            elif "nodeName" in pod["spec"]:
                is_ready = not pod["spec"]["containers"][0]["image"].endswith(":bad")
                conditions = [{"type": "Ready", "status": str(is_ready)}]
                self.api.ask(path + "/status", "PATCH",
                             {"status": {"phase": "Running", "conditions": conditions}})

    def wait_for(self, ready, updated):
        def has_them():
            self.tend()
            found = self.api.ask(f"/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/coterie")
            return [found["status"].get(field, 0) for field in (
                "observedGeneration", "readyReplicas", "updatedReplicas")] == [
                found["metadata"]["generation"], ready, updated]

        wait_until(has_them, f"{ready} pods are ready, and {updated} are up to date")

    def names_on(self, machine):
        return [pod["metadata"]["name"] for pod in self.pods()
                if pod["spec"].get("nodeName") == machine]

    def drain(self, machine):
        def is_empty():
            self.tend()
            for name in self.names_on(machine):
                try:
                    evict(self.api, name)
                except urllib.error.HTTPError as error:
                    self.assertEqual(error.code, 429)
            return not self.names_on(machine)

        path = "/api/v1/nodes/" + machine
        taints = [{"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}]
        self.api.ask(path, "PATCH", {"spec": {"unschedulable": True, "taints": taints}})
        wait_until(is_empty, machine + " is drained")
        self.api.ask(path, "PATCH", {"spec": {"unschedulable": False, "taints": None}})

    def test_each_of_three_machines_can_be_drained(self):
        machines = [f"machine-{index}" for index in range(3)]
        self.helm("nodes=3")
        self.wait_for(3, 3)
        self.drain(machines[0])
        self.wait_for(3, 3)
        self.assertEqual([len(self.names_on(each)) for each in machines], [1, 1, 1])
        for nodes in (4, 5):
            first = {pod["metadata"]["uid"] for pod in self.pods()}
            self.assertEqual("once more" in self.helm(f"nodes={nodes}"), nodes == 4)
            self.wait_for(nodes, nodes)
            self.assertLess(first, {pod["metadata"]["uid"] for pod in self.pods()})
            self.assertNotIn("once more", self.helm(f"nodes={nodes}"))
            self.wait_for(nodes, nodes)
            for machine in machines:
                self.drain(machine)
                self.wait_for(nodes, nodes)

    def delete_as_advised(self, text):
        advice = rf"for pod in ([\w -]+); do .* wait .*\|\| kubectl -n {NAMESPACE} delete pod \$pod"
        for name in re.search(advice, text)[1].split():
            self.api.ask(f"{CORE}/pods/{name}", "DELETE")

    def test_helm_says_how_unready_pods_get_the_update(self):
        self.helm("image.tag=bad")
        self.wait_for(0, 3)
        self.delete_as_advised(self.helm("image.tag=good"))
        self.wait_for(3, 3)
        self.assertNotIn("delete pod", self.helm("image.tag=bad"))
        self.wait_for(2, 1)
        self.assertIn("for pod in coterie-2;", self.helm("image.tag=better", 1))
        self.delete_as_advised(self.helm("image.tag=better,riskQuorum=4"))
        self.wait_for(3, 3)


class Installed(unittest.TestCase):
    def setUp(self):
        self.engine = self.enterContext(runtime.Engine())
        self.api = self.enterContext(ControlPlane(self.engine.directory))
        self.api.start()

    def wait(self, condition, what):
        wait_until(lambda: self.kubelet.step() or condition(), what, 2 * PATIENCE)

    def helm(self, *words):
        code, _, errors = self.api.helm(*words)
        self.assertEqual(code, 0, errors)

    def install(self, values):
        self.helm("install", "coterie", CHART, "--set", values,
                  f"--set=image.repository=coterie,dnsCacheSeconds={DNS_CACHE_SECONDS}",
                  "--set=s3Buckets={files},settings.cluster.partitions=16")
        self.wait_for_rollout()

    def upgrade(self, values):
        self.helm("upgrade", "coterie", CHART, "--reuse-values", "--set", values)

    def refusal(self, *words):
        return self.api.helm("upgrade", "coterie", CHART, "--reuse-values", *words)[2]

    def wait_for_rollout(self):
        def is_complete():
            found = self.api.ask(f"/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/coterie")
            status = found["status"]
            return status.get("observedGeneration") == found["metadata"]["generation"] and all(
                status.get(field) == found["spec"]["replicas"]
                for field in ("replicas", "readyReplicas", "updatedReplicas"))

        self.wait(is_complete, "all pods are up to date and ready")
        self.wait(lambda: self.execute("cluster-admin", "status")[0] == 0, "all is well")

    def execute(self, *command):
        return self.kubelet.pods["coterie-0"].container.execute(*command)

    def admin(self, *words):
        code, out, errors = self.execute("cluster-admin", *words)
        self.assertEqual(code, 0, out + errors)
        return out

    def change(self, *words):
        self.admin(*words, "--yes")
        self.admin("transfers", "--wait")

    def addresses(self):
        return {pod.container.address for pod in self.kubelet.pods.values()}

    def wait_for_new_pod(self, name):
        old = self.addresses()
        self.wait(lambda: self.engine.names.get(f"{name}.{DOMAIN}") in self.addresses() - old,
                  f"{name} has its name")
        self.assertFalse(self.kubelet.pods[name].is_ready)

    def traffic(self, authority=None):
        secret = self.api.secret("coterie-credentials")
        return Traffic(SERVICE, secret["redis-password"], secret["access-key"],
                       secret["secret-key"], authority)

    def add_secret(self, name, data):
        self.api.ask(CORE + "/secrets", "POST", {"metadata": {"name": name}, "stringData": data})

    def add_certificate(self, name, host):
        """Returns the file of the certificate's new authority."""
        directory = self.engine.directory / name
        output(ADMIN, "certificates", "init", "--cluster", "coterie", "--directory", directory)
        output(ADMIN, "certificates", "issue", "all", "--host", host, "--directory", directory)
        files = {"tls.crt": "node-all.crt", "tls.key": "node-all.key", "ca.crt": "authority.crt"}
        self.add_secret(name, {key: (directory / file).read_text() for key, file in files.items()})
        return str(directory / "authority.crt")

    def test_pods_with_tls_roll_to_new_addresses(self):
        self.kubelet = Kubelet(self.engine, self.api, zones="aaaabc")
        self.add_certificate("own", "*." + DOMAIN)
        authority = self.add_certificate("public", SERVICE)
        self.add_secret("storage", {"storage.key": os.urandom(32).hex()})
        values = "tls.secretName=own,tls.publicSecretName=public,encryption.secretName=storage"
        self.install(values)
        nodes = json.loads(self.admin("status", "--json"))["nodes"]
        self.assertCountEqual([node["zone"] for node in nodes], "abc")
        self.assertEqual(self.execute("coterie", "put", "greeting", "hello")[::2], (0, ""))
        self.assertEqual(self.execute(*runtime.image_settings()["Healthcheck"]["Test"][1:])[0], 0)
        with self.traffic(authority) as traffic:
            old = self.addresses()
            self.upgrade("settings.limits.value_bytes=2097152")
            self.wait_for_rollout()
            self.assertFalse(old & self.addresses())
            self.assertIn("2097152", self.admin("config"))
        evict(self.api, "coterie-1")
        with self.assertRaisesRegex(urllib.error.HTTPError, "429"):
            evict(self.api, "coterie-2")

        # The volumes and the passwords outlive the release. All addresses change at once.
        self.helm("uninstall", "coterie")
        self.wait(lambda: not self.kubelet.pods, "all pods have stopped")
        self.install(values)
        traffic.verify()

    def test_a_cluster_grows_shrinks_and_replaces_a_volume(self):
        self.kubelet = Kubelet(self.engine, self.api, zones=[None] * 4)
        self.install("insecure=true")
        first = self.addresses()
        with self.traffic() as traffic:
            self.upgrade("nodes=4")
            self.wait_for_new_pod("coterie-3")
            self.change("join", f"coterie-3.{DOMAIN}:7402")
            self.wait_for_rollout()
            traffic.wait_for_progress()

            self.assertIn("one pod at a time", self.refusal("--set=nodes=2,initialNodes=2"))
            self.assertIn("let coterie-3 leave", self.refusal("--set=nodes=3"))
            self.change("leave", "coterie-3")
            self.wait(lambda: not self.kubelet.pods["coterie-3"].is_ready, "the pod is unready")
            self.upgrade("nodes=3")
            self.wait_for_rollout()
            self.assertEqual(self.addresses(), first)

            self.api.ask(CORE + "/persistentvolumeclaims/data-coterie-1", "DELETE")
            self.api.ask(CORE + "/pods/coterie-1", "DELETE")
            self.wait_for_new_pod("coterie-1")
            self.assertIn("coterie-1 is ready, or set riskQuorum=4", self.refusal())
            self.upgrade("riskQuorum=4")
            self.assertIn("riskQuorum=5", self.refusal())
            self.change("replace", "--dead", "coterie-1", f"coterie-1.{DOMAIN}:7402")
            self.wait_for_rollout()

    def test_the_autopilot_joins_pods_and_recovers_a_volume(self):
        self.kubelet = Kubelet(self.engine, self.api, zones=[None] * 5)
        self.install("insecure=true,autopilot.join=true")
        self.admin("autopilot", "set", "--patience", "10s")
        with self.traffic():
            self.upgrade("nodes=5")
            self.wait_for_rollout()
            self.admin("transfers", "--wait")
            self.assertIn("cluster-admin leave coterie-4 --yes", self.refusal("--set=nodes=4"))

            self.api.ask(CORE + "/persistentvolumeclaims/data-coterie-1", "DELETE")
            self.api.ask(CORE + "/pods/coterie-1", "DELETE")
            self.wait_for_new_pod("coterie-1")
            self.wait_for_rollout()
            self.wait(lambda: '"recover"' in self.admin("autopilot", "--json"), "it is recorded")


if __name__ == "__main__":
    runtime.main(*TOOLS)
