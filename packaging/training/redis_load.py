"""The load at the Redis port."""

import io
import socket
from collections.abc import Iterator

from .cluster import PATIENCE, Round, expect

TAGS, ATOMIC, LWW, MERGING = range(4)  # the databases
SCRIPT = "return cjson.encode({redis.call('INCRBY', KEYS[1], ARGV[1])})"
Step = tuple[tuple[object, ...], object]  # a command, and the answer that it must get


def encode(words: tuple[object, ...]) -> bytes:
    return (f"*{len(words)}\r\n"
            + "".join(f"${len(word)}\r\n{word}\r\n" for word in map(str, words))).encode()


def read_answer(stream: io.BufferedIOBase) -> object:
    line = stream.readline().decode()
    kind, text = line[:1], line[1:-2]
    if kind == "$":
        return None if text == "-1" else stream.read(int(text) + 2)[:-2].decode()
    if kind == "*":
        return [read_answer(stream) for _ in range(int(text))]
    return int(text) if kind == ":" else text if kind == "+" else line


def send(now: Round, database: int, steps: list[Step], at_once: int) -> None:
    steps = [(("SELECT", database), "OK"), *steps]
    with socket.create_connection((now.peer.host, now.peer.ports["redis"]), PATIENCE) as link, \
            link.makefile("rb") as answers:
        for first in range(0, len(steps), at_once):
            batch = steps[first:first + at_once]
            link.sendall(b"".join(encode(command) for command, _ in batch))
            for command, answer in batch:
                expect(read_answer(answers), answer, command)


def strings(now: Round, name: str, count: int) -> list[Step]:
    old, new = now.records(name, count, rounds_ago=1), now.records(name, count)
    steps: list[Step] = [(("GET", key), old.get(key)) for key in new]
    steps += [(("SET", key, value, *(("EX", 86_400) if len(value) % 5 == 0 else ())), "OK")
              for key, value in new.items()]
    return steps + [(("GET", key), value) for key, value in sorted(new.items())]


def single(now: Round) -> None:
    for database, count in ((TAGS, 250), (ATOMIC, 50), (LWW, 50)):
        send(now, database, strings(now, "session", count), 1)


def pipelined(now: Round) -> None:
    for database, count in ((TAGS, 3000), (ATOMIC, 800), (LWW, 800), (MERGING, 300)):
        send(now, database, strings(now, "cache", count), 24)


def collection_steps(key: str, value: str) -> Iterator[Step]:
    user, queue, tags, scores, visits, events = keys = [f"{{{key}}}{n}" for n in range(6)]
    yield from [
        (("HSET", user, "name", value, "city", "Oslo"), 2), (("HGET", user, "name"), value),
        (("HINCRBY", user, "age", 3), 3), (("HMGET", user, "city", "age"), ["Oslo", "3"]),
        (("RPUSH", queue, value, "b", "c"), 3), (("LPOP", queue), value),
        (("LRANGE", queue, 0, -1), ["b", "c"]),
        (("SADD", tags, "a", "b"), 2), (("SISMEMBER", tags, "a"), 1), (("SREM", tags, "a"), 1),
        (("SMEMBERS", tags), ["b"]),
        (("ZADD", scores, 2, "b", 1, "a"), 2), (("ZINCRBY", scores, 2, "a"), "3"),
        (("ZRANGE", scores, 0, -1), ["b", "a"]),
        (("XADD", events, "1-1", "text", value), "1-1"),
        (("XRANGE", events, "-", "+"), [["1-1", ["text", value]]]),
        (("MULTI",), "OK"), (("INCR", visits), "QUEUED"), (("EXPIRE", visits, 3600), "QUEUED"),
        (("EXEC",), [1, 1]), (("EVAL", SCRIPT, 1, visits, 4), "[5]"),
        (("MSET", key, value, key + "+", "b"), "OK"), (("MGET", key, key + "+"), [value, "b"]),
        (("PEXPIRE", key, 1), 1), (("DEL", *keys), len(keys)), (("EXISTS", user), 0)]


def collections(now: Round) -> None:
    for database, count, at_once in ((TAGS, 40, 1), (ATOMIC, 20, 8)):
        send(now, database, [step for key, value in now.records(f"user{now.number}", count).items()
                             for step in collection_steps(key, value)], at_once)
