"""The answers and events of Sentinel, beside those of a real one, with and without a log-in."""

import os
import pathlib
import re
import subprocess
import sys
import time
import unittest

import redis

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../process"))
import current_servers  # noqa: E402
from cluster import PATIENCE, wait_until  # noqa: E402
from ports import free_ports  # noqa: E402
from redis_cluster import RedisCluster  # noqa: E402

PASSWORD = "a password for the tests"
LOG_IN_SECONDS = 10


class ThreePorts(RedisCluster):
    def configure(self, peer, zone, cluster):
        peer.ports["sentinel"], peer.ports["replica"] = free_ports(2)
        self.settings = f'sentinel_listen = "{peer.address("sentinel")}"\n'
        if peer is self.peers[2]:
            self.settings += f'replica_listen = "{peer.address("replica")}"\n'
        super().configure(peer, zone, cluster + f'[first_start]\nredis_password = "{PASSWORD}"\n')

    def wait_ready(self):
        wait_until(lambda: all(peer.get("/readyz") for peer in self.peers), "all nodes are ready")


class Talk:
    """A connection that returns replies as they are, and errors as text."""

    def __init__(self, port, password=None):
        self.link = redis.Connection("127.0.0.1", port, password=password, decode_responses=True,
                                     socket_timeout=PATIENCE)

    def __call__(self, command):
        self.link.send_command(*command.split())
        try:
            return self.link.read_response()
        except redis.AuthenticationError:
            return "NOAUTH"
        except redis.ResponseError as error:
            return f"error: {error}"

    def records(self, command):
        return [pairs(each) for each in self(command)]

    def events_until(self, channel, begins):
        """Returns the messages that came by a pattern, up to the given one."""
        heard = []
        while not heard or heard[-1][0] != channel or not heard[-1][1].startswith(begins):
            heard.append(tuple(self.link.read_response()[2:]))
        return heard


def pairs(words):
    return dict(zip(words[::2], words[1::2]))


def form_of(event):
    """Returns an event without its ids, ports and numbers."""
    return event[0], re.sub(r"\b[0-9a-f]{40}\b|\d+", "N", event[1])


class RealSentinel:
    """A master, a replica and two Sentinels of Redis."""

    def __init__(self, case, folder):
        self.case, self.folder = case, folder
        self.master, self.replica, self.port, other = free_ports(4)
        self.processes = {}
        self.start(self.master, "repl-diskless-sync-delay 0")
        self.start(self.replica, f"replicaof 127.0.0.1 {self.master}")
        wait_until(lambda: "state=online" in ask(self.master, "info"), "the replica is linked")
        # The second one never begins a failover, because two could split the vote.
        for port, quorum in ((self.port, 1), (other, 3)):
            self.start(port, f"sentinel monitor mymaster 127.0.0.1 {self.master} {quorum}\n"
                       "sentinel down-after-milliseconds mymaster 2000", "--sentinel")
        wait_until(lambda: "slaves=1,sentinels=2" in ask(self.port, "info"), "they know each other")

    def start(self, port, settings, *flags):
        file = pathlib.Path(self.folder, f"{port}.conf")
        file.write_text(f"port {port}\nbind 127.0.0.1\ndir {self.folder}\n{settings}\n")
        program = current_servers.CURRENT_REDIS or "redis-server"
        process = subprocess.Popen([program, file, *flags], stdout=subprocess.DEVNULL)
        self.case.addClassCleanup(process.wait)
        self.case.addClassCleanup(process.kill)
        self.processes[port] = process


def ask(port, command, password=None):
    try:
        return Talk(port, password)(command)
    except redis.ConnectionError:
        return ""


