"""Queries of an index whose fields have types."""

import unittest

from http_cluster import WithCluster


class TypedIndex(WithCluster):
    options = {"peers": 1}

    @classmethod
    def prepare(cls):
        cls.cluster.start()
        cls.cluster.create("parcels")
        cls.cluster.admin("index", "create", "parcels", "by_stop", "--field", "stops.town",
                          "--field", "stops.at:time", "--same-element", "stops")
        cls.cluster.wait_for("/v1/buckets/parcels/indexes/by_stop")

    def test_the_list_has_the_types(self):
        self.assertEqual(self.http.send("GET", "/v1/buckets/parcels/indexes").json["indexes"], [
            {"name": "by_stop", "fields": ["stops.town", "stops.at"], "terms": "plain",
             "types": ["any", "time"], "same_element": "stops"}])

    def test_a_bound_is_a_date_or_a_time(self):
        self.http.put("parcels", "p", '{"stops": [{"town": "Ulm", "at": "2027-01-31T12:00:00Z"}]}')
        for count, bound in ((1, {"through": "2027-01-31"}), (0, {"to": "2027-01-31"}),
                             (0, {"through": "2027-01-31T12:30:00+01:00"})):
            page = self.gives(200, self.http.find("parcels", "by_stop", value="Ulm", **bound)).json
            self.assertEqual(len(page["records"]), count, bound)

    def test_a_wrong_bound_or_null_is_named(self):
        for words, body, query in (("one upper bound", None, {"to": 1, "through": 1}),
                                   ("one upper bound", {"to": 1, "through": 1}, {}),
                                   ("null", {"through": None}, {}),
                                   ("value=null", None, {"value": "a", "null": "true"})):
            answer = self.client().find("parcels", "by_stop", body, **query)
            self.gives("invalid_argument", answer, words)


if __name__ == "__main__":
    unittest.main()
