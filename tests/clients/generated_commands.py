"""Makes Redis commands from a seed: right ones, and ones with a word missing, added or replaced."""

import random
import re

# A word in lower case is a placeholder, a|b is a choice, and words in brackets are optional.
FORMS = """
DEL|UNLINK|EXISTS|TOUCH key [key]
TYPE|TTL|PTTL|EXPIRETIME|PEXPIRETIME|PERSIST key
EXPIRE|PEXPIRE|EXPIREAT|PEXPIREAT key time [NX|XX|GT|LT] [XX|GT|LT]
RENAME|RENAMENX key key
COPY key key [REPLACE]
SORT|SORT_RO list|set|zset [LIMIT index index] [ASC|DESC] [ALPHA] [STORE list]
OBJECT ENCODING|REFCOUNT|IDLETIME|FREQ key
MEMORY USAGE key [SAMPLES count]
SET string value [NX|XX] [GET] [EX|PX|EXAT|PXAT time]
SET string value [KEEPTTL]
SETNX|GETSET|APPEND string value
SETEX|PSETEX string time value
GET|GETDEL|STRLEN|INCR|DECR string
GETEX string [EX|PX|EXAT|PXAT time] [PERSIST]
MGET key [string] [string]
MSET|MSETNX string value [string value]
INCRBY|DECRBY string integer
INCRBYFLOAT string score
SETRANGE string count value
GETRANGE|SUBSTR string index index
LCS string string [LEN|IDX] [IDX] [MINMATCHLEN count] [WITHMATCHLEN]
GETBIT string offset
SETBIT string offset 0|1
BITCOUNT string [index index] [BIT|BYTE]
BITPOS string 0|1 [index] [index] [index BIT|BYTE]
BITOP AND|OR|XOR|NOT string string [string]
BITFIELD string [OVERFLOW WRAP|SAT|FAIL] SET|INCRBY width offset operand [GET width offset]
BITFIELD|BITFIELD_RO string [GET width offset] [OVERFLOW SAT|FAIL] [INCRBY width offset operand]
HSET|HMSET hash member value [member value] [member value]
HSETNX hash member value
HGET|HEXISTS|HSTRLEN hash member
HMGET|HDEL hash member [member]
HGETALL|HKEYS|HVALS|HLEN hash
HINCRBY hash member integer
HINCRBYFLOAT hash member score
HRANDFIELD hash [index] [WITHVALUES]
HSCAN hash 0 [MATCH pattern] [COUNT count]
LPUSH|RPUSH|LPUSHX|RPUSHX list member [member] [member member member]
LPOP|RPOP list [count]
BLPOP|BRPOP list [list] 0.002
LMPOP 2 list list LEFT|RIGHT [COUNT count]
BLMPOP 0.002 2 list list LEFT|RIGHT [COUNT count]
LMOVE list list LEFT|RIGHT LEFT|RIGHT
BLMOVE list list LEFT|RIGHT LEFT|RIGHT 0.002
RPOPLPUSH list list
BRPOPLPUSH list list 0.002
LLEN list
LINDEX list index
LSET|LREM list index member
LRANGE|LTRIM list index index
LINSERT list BEFORE|AFTER member member
LPOS list member [RANK -2|-1|1|2] [COUNT count] [MAXLEN count]
SADD|SREM|SMISMEMBER set member [member] [member]
SCARD|SMEMBERS set
SISMEMBER set member
SPOP|SRANDMEMBER set [index]
SMOVE set set member
SSCAN set 0 [MATCH pattern] [COUNT count]
SUNION|SINTER|SDIFF|SUNIONSTORE|SINTERSTORE|SDIFFSTORE set set [set]
SINTERCARD 2 set set [LIMIT count]
ZADD zset [NX|XX] [GT|LT] [CH] [INCR] score member
ZADD zset [NX|XX|GT|LT] [CH] score member score member
ZINCRBY zset score member
ZREM|ZMSCORE zset member [member]
ZCARD zset
ZSCORE|ZRANK|ZREVRANK zset member
ZCOUNT|ZREMRANGEBYSCORE zset bound bound
ZLEXCOUNT|ZREMRANGEBYLEX names edge edge
ZREMRANGEBYRANK zset index index
ZRANGE|ZREVRANGE zset index index [REV] [WITHSCORES]
ZRANGE zset bound bound BYSCORE [REV] [LIMIT count index] [WITHSCORES]
ZRANGE names edge edge BYLEX [REV] [LIMIT count index]
ZRANGESTORE zset zset index index [BYSCORE] [REV] [LIMIT count index]
ZRANGEBYSCORE|ZREVRANGEBYSCORE zset bound bound [WITHSCORES] [LIMIT count index]
ZRANGEBYLEX|ZREVRANGEBYLEX names edge edge [LIMIT count index]
ZPOPMIN|ZPOPMAX zset [count]
BZPOPMIN|BZPOPMAX zset [zset] 0.002
ZMPOP 2 zset zset MIN|MAX [COUNT count]
BZMPOP 0.002 2 zset zset MIN|MAX [COUNT count]
ZRANDMEMBER zset [index] [WITHSCORES]
ZSCAN zset 0 [MATCH pattern] [COUNT count]
ZUNION|ZINTER 2 zset zset|set [WEIGHTS score score] [AGGREGATE SUM|MIN|MAX] [WITHSCORES]
ZUNIONSTORE|ZINTERSTORE zset 3 zset zset set [WEIGHTS score score score] [AGGREGATE SUM|MIN|MAX]
ZDIFF 2 zset|set zset|set [WITHSCORES]
ZDIFFSTORE zset 2 zset zset|set
ZINTERCARD 2 zset zset|set [LIMIT count]
XADD stream [NOMKSTREAM] [MAXLEN count] later member value [member value]
XADD stream MINID [=] id later member value
XTRIM stream MAXLEN|MINID [=] count [LIMIT count]
XDEL stream id [id]
XLEN stream
XRANGE stream -|id|span +|id|span [COUNT count]
XREVRANGE stream +|id|span -|id|span [COUNT count]
XSETID stream id|later [ENTRIESADDED count] [MAXDELETEDID id]
XREAD [COUNT count] [BLOCK 2] STREAMS stream stream id|$ id
XREADGROUP GROUP group who [COUNT count] [BLOCK 2] [NOACK] STREAMS stream >|>|id
XREADGROUP GROUP group who COUNT 2 STREAMS stream stream > >|0
XGROUP CREATE|SETID stream group id|0|$ [MKSTREAM] [ENTRIESREAD count]
XGROUP CREATECONSUMER|DELCONSUMER stream group who
XGROUP DESTROY stream group
XACK stream group id [id] [id]
XPENDING stream group
XPENDING stream group [IDLE 0|900000] -|span +|span count [who]
XCLAIM stream group who 0|900000 id [id] [IDLE 1000000] [RETRYCOUNT count] [FORCE] [JUSTID]
XCLAIM stream group who 0 id LASTID id
XAUTOCLAIM stream group who 0|900000 -|id|span [COUNT count] [JUSTID]
XINFO STREAM|GROUPS stream
XINFO STREAM stream FULL [COUNT count]
XINFO CONSUMERS stream group
PFADD counter [member] [member member]
PFCOUNT|PFMERGE counter [counter] [counter]
GEOADD places [NX|XX] [CH] east north member [east north member]
GEOPOS|GEOHASH places [member] [member]
GEODIST places member member [unit]
GEOSEARCH places FROMMEMBER member BYRADIUS length unit ASC|DESC [COUNT count] [WITHDIST]
GEOSEARCH places FROMLONLAT east north BYBOX length length unit [WITHCOORD] [WITHHASH] [WITHDIST]
GEOSEARCHSTORE places places FROMLONLAT east north BYRADIUS length unit [COUNT count]
GEORADIUS|GEORADIUS_RO places east north length unit [WITHDIST] [COUNT count] [STORE places]
GEORADIUSBYMEMBER|GEORADIUSBYMEMBER_RO places member length unit [WITHCOORD] [STORE places]
"""
# Current releases of both Redis and Valkey have these forms, but Redis 7.0 lacks them.
NEWER_FORMS = """
HEXPIRE|HPEXPIRE|HEXPIREAT|HPEXPIREAT hash moment [NX|XX|GT|LT] FIELDS 3 member member member
HTTL|HPTTL|HEXPIRETIME|HPEXPIRETIME|HPERSIST|HGETDEL hash FIELDS 2 member member
HGETEX hash [EX|PX|EXAT|PXAT moment] FIELDS 2 member member
HGETEX hash PERSIST FIELDS 1 member
HSETEX hash [FNX|FXX] [EX|PX|EXAT|PXAT moment] FIELDS 2 member value member value
HSETEX hash [FXX] KEEPTTL FIELDS 1 member value
HSCAN hash 0 [MATCH pattern] NOVALUES [COUNT count]
SET string value IFEQ value [GET] [KEEPTTL]
ZRANK|ZREVRANK zset member WITHSCORE
XREAD [COUNT count] [BLOCK 2] STREAMS stream stream + +|id
"""
REDIS_FORMS = """
SET string value IFNE value [GET] [PXAT time]
SET string value IFDEQ|IFDNE digest [GET]
DELEX string [IFEQ|IFNE value]
DELEX string IFDEQ|IFDNE digest
DIGEST string
"""
VALKEY_FORMS = """
BITCOUNT string index
DELIFEQ string value
HSETEX hash NX|XX [FNX|FXX] FIELDS 1 member value
ZSCAN zset 0 NOSCORES [COUNT count]
"""


