"""The load at the native port. The tool `coterie` sends it."""

import json

from .cluster import Round, expect


def coterie(now: Round, bucket: str, *words: str, text: str = "") -> str:
    return now.cluster.run("coterie", *words, "--bucket", bucket, "--deadline", "60s",
                           "--seed", now.peer.address("client"), text=text)


def transfer(now: Round, bucket: str, command: str, records: dict[str, str],
             in_flight: int) -> None:
    """`import` writes the records. `compare` reads them, and fails if one differs."""
    if records:
        replace = ["--overwrite"] if command == "import" and now.number > 0 else []
        coterie(now, bucket, command, *replace, "--format", "tsv", "--in-flight", str(in_flight),
                text="".join(f"{key}\t{value}\n" for key, value in records.items()))


def read_and_write(now: Round, name: str, counts: dict[str, int], *, in_flight: int,
                   mean_bytes: int = 200) -> None:
    for bucket, count in counts.items():
        old, new = (now.records(name, count, mean_bytes=mean_bytes, rounds_ago=n) for n in (1, 0))
        for command, records in (("compare", old), ("import", new), ("compare", new)):
            transfer(now, bucket, command, records, in_flight)


def single(now: Round) -> None:
    read_and_write(now, "user", {"commit": 400, "lww": 150, "linearizable": 80}, in_flight=1)


def pipelined(now: Round) -> None:
    read_and_write(now, "page", {"commit": 5000, "interval": 1000, "lww": 2000, "zstd": 500,
                                 "linearizable": 700}, in_flight=48)


def large_values(now: Round) -> None:
    read_and_write(now, "picture", {"commit": 20, "zstd": 5, "linearizable": 5}, in_flight=4,
                   mean_bytes=100_000)


def ranges(now: Round) -> None:
    """Writes, scans and deletes the records of one partition key."""
    key = f"sensor{now.number}"
    records = {f"{key}\t{sort_key}": value for sort_key, value in now.records("at", 400).items()}
    for bucket in ("commit", "linearizable"):
        transfer(now, bucket, "import", records, 16)
        expect(coterie(now, bucket, "export", key).splitlines(),
               [f"{name}\t{value}" for name, value in sorted(records.items())], "a scan")
        coterie(now, bucket, "delete", key, "--sort-key", min(records).split("\t")[1])
        coterie(now, bucket, "delete", key, "--all")
        expect(coterie(now, bucket, "export", key), "", "a scan after the delete")
    expect(bool(coterie(now, "lww", "export", "--keys-only")), True, "a bucket's scan has keys")


def queries_and_feed(now: Round) -> None:
    customers = now.count(20)
    orders = {key: json.dumps({"customer": f"c{index % customers}", "total": index, "note": note})
              for index, (key, note) in enumerate(now.records("order", 600).items())}
    transfer(now, "orders", "import", orders, 16)
    found = "".join(coterie(now, "orders", "find", "by_customer", f"c{customer}")
                    for customer in range(customers))
    expect(found.count("\n"), len(orders), "the results of the queries")
    events = coterie(now, "orders", "changes", "--cursor", "orders.cursor", "--json")
    expect({json.loads(line).get("key") for line in events.splitlines()} >= set(orders), True,
           "the feed has all keys")
