"""The work of `cluster-admin restore` grows no faster than the number of buckets."""

import re
import shutil
import unittest

from cluster import ADMIN, Cluster, run

STEP = 30


@unittest.skipUnless(shutil.which("valgrind"), "valgrind is not installed; run tests/setup")
class Cost(unittest.TestCase):
    def instructions(self, buckets):
        """Returns how many instructions the command needs for so many empty buckets."""
        extra = "".join(f'[[bucket]]\nname = "tenant{i:03}"\n' for i in range(buckets))
        with Cluster(peers=1, partitions=16, extra=extra) as cluster:
            cluster.start()
            words = [cluster.path("backup"), "--node", cluster.peers[0].address("admin")]
            code, _, errors = run([ADMIN, "backup", *words])
            self.assertEqual(code, 0, errors)
            code, _, errors = run(["valgrind", "--tool=cachegrind", "--cache-sim=no",
                                   "--cachegrind-out-file=" + cluster.path("counts"),
                                   ADMIN, "restore", "--replace", *words])
            self.assertEqual(code, 0, errors)
        return int(re.search(r"I +refs: +([\d,]+)", errors)[1].replace(",", ""))

    def test_later_buckets_cost_as_much_as_the_first_ones(self):
        none, few, many = (self.instructions(buckets) for buckets in (0, STEP, 4 * STEP))
        self.assertLess((many - none) / 4, (few - none) * 1.05, (none, few, many))


if __name__ == "__main__":
    unittest.main(verbosity=2)