class Sentinel(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(ThreePorts(partitions=16))
        cls.cluster.start()
        cls.ports = [peer.ports for peer in cls.cluster.peers]
        for ports in cls.ports:
            wait_until(lambda: ask(ports["redis"], "get a", PASSWORD) is None, "the first user")
        cls.stranger = cls.talk("redis")
        cls.stranger("psubscribe *")
        cls.stranger_since = time.monotonic()
        cls.real = RealSentinel(cls, cls.cluster.directory)

    @classmethod
    def talk(cls, port, password=None, peer=0):
        return Talk(cls.ports[peer][port], password)

    def test_answers_have_the_fields_of_a_real_sentinel(self):
        real = Talk(self.real.port)
        for ours in (self.talk("redis", PASSWORD), self.talk("sentinel", PASSWORD, peer=2)):
            for command in ("masters", "replicas mymaster", "slaves mymaster",
                            "sentinels mymaster"):
                theirs = real.records("sentinel " + command)[0]
                for record in ours.records("sentinel " + command):
                    self.assertEqual([(name, text.isdigit()) for name, text in record.items()],
                                     [(name, text.isdigit()) for name, text in theirs.items()])
                    for name in ("flags", "role-reported"):
                        self.assertEqual(record.get(name), theirs.get(name))
            self.assertEqual(ours("sentinel master mymaster"), ours("sentinel masters")[0])

    def test_the_sentinel_port_is_only_a_sentinel(self):
        real = Talk(self.real.port)
        for ours in (self.talk("sentinel"), self.talk("sentinel", PASSWORD)):
            self.assertEqual(ours("role"), [real("role")[0], ["mymaster", "test"]])
            self.assertEqual(list(pairs(ours("hello 2"))), list(pairs(real("hello 2"))))
            for talk in (ours, real):
                self.assertEqual(pairs(talk("hello 2"))["mode"], "sentinel")
                self.assertEqual(talk("ping"), "PONG")
                self.assertIn("redis_mode:sentinel", talk("info server"))
                self.assertRegex(talk("info"), r"master0:name=mymaster,status=ok,"
                                 r"address=127.0.0.1:\d+,slaves=\d,sentinels=\d")
                for command in ("get a", "select 0", "multi", "config get *", "echo a"):
                    self.assertIn("unknown command", talk(command))
            self.assertIn(str(self.ports[0]["redis"]), ours("publish news a"))

    def test_each_port_names_the_ports_of_its_kind(self):
        def named(command, port, peer=0):
            records = self.talk(port, PASSWORD, peer).records(f"sentinel {command} any")
            return {int(record["port"]) for record in records}
        first, second, last = self.ports
        for port in ("redis", "sentinel"):
            self.assertEqual(named("sentinels", port), {second[port], last[port]})
        self.assertEqual([named("replicas", port, peer) for port in ("redis", "sentinel")
                          for peer in (0, 2)],
                         [{last["replica"]}, {first["redis"], second["redis"]},
                          {first["redis"]}, {last["replica"]}])

    def test_the_replica_port_reads_as_a_replica(self):
        ours, real = self.talk("replica", PASSWORD, peer=2), Talk(self.real.replica)
        self.assertEqual(ours("role")[:4], ["slave", "127.0.0.1", self.ports[2]["redis"],
                                            real("role")[3]])
        self.assertEqual(pairs(ours("hello 2"))["role"], pairs(real("hello 2"))["role"])
        for line in ("role:slave", "master_link_status:up"):
            self.assertIn(line, ours("info replication"))
        self.talk("redis", PASSWORD)("set greeting hello")
        self.assertEqual(ours("get greeting"), "hello")
        self.assertEqual(self.talk("replica", peer=2)("get greeting"), "NOAUTH")

    def test_predis_skips_a_replica_that_calls_itself_a_master(self):
        for record in self.talk("redis", PASSWORD, peer=2)("sentinel slaves any"):
            self.assertEqual((record[9], pairs(record)["master-link-status"],
                              pairs(record)["flags"]), ("disconnected", "err", "slave"))

    def test_the_ready_check_of_ioredis_lacks_the_role_only_when_it_wants_a_replica(self):
        def ioredis(peer):
            talk = self.talk("redis", PASSWORD, peer)
            talk("client setinfo lib-name ioredis")
            return talk

        def has_role(talk):
            return ["role:" in talk("info") for _ in "12"]

        self.talk("redis", PASSWORD, peer=1)("sentinel slaves any")
        self.assertEqual(has_role(ioredis(0)), [True, True])
        ioredis(1)("sentinel slaves any")
        wait_until(lambda: has_role(ioredis(0)) == [False, True], "the other node has heard of it")
        self.assertEqual(has_role(self.talk("redis", PASSWORD)), [True, True])

    def test_stackexchange_learns_of_no_second_master(self):
        talk = self.talk("redis", PASSWORD)
        self.assertEqual(len(talk("cluster nodes").splitlines()), 3)
        talk("client setinfo lib-name SE.Redis")
        self.assertRegex(talk("cluster nodes"), r"^[^\n]* myself,master [^\n]* 0-16383\n$")

    def test_a_stranger_reaches_only_sentinel(self):
        talk = self.talk("redis")
        for command in ("ping", "get a", "info", "client list", "subscribe news", "psubscribe n*",
                        "subscribe +sdown news", "ssubscribe +sdown", "publish news a", "multi",
                        "psubscribe * n*", "psubscribe" + " *" * 17, "psubscribe " + "*" * 65):
            self.assertEqual(talk(command), "NOAUTH", command)
        for command in ("hello 2", "client setinfo lib-name any", "client setname any"):
            self.assertNotRegex(str(talk(command)), "NOAUTH|error")
        self.assertIn("unknown subcommand", talk("client maint_notifications on"))
        own = str(self.ports[0]["redis"])
        for _ in range(100):
            self.assertEqual(talk("sentinel get-master-addr-by-name any"), ["127.0.0.1", own])
        self.assertEqual([each["port"] for each in talk.records("sentinel replicas any")], [own])
        self.assertEqual([talk("ping"), talk("sentinel sentinels any"), talk("get a")],
                         ["PONG", [], "NOAUTH"])

    def test_a_current_redis_py_needs_no_password_for_the_sentinels(self):
        if not current_servers.CURRENT_PYTHON:
            self.skipTest("a current redis-py is not installed; tests/setup full installs it")
        program = f"""import redis
for protocol in (2, 3):
    nodes = redis.Sentinel([("127.0.0.1", {self.ports[0]["redis"]})], password="{PASSWORD}",
                           protocol=protocol)
    nodes.master_for("mymaster").set("protocol", protocol)
    print(int(nodes.slave_for("mymaster").get("protocol")))"""
        self.assertEqual(subprocess.check_output([current_servers.CURRENT_PYTHON, "-c", program],
                                                 timeout=PATIENCE), b"2\n3\n")

    def test_z_events_have_the_forms_of_a_real_sentinel(self):
        """Runs last, because it kills nodes."""
        real, data, sentinel = Talk(self.real.port), *(
            self.talk(port, PASSWORD, peer=1) for port in ("redis", "sentinel"))
        for talk in (real, data, sentinel):
            talk("psubscribe *")
        self.real.processes[self.real.master].kill()
        theirs = {form_of(each) for each in real.events_until("+sdown", "slave")}
        self.talk("redis", PASSWORD)("sentinel get-master-addr-by-name unlisted")
        self.assertEqual(self.talk("redis", PASSWORD)("publish news secret"), 1)
        self.assertEqual(data.link.read_response()[2:], ["news", "secret"])
        time.sleep(max(1, self.stranger_since + LOG_IN_SECONDS + 2 - time.monotonic()))
        self.cluster.peers[2].kill()
        first, second, last = (f"127.0.0.1 {ports['redis']}" for ports in self.ports)
        for talk, count in ((data, 4), (sentinel, 3)):
            heard = talk.events_until("+switch-master", "unlisted")
            self.assertIn(("+switch-master", f"mymaster {last} {second}"), heard)
            # A Sentinel of Redis that fails is a separate event there.
            forms = {form_of(each) for each in heard
                     if "mymaster" in each[1] and not each[1].startswith("sentinel")}
            self.assertEqual((len(forms), forms - theirs), (count, set()))
        heard = self.stranger.events_until("+switch-master", "mymaster")
        self.assertEqual({(channel, text.partition(" ")[2]) for channel, text in heard},
                         {("+switch-master", f"{first} {first}")})
        self.cluster.peers[2].start()
        channel, text = data.events_until("+slave", "slave")[-1]
        self.assertIn(form_of((channel, re.sub(r"@ \w+", "@ mymaster", text))), theirs)

        for peer in self.cluster.peers[1:]:
            peer.kill()
        port, only_sentinel = self.ports[0]["redis"], self.ports[0]["sentinel"]
        wait_until(lambda: "NOQUORUM" in ask(only_sentinel, "sentinel ckquorum any"), "it is alone")
        wait_until(lambda: ask(port, "sentinel get-master-addr-by-name any") is None, "no master")
        self.assertEqual([ask(port, "sentinel replicas any"), ask(port, "sentinel slaves any"),
                          ask(only_sentinel, "hello 3"), ask(only_sentinel, "sentinel masters")],
                         [""] * 4, "it closes the connection")
        self.assertIn("standalone", ask(port, "hello 2"))


if __name__ == "__main__":
    unittest.main()
