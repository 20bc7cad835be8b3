"""Generates the commands that a merging database serves."""

import re

from generated_commands import ALL_FORMS, KEYS, Generator

SERVED = """
DEL UNLINK EXISTS TOUCH TYPE TTL PTTL EXPIRETIME PEXPIRETIME PERSIST EXPIRE PEXPIRE EXPIREAT
PEXPIREAT OBJECT MEMORY SET SETEX PSETEX GET STRLEN INCR DECR GETEX MGET MSET INCRBY DECRBY GETRANGE
SUBSTR GETBIT BITCOUNT BITPOS BITFIELD_RO HSET HMSET HGET HEXISTS HSTRLEN HMGET HDEL HGETALL HKEYS
HVALS HLEN HINCRBY HRANDFIELD HSCAN SADD SREM SMISMEMBER SCARD SMEMBERS SISMEMBER SRANDMEMBER SSCAN
SUNION SINTER SDIFF SINTERCARD
""".split()
MERGING_FORMS = [form.replace(" [NX|XX] [GET]", "") for form in ALL_FORMS
                 if form.split()[0] in SERVED]
# The keys of the other kinds are replaced by the first strings, hashes and sets.
MERGING_KEYS = [key if key[3:-1] in ("string", "hash", "set") else KEYS[(0, 2, 6)[at % 3]]
                for at, key in enumerate(KEYS)]
WITH_SEVERAL_KEYS = ("DEL", "UNLINK", "EXISTS", "TOUCH", "MGET", "MSET", "SUNION", "SINTER",
                     "SDIFF", "SINTERCARD", "OBJECT", "MEMORY")


class MergingGenerator(Generator):
    def word(self, name):
        if name != "time":
            return super().word(name)
        return str(self.random.choice((-1, 1, 1, 1, 1000)) * self.random.randint(1, 30_000) * 10**5)

    def command(self, wrong_share):
        while not is_served(words := super().command(wrong_share)):
            pass
        return words


class OneKeyGenerator(MergingGenerator):
    """The commands of a group have one key, and most of them suit its type."""

    def group(self):
        key, size = self.random.choice(self.keys), self.random.randint(2, 8)
        group = []
        while len(group) < size:
            words = self.command(0)
            if key in words or self.random.random() < 0.03:
                group.append([key if word in self.keys else word for word in words])
        return group


def is_served(words):
    """Returns False for conditions, empty keys, and times that are more than 100 years away."""
    name, lowered = words[0], {word.lower() for word in words}
    if name == "SET" and {"nx", "xx", "get"} & lowered:
        return False
    if "" in (words if name in WITH_SEVERAL_KEYS else words[:2]):
        return False
    longest = max((int(word) for word in words if re.fullmatch(r"\d+", word)), default=0)
    if name in ("EXPIRE", "EXPIREAT", "SETEX") or {"ex", "exat"} & lowered:
        return not 3 * 10**9 < longest < 2**63 - 1
    return longest <= 3 * 10**12 or not (name == "PEXPIREAT" or "pxat" in lowered)
