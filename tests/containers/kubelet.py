"""Stands in for the kubelets, the disks and the DNS of Kubernetes. It runs pods with runc."""

import collections
import contextlib
import os
import random
import re
import ssl
import time
import urllib.request

from control_plane import CORE, NAMESPACE

ZONE = "topology.kubernetes.io/zone"
DNS_CACHE_SECONDS = 12  # longer than a pod needs to stop
# Like a kubelet, the probes verify no certificate.
PROBE_TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
PROBE_TLS.check_hostname = False
PROBE_TLS.verify_mode = ssl.CERT_NONE


def expand(text, variables):
    return re.sub(r"\$\((\w+)\)", lambda match: variables[match[1]], text)


def variables_of(container, metadata):
    fields = {"metadata.name": metadata["name"],
              f"metadata.labels['{ZONE}']": metadata["labels"][ZONE]}
    out = {}
    for each in container["env"]:
        out[each["name"]] = (expand(each["value"], out) if "value" in each
                             else fields[each["valueFrom"]["fieldRef"]["fieldPath"]])
    return out


class Probe:
    def __init__(self, container, kind, address):
        self.rule = container[kind + "Probe"]
        get = self.rule["httpGet"]
        ports = {each["name"]: each["containerPort"] for each in container["ports"]}
        self.url = f"{get['scheme'].lower()}://{address}:{ports[get['port']]}{get['path']}"
        self.due = time.monotonic() + self.rule.get("initialDelaySeconds", 0)
        self.passes = kind == "liveness"
        self.failures = 0

    def look(self):
        if time.monotonic() >= self.due:
            self.due = time.monotonic() + self.rule["periodSeconds"]
            self.failures += 1
            with contextlib.suppress(OSError), urllib.request.urlopen(
                    self.url, timeout=self.rule["timeoutSeconds"], context=PROBE_TLS):
                self.failures, self.passes = 0, True
            self.passes &= self.failures < self.rule["failureThreshold"]
        return self.passes


class Pod:
    def __init__(self, engine, document, volumes):
        [spec] = document["spec"]["containers"]
        ids = document["spec"]["securityContext"]
        variables = variables_of(spec, document["metadata"])
        self.container = engine.start(
            document["spec"]["hostname"], variables=variables,
            arguments=[expand(each, variables) for each in spec["args"]],
            mounts={each["mountPath"]: volumes[each["name"]] for each in spec["volumeMounts"]},
            user={"uid": ids["runAsUser"], "gid": ids["runAsGroup"],
                  "additionalGids": [ids["fsGroup"]]},
            memory_bytes=int(spec["resources"]["limits"]["memory"].removesuffix("Gi")) << 30)
        self.startup, self.liveness, self.readiness = (
            Probe(spec, kind, self.container.address)
            for kind in ("startup", "liveness", "readiness"))
        self.is_ready = None
        self.is_stopping = False

    def probe(self):
        """Returns the new status, or None if it has not changed."""
        has_started = self.startup.passes or self.startup.look()
        assert not has_started or self.liveness.look(), "a liveness probe has failed"
        was_ready, self.is_ready = self.is_ready, has_started and self.readiness.look()
        if was_ready == self.is_ready:
            return None
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        return {"phase": "Running", "podIP": self.container.address, "conditions": [
            {"type": "Ready", "status": str(self.is_ready), "lastTransitionTime": now}]}


class Kubelet:
    """Call step() again and again."""

    def __init__(self, engine, api, zones):
        self.engine = engine
        self.api = api
        self.pods = {}
        self.dns_history = collections.deque()
        for index, zone in enumerate(zones):
            name = f"machine-{index}"
            labels = {"kubernetes.io/hostname": name} | ({ZONE: zone} if zone else {})
            api.ask("/api/v1/nodes", "POST", {
                "metadata": {"name": name, "labels": labels},
                "status": {"capacity": {"cpu": "8", "memory": "32Gi", "pods": "10"}}})
        for index in range(8):
            api.ask("/api/v1/persistentvolumes", "POST", {
                "metadata": {"name": f"disk-{index}"},
                "spec": {"capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"],
                         "hostPath": {"path": str(engine.directory / f"disk-{index}")}}})

    def step(self):
        for document in self.api.ask(CORE + "/pods")["items"]:
            if "nodeName" in document["spec"]:
                self.tend(document["metadata"]["name"], document)
        self.publish_names()

    def tend(self, name, document):
        if name not in self.pods:
            # Kubernetes copies this label since 1.35.
            machine = self.api.ask("/api/v1/nodes/" + document["spec"]["nodeName"])["metadata"]
            document["metadata"]["labels"].setdefault(ZONE, machine["labels"].get(ZONE, ""))
            group = document["spec"]["securityContext"]["fsGroup"]
            self.pods[name] = Pod(self.engine, document, {
                each["name"]: self.volume(each, group) for each in document["spec"]["volumes"]})
        pod = self.pods[name]
        if "deletionTimestamp" in document["metadata"] and not pod.is_stopping:
            pod.is_stopping = True
            pod.container.signal("TERM")
        if (code := pod.container.process.poll()) is not None:
            assert pod.is_stopping and code == 0, f"{name} has ended with {code}"
            self.pods.pop(name).container.remove()
            self.api.ask(f"{CORE}/pods/{name}?gracePeriodSeconds=0", "DELETE")
        elif status := pod.probe():
            self.api.ask(f"{CORE}/pods/{name}/status", "PATCH", {"status": status})

    def volume(self, volume, group):
        if secret := volume.get("secret"):
            path = self.engine.directory / os.urandom(8).hex()
            path.mkdir()
            for key, value in self.api.secret(secret["secretName"]).items():
                (path / key).write_text(value)
                (path / key).chmod(secret["defaultMode"])
            return path
        claim = self.api.ask(
            f"{CORE}/persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}")
        path = self.engine.directory / claim["spec"]["volumeName"]
        (path / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
        os.chown(path, 0, group)
        path.chmod(0o2775)
        return path

    def publish_names(self):
        """A service's name leads to one of its ready pods. The names of pods change late."""
        services, pods = {}, {}
        path = f"/apis/discovery.k8s.io/v1/namespaces/{NAMESPACE}/endpointslices"
        for part in self.api.ask(path)["items"]:
            service = part["metadata"]["labels"]["kubernetes.io/service-name"]
            ready = [each for each in part["endpoints"] or [] if each["conditions"]["ready"]]
            if ready:
                services[f"{service}.{NAMESPACE}.svc"] = random.choice(ready)["addresses"][0]
            pods |= {f"{each['hostname']}.{service}.{NAMESPACE}.svc.cluster.local":
                     each["addresses"][0] for each in ready if "hostname" in each}
        self.dns_history.append((time.monotonic(), pods))
        while self.dns_history[0][0] < time.monotonic() - DNS_CACHE_SECONDS:
            self.dns_history.popleft()
        self.engine.names.update(
            dict.fromkeys(self.engine.names) | self.dns_history[0][1] | services)
