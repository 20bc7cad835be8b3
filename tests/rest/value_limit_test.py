"""The limit of a value in linearizable buckets, with and without limits.value_bytes."""

import pathlib
import unittest

from http_cluster import WithCluster
from cluster import COTERIE, run


class DefaultLimit(WithCluster):
    def test_a_linearizable_bucket_takes_values_of_4_mib(self):
        most = "v" * (4 << 20)
        put = {"op": "put", "key": self.key, "value": most}
        append = {"op": "append", "key": self.key, "value": "v"}
        self.gives(200, self.http.transact(put | {"value": most[1:]}, append))
        self.gives("too_large", self.http.transact(append))
        self.gives(204, self.http.put("ordered", self.key, most))
        self.gives("too_large", self.http.put("ordered", self.key, most + "v"))
        self.gives("too_large", self.http.put("default", self.key, most))
        path = pathlib.Path(self.cluster.directory, "large.tsv")
        path.write_text(f"{self.key} 2\t{most}\n")
        code, _, errors = run([COTERIE, "import", "-b", "ordered", str(path),
                               *self.cluster.seeds()])
        self.assertEqual(code, 0, errors)
        self.assertEqual(len(self.http.get("ordered", self.key + " 2").body), len(most))


class StatedLimit(WithCluster):
    """The operator has set limits.value_bytes, although only to its default."""

    options = {"peers": 1}

    @classmethod
    def prepare(cls):
        with open(cls.cluster.peers[0].config, "a", encoding="utf-8") as config:
            config.write(f"[limits]\nvalue_bytes = {1 << 20}\n")
        cls.cluster.start()

    def test_the_limit_of_a_value_holds_in_linearizable_buckets(self):
        most = "v" * (1 << 20)
        put = {"op": "put", "key": self.key, "value": most}
        append = {"op": "append", "key": self.key, "value": "v"}
        other = {"op": "put", "key": self.key + " 2", "value": "v"}
        self.gives(200, self.http.transact(put | {"value": most[1:]}, append))
        for steps in ([put | {"value": most + "v"}], [append]):
            self.gives("too_large", self.http.transact(*steps), "limits.value_bytes")
            self.gives("too_large", self.http.transact(other, *steps), "limits.value_bytes")
        self.gives("too_large", self.http.put("ordered", self.key, most + "v"))
        self.assertIn("error", self.http.batch("ordered", [put | {"value": most + "v"}])[0])
        self.gives("not_found", self.http.get("ordered", other["key"]))
        path = pathlib.Path(self.cluster.directory, "large.tsv")
        path.write_text(f"{self.key}\t{most}v\n")
        code, out, errors = run([COTERIE, "import", "-b", "ordered", "--overwrite", str(path),
                                 *self.cluster.seeds()])
        self.assertNotEqual(code, 0)
        self.assertIn("limits.value_bytes", out + errors)
        self.assertEqual(len(self.http.get("ordered", self.key).body), len(most))

    def test_the_limit_of_a_value_holds_for_records_that_look_like_redis_data(self):
        self.cluster.create("jobs", "--kind", "linearizable", "--redis-database", "4")
        element = {"op": "put", "key": self.key, "sort_key": "o\0" + "position",
                   "value": "v" * ((1 << 20) + 1)}
        for bucket in ("ordered", "jobs"):
            self.gives("too_large", self.http.transact(element, bucket=bucket), "value_bytes")


if __name__ == "__main__":
    unittest.main(verbosity=2)