def forms_in(text: str) -> list[str]:
    return [f"{name} {line.split(' ', 1)[1]}" for line in text.strip().splitlines()
            for name in line.split()[0].split("|")]


ALL_FORMS = forms_in(FORMS)
# All scores in `names` are equal.
KINDS = ("string", "hash", "list", "set", "zset", "names", "stream", "counter", "places")
NAMES = [f"{kind}{number}" for kind in KINDS for number in (0, 1)]
KEYS = [f"{{t}}{name}" for name in NAMES]
# The two keys of a kind have different tags, and some keys of different kinds share one.
MIXED_KEYS = [f"{{{'abcdefg'[at % 7]}}}{name}" for at, name in enumerate(NAMES)]
FORMS_OF_SEVERAL_KEYS = [form for form in ALL_FORMS
                         if len(re.findall(rf"[ \[](key|{'|'.join(KINDS)})\b", form)) > 1]
# The keys that these patterns name come from Generator.weights().
SORT_BY_PATTERNS = ("SORT list|set|zset BY weight:*|row:*->weight [LIMIT count index] [DESC] "
                    "[GET pattern_of_keys] [GET pattern_of_keys] [STORE list]")
LEAST, MOST = str(-2**63), str(2**63 - 1)
ODD_WORDS = ("", "x", "0", "1", "-1", "01", "+1", " 1", "1.5", "nan", "inf", "1e999", "(", "a\r\nb",
             LEAST, MOST, str(2**64), "nx", "withscores", "limit", "count")
