"""A member that returns with an empty disk recovers by itself, unless that could do harm."""

import os
import time
import unittest

import namespaces
from cluster import wait_until
from piloted_cluster import PilotedCluster, redis_at, wait_for_verdict, wipe
from safe_cluster import SafeCluster


class Recovery(unittest.TestCase):
    def wait_for_recovery(self, cluster, peer, member):
        wait_until(lambda: (cluster.members() or {}).get(peer.address("gossip")) == member
                   and peer.is_ready() and cluster.actions(), "the recovery")
        cluster.wait_well()
        self.assertEqual(cluster.actions(), ["recover"])
        cluster.admin("verify")

    def test_a_founder_recovers_at_its_address_but_not_while_another_is_away(self):
        with PilotedCluster() as cluster:
            cluster.start()
            cluster.set_policy("--join", "on", "--replace-after", "1s")
            first, lost, other = cluster.peers
            member = cluster.members()[lost.address("gossip")]
            with redis_at(first) as client:
                client.set("key", "kept")
            lost.kill()
            other.kill()
            wipe(lost)
            lost.start()
            wait_for_verdict(lost, "is away, too")
            other.start()
            self.wait_for_recovery(cluster, lost, member)
            # The recovered node votes again, on keys and on epochs.
            other.kill()
            with redis_at(lost) as client:
                self.assertEqual(client.get("key"), b"kept")
            cluster.admin("bucket", "create", "later")

    def test_only_one_node_may_claim_a_name(self):
        with PilotedCluster() as cluster:
            cluster.start()
            cluster.set_policy("--join", "on")
            lost = cluster.peers[2]
            member = cluster.members()[lost.address("gossip")]
            lost.kill()
            spare = cluster.arrive(lost.name, spare=True)
            heir, rival = cluster.arrive(lost.name), cluster.arrive(lost.name)
            wait_for_verdict(heir, f"{rival.address('gossip')} may be that member, too")
            wait_for_verdict(rival, f"{heir.address('gossip')} may be that member, too")
            rival.kill()
            self.wait_for_recovery(cluster, heir, member)
            wait_for_verdict(spare, "this node is a spare")

    def test_a_node_finds_a_rival_whose_news_it_has_missed(self):
        if namespaces.outside:
            self.skipTest(namespaces.outside)
        with PilotedCluster() as cluster:
            cluster.start()
            cluster.set_policy("--join", "on")
            lost = cluster.peers[2]
            lost.kill()
            heir = cluster.arrive(lost.name)
            wait_for_verdict(heir, "it recovers as that member by itself")
            namespaces.shell("nft add table ip deaf")
            namespaces.shell("nft add chain ip deaf come {type filter hook input priority 0;}")
            namespaces.shell(f"nft add rule ip deaf come udp dport {heir.ports['gossip']} drop")
            try:
                rival = cluster.arrive(lost.name)
                wait_until(lambda: "has found its cluster" in rival.log_text(), "the rival")
                time.sleep(2)  # the others stop repeating the news
            finally:
                namespaces.shell("nft delete table ip deaf")
            wait_for_verdict(heir, f"{rival.address('gossip')} may be that member, too")

    def test_a_drained_member_gets_time_to_mount_its_volume(self):
        with PilotedCluster(peers=4) as cluster:
            cluster.start()
            cluster.set_policy("--join", "on", patience="1h")
            drained = cluster.peers[3]
            member = cluster.members()[drained.address("gossip")]
            drained.terminate()
            os.rename(drained.data, cluster.path("volume"))
            drained.start()
            wait_for_verdict(drained, "because that member was stopped cleanly")
            cluster.admin("weight", member, "2")
            wait_for_verdict(drained, "an operator has staged a change")
            cluster.admin("clear")
            drained.terminate()
            wipe(drained)
            os.rename(cluster.path("volume"), drained.data)
            drained.start()
            cluster.wait_ready()
            cluster.wait_well()
            self.assertEqual(cluster.actions(), [])

    def test_nodes_join_and_recover_with_tls_accounts_and_encryption(self):
        with SafeCluster(partitions=16) as cluster:
            password = os.urandom(12).hex()
            added, = cluster.make_peers(1, 3)
            cluster.configure(added, "zone3", f'seeds = ["{cluster.peers[0].address("gossip")}"]\n')
            for peer in (*cluster.peers, added):
                cluster.set_modes(peer, "require", "required")
                cluster.set_storage_keys(peer, os.urandom(32).hex())
                with open(peer.config, "a", encoding="utf-8") as file:
                    file.write(f'[first_start]\nadmin_password = "{password}"\n')
            cluster.use_tls_in_clients()
            cluster.environment |= {"COTERIE_USER": "root", "COTERIE_PASSWORD": password}
            cluster.start()
            cluster.wait_well()
            cluster.admin("autopilot", "set", "--join", "on", "--patience", "1s")
            cluster.peers.append(added)
            added.start()
            cluster.wait_well()
            wait_until(lambda: not cluster.admin("autopilot")["actions"][0]["under_way"], "joined")
            added.terminate()
            wipe(added)
            added.start()
            cluster.wait_well()
            wait_until(lambda: [action["kind"] for action in cluster.admin("autopilot", at=3)
                                ["actions"]] == ["join", "recover"], "both actions")


if __name__ == "__main__":
    namespaces.enter()
    unittest.main()
