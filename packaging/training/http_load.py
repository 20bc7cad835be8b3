"""The load at the two ports that speak HTTP: records, and S3."""

import contextlib
import functools
import http.client
import json

import s3_load
from s3_load import Request

from .cluster import PATIENCE, Round, expect


class Client(http.client.HTTPConnection):
    def __init__(self, now: Round) -> None:
        super().__init__(now.peer.address("http"), timeout=PATIENCE)

    def ask(self, method: str, path: str, body: str | None = None, status: int = 200) -> str:
        self.request(method, "/v1/buckets/" + path, body and body.encode())
        answer = self.getresponse()
        text = answer.read().decode()
        expect(answer.status, status, f"{method} {path}: {text}")
        return text


def records(now: Round) -> None:
    values = now.records(f"note{now.number}", 250)
    with contextlib.closing(Client(now)) as client:
        for key, value in values.items():
            client.ask("PUT", f"commit/keys/{key}", value, status=204)
        for key, value in [*values.items()] * 2:
            expect(client.ask("GET", f"commit/keys/{key}"), value, key)
        batch = json.dumps({"requests": [{"op": "get", "key": key} for key in [*values][:1000]]})
        results = json.loads(client.ask("POST", "commit/batch", batch))["results"]
        expect([each["record"]["values"][0]["value"] for each in results],
               [*values.values()][:1000], "a batch")
        for key in [*values][::3]:
            client.ask("DELETE", f"commit/keys/{key}", status=204)
            client.ask("GET", f"commit/keys/{key}", status=404)


def merging_and_transactions(now: Round) -> None:
    with contextlib.closing(Client(now)) as client:
        for key, value in now.records("cart", 80).items():
            for kind, operation in (("counter", {"op": "add", "amount": 2}),
                                    ("set", {"op": "add_member", "member": value[:20]}),
                                    ("map", {"op": "add_to_field", "field": "tea", "amount": 1})):
                path = f"merging/keys/{kind}:{key}"
                client.ask("POST", path, json.dumps({"operations": [operation]}))
                expect(json.loads(client.ask("GET", path))["values"][0]["type"], kind, path)
            steps = json.dumps({"steps": [{"op": "put", "key": key, "value": value},
                                          {"op": "add", "key": "sold:" + key, "amount": 1}]})
            answer = json.loads(client.ask("POST", "linearizable/transaction", steps))
            expect(answer["applied"], True, "a transaction")


def files(now: Round) -> None:
    sizes = [300 + 7919 * index % 60_000 for index in range(now.count(80))]
    sizes += [2_500_000] * now.count(2)
    puts = [Request("PUT", f"/photos/{index}", number=now.number + index, sent_bytes=size)
            for index, size in enumerate(sizes)]
    gets = [Request("GET", put.path,
                    is_right=functools.partial(s3_load.is_content, put.number, put.sent_bytes))
            for put in puts]
    listing = Request("GET", query="list-type=2&prefix=photos%2F",
                      is_right=lambda body: body.count(b"<Key>") == min(len(sizes), 1000))
    for requests in (puts, gets * 2, [listing] * now.count(10)):
        tally = s3_load.drive([peer.ports["s3"] for peer in now.cluster.peers], 4, requests)
        expect(tally.first_error, "", "S3")