SHORT_MEMBERS = ("a", "ab", "b", "1", "-2", "10", "2.5", "a*", "\xff\r\n")


class Generator:
    """Collections get about `size` elements."""

    def __init__(self, seed: int, size: int, forms: list[str] = ALL_FORMS,
                 keys: list[str] = KEYS) -> None:
        self.forms = forms
        self.keys = keys
        self.random = random.Random(seed)
        self.size = size
        self.replacements: dict[str, str] = {}  # for words that a server cannot take

    def member(self) -> str:
        number = self.random.randrange(2 * self.size)
        if number < len(SHORT_MEMBERS):
            return SHORT_MEMBERS[number]
        return f"{number}." + "0" * (number % 97)

    def word(self, name: str) -> str:
        choice, between, uniform = self.random.choice, self.random.randint, self.random.uniform
        name = choice(name.split("|"))
        if name == "key" or (name in KINDS and self.random.random() < 0.05):
            return choice(self.keys)
        if name in KINDS:
            return self.keys[2 * KINDS.index(name) + between(0, 1)]
        makers = {
            "member": self.member,
            "value": lambda: self.word("member|integer|score|\0\0\1|\xff\xff|"),
            "integer": lambda: self.word(f"index|index|index|{LEAST}|{MOST}"),
            "operand": lambda: str(choice((-1, 1)) * 2**between(0, 61) + between(-1, 1)),
            "index": lambda: str(between(-self.size - 3, self.size + 3)),
            "count": lambda: str(between(-1, self.size)),
            "score": lambda: self.word("index|" * 8 + "0.1|-2.5|1e17|3e-9|0x10|-0|+inf|-inf"),
            "bound": lambda: choice(("", "(")) + self.word("score|score|score|-inf|inf"),
            "edge": lambda: choice(("-", "+", "[" + self.member(), "(" + self.member())),
            "time": lambda: str(choice((-1, 5, 6, 7, 8)) * 10**12 + between(0, 10**5) * 10**6),
            "moment": lambda: str(choice((0, 5, 6, 7)) * choice((10**9, 10**12))),
            "digest": lambda: choice(("1982e3a7bb241055", "65CD25028F98F158", "0" * 16)),  # 0, 1
            "offset": lambda: choice(("", "", "#")) + str(between(0, 20)),
            "width": lambda: choice("iu") + str(choice((1, 2, 7, 8, 33, 63, 64))),
            "id": lambda: str(between(0, self.size + 1)) + choice(("", "-0", "-0", "-1")),
            "span": lambda: "(" + self.word("id"),
            "later": lambda: str(self.size + between(0, 9)) + choice(("", "-1", "-*", "-*")),
            "group": lambda: choice(("g", "g", "g", "g\xff")),
            "who": lambda: choice(("ann", "bob", "")),
            "east": lambda: str(uniform(*choice(((-180, 180), (179, 180), (-180, -179))))),
            "north": lambda: str(uniform(*choice(((-60, 60), (50, 51))))),
            "length": lambda: str(10 ** uniform(0, 3.3)),
            "unit": lambda: choice(("m", "km", "KM", "mi", "ft")),
            "pattern_of_keys": lambda: self.word("#|weight:*|row:*->name|row:*->none|row:*|no"),
            "pattern": lambda: "".join(self.random.choices("****?ab1[]^-\\", k=between(1, 4))),
        }
        return makers[name]() if name in makers else self.replacements.get(name, name)

    def expand(self, form: str) -> list[str]:
        form = re.sub(r"\[(.*?)\]", lambda part: self.random.choice((part[1], "")), form)
        return [self.word(name) for name in form.split()]

    def refill(self, key: str) -> list[list[str]]:
        """Returns commands that give the key new contents of its own kind."""
        if "stream" in key:
            return [["DEL", key], ["XGROUP", "CREATE", key, "g", "0", "MKSTREAM"],
                    *(["XADD", key, str(1 + number), *self.expand("member value")]
                      for number in range(min(self.size, 150))),
                    ["XREADGROUP", "GROUP", "g", "ann", "COUNT", str(self.size // 2), "STREAMS",
                     key, ">"]]
        name, form = {"string": ("SET", "value"), "hash": ("HSET", "member value"),
                      "list": ("RPUSH", "member"), "set": ("SADD", "member"),
                      "counter": ("PFADD", "member"), "places": ("GEOADD", "east north member"),
                      "zset": ("ZADD", "score member"), "names": ("ZADD", "3 member")}[key[3:-1]]
        repeats = 1 if name == "SET" else self.size
        return [["DEL", key], [name, key, *self.expand(f"{form} " * repeats)]]

    def weights(self) -> list[list[str]]:
        """Returns commands that give most members a string and a hash, each with its own tag."""
        return [words for member in (self.member() for _ in range(3 * self.size))
                for words in (["SET", f"weight:{member}", self.word("index")],
                              ["HSET", f"row:{member}", *self.expand("weight index name value")])]

    def command(self, wrong_share: float) -> list[str]:
        while True:
            words = self.expand(self.random.choice(self.forms))
            while self.random.random() < wrong_share:
                at = self.random.randint(1, len(words))
                odd = self.random.choice(self.random.choice((ODD_WORDS, ODD_WORDS, words)))
                words[at:at + self.random.randint(0, 1)] = self.random.choice(([], [odd], [odd]))
            if is_comparable(words):
                return words

    def group(self) -> list[list[str]]:
        return [self.command(0) for _ in range(self.random.randint(2, 8))]


def is_comparable(words: list[str]) -> bool:
    """Returns False if the command waits long, or its effect depends on timing or on a limit."""
    name = words[0]
    if name.startswith(("BL", "BR", "BZ")) and len(words) > 1:
        timeout = words[1 if name.endswith("MPOP") else -1]
        return timeout in ("0.002", "", "x", "-1", "nan", *KEYS, *MIXED_KEYS)
    if name.startswith("XREAD") and "BLOCK" in words[:-1]:
        return all(after in ("2", "", "x", "-1") for word, after in zip(words, words[1:])
                   if word == "BLOCK")
    if name == "XADD" and "*" in words:
        return False
    if "FIELDS" in words:
        times = [after for word, after in zip(words, words[1:]) if word in ("EX", "PX")]
        return not {"1", "2", "3"} & {*times, *words[2:3]}
    if name.endswith(("EXPIRE", "SETEX")) or {"EX", "PX"} & set(words):
        return not any(re.fullmatch(r"[1-9]\d{0,6}", word) for word in words)
    if name.endswith("SCAN") and len(words) > 2:
        return words[2] in ("0", "", "x", " 1", "1.5", str(2**64))
    if name.startswith("BITFIELD") and any(re.fullmatch(r"\d{8,10}", word) for word in words):
        return False  # as an offset, this makes a string that is too long to compare
    # The arithmetic of these commands overflows in Redis.
    return name not in ("LPOS", "LREM", "BITFIELD") or not {LEAST, MOST} & set(words)
