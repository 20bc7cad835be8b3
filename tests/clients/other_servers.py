"""The servers with which comparison_test.py compares, and how each is known to differ.

Coterie follows Redis 7.0 until a later release of Redis or Valkey corrects it. Where those two
differ, it follows Redis. docs/reference/redis.md has the same list for users.
"""

import os
import re
import sys

from generated_commands import ALL_FORMS, NEWER_FORMS, REDIS_FORMS, VALKEY_FORMS, forms_in

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../process"))
from current_servers import CURRENT_REDIS, VALKEY  # noqa: E402

FIELD_COMMANDS = {form.split()[0] for form in forms_in(NEWER_FORMS) if "FIELDS" in form}
NOT_IN_OLD_SCRIPTS = ("BLPOP", "BRPOP", "BLMOVE", "BRPOPLPUSH", "BZPOPMIN", "BZPOPMAX")
BAD_ARGUMENT = (("-", "ERR syntax error"), ("-", "ERR value is not an integer or out of range"))


def is_same_number(ours, theirs):
    """Returns True if `theirs` is our number with 17 digits."""
    try:
        return theirs == f"{float(ours):.17g}"
    except ValueError:
        return False


def is_same_long_number(ours, theirs):
    """Current servers sometimes miss the shortest form of a number."""
    try:
        return len(theirs) > max(len(ours), 16) and float(ours) == float(theirs)
    except ValueError:
        return False


def is_same_coordinate(ours, theirs):
    """Returns True if `theirs` is our number without its needless digits."""
    return bool(re.fullmatch(r"-?\d+\.\d+", ours)) and abs(float(ours) - float(theirs)) < 1e-16


def with_our_texts(ours, theirs, means_same):
    """Returns their answer, but with our text wherever it means the same."""
    if isinstance(ours, str) and isinstance(theirs, str):
        return ours if means_same(ours, theirs) else theirs
    if isinstance(ours, (list, tuple)) and type(ours) is type(theirs) and len(ours) == len(theirs):
        return type(ours)(with_our_texts(*both, means_same) for both in zip(ours, theirs))
    return theirs


def without(answer, names):
    """Removes these names, with their values, from an answer of XINFO."""
    kind, items = answer
    if not isinstance(items, list):
        return answer
    gone = {at + step for at, item in enumerate(items) if item[1] in names for step in (0, 1)}
    return kind, [without(item, names) for at, item in enumerate(items) if at not in gone]


class Server:
    program = None
    forms = ALL_FORMS
    replacements = {}

    def skips(self, words, ours=None):
        """Returns True if the server must not get this command, to which we have answered so."""
        return False

    def can_group(self, words, is_script):
        return not self.skips(words)

    def flags_of(self, name, flags):
        return flags

    def has_other_events(self, words, our_events):
        return False

    def preparations(self, words):
        """Returns commands that do a part of this valid command, which the server leaves out."""
        return []

    def aligned(self, words, ours, theirs):
        """Returns both answers without the known differences."""
        return ours, theirs


class Redis70(Server):
    """Debian's redis-server. Each rule is about something that later releases have corrected."""

    program = "redis-server"

    def skips(self, words, ours=None):
        if words[0] in ("ZRANK", "ZREVRANK") and len(words) == 4:
            return True  # it lacks WITHSCORE
        if words[0] == "BITCOUNT" and len(words) == 3:
            return True  # it needs an end
        return words[0] == "XSETID" and "current max_deleted_entry_id" in str(ours)

    def can_group(self, words, is_script):
        if is_script and (words[0] in NOT_IN_OLD_SCRIPTS or "BLOCK" in words):
            return False
        return words[0] != "XSETID" and not self.skips(words)  # XSETID needs our answer first

    def flags_of(self, name, flags):
        return flags - {"noscript"} if name in NOT_IN_OLD_SCRIPTS else flags

    def preparations(self, words):
        """These commands create their consumer only if they give it an entry."""
        if words[0] in ("XCLAIM", "XAUTOCLAIM"):
            return [["XGROUP", "CREATECONSUMER", *words[1:4]]]
        if words[0] != "XREADGROUP":
            return []
        at = 1
        while words[at].upper() != "STREAMS":
            if words[at].upper() == "GROUP":
                names = words[at + 1:at + 3]
            at += {"GROUP": 3, "NOACK": 1}.get(words[at].upper(), 2)
        keys = words[at + 1:(len(words) + at + 1) // 2]
        return [["XGROUP", "CREATECONSUMER", key, *names] for key in keys]

    def aligned(self, words, ours, theirs):
        name = words[0]
        if name.startswith(("Z", "BZ")) or name == "EVAL":
            theirs = with_our_texts(ours, theirs, is_same_number)
        if name == "XINFO":
            # Its counts of a group stay wrong for ever once an unread entry is removed.
            ours = without(ours, ("inactive", "active-time", "entries-read", "lag"))
            theirs = without(theirs, ("entries-read", "lag"))
        if name.startswith("XREAD") and all("ERR Unbalanced" in str(it) for it in (ours, theirs)):
            theirs = ours
        if name in ("BITCOUNT", "BITPOS") and ours in BAD_ARGUMENT:
            # It checks the arguments only if the key holds a string.
            if theirs in ((":", "0"), (":", "-1")) or "WRONGTYPE" in theirs[1]:
                theirs = ours
        return ours, theirs


class Current(Server):
    def skips(self, words, ours=None):
        if words[0] == "EVAL":  # they have another version, and check the arity of such a command
            return "REDIS_VERSION" in words[1] or "acl_check_cmd('get')" in words[1]
        # They take the lowest index for 0, and a cursor that begins with a space.
        return (words[0] in ("LSET", "LINDEX") and str(-2**63) in words
                or words[0].endswith("SCAN") and " 1" in words[2:3])

    def aligned(self, words, ours, theirs):
        if words[0] == "XINFO":  # we keep one time for each consumer
            ours, theirs = (without(it, ("inactive", "active-time")) for it in (ours, theirs))
        if words[0].startswith(("Z", "BZ")):
            theirs = with_our_texts(ours, theirs, is_same_long_number)
        if words[0] == "ZSCAN":
            theirs = with_our_texts(ours, theirs, is_same_number)
        if ours[0] == theirs[0] == "-" and ours[1].rstrip() == theirs[1].rstrip():
            theirs = ours  # they drop a line break at the end of a quoted word
        return ours, theirs


class CurrentRedis(Current):
    program = CURRENT_REDIS
    forms = ALL_FORMS + forms_in(NEWER_FORMS) + forms_in(REDIS_FORMS)

    def skips(self, words, ours=None):
        lowered = [word.lower() for word in words]
        if words[0] == "SET":
            # It takes some pairs of conditions, and answers twice to a bad digest with GET.
            conditions = [word for word in lowered if word.startswith("if") or word in ("nx", "xx")]
            has_digest = {"ifdeq", "ifdne"} & set(lowered)
            return len(conditions) > 1 or bool(has_digest) and "get" in lowered and not any(
                len(word) == 16 for word in words)
        # Only Valkey has these two forms.
        return (super().skips(words) or words[0] == "HSETEX" and "nx" in lowered
                or words[0] == "BITCOUNT" and len(words) == 3)

    def aligned(self, words, ours, theirs):
        if words[0].startswith("GEO"):
            theirs = with_our_texts(ours, theirs, is_same_coordinate)
        if words[0] == "XINFO":  # about the option IDMP of XADD, and about XNACK
            theirs = without(theirs, ("idmp-duration", "idmp-maxsize", "pids-tracked",
                                      "iids-tracked", "iids-added", "iids-duplicates",
                                      "nacked-count"))
        return super().aligned(words, ours, theirs)


class Valkey(Current):
    program = VALKEY
    # Its XREAD with + finds nothing if the newest entry was deleted.
    forms = ALL_FORMS + [form for form in forms_in(NEWER_FORMS) + forms_in(VALKEY_FORMS)
                         if not form.startswith("XREAD")]
    replacements = {"0x10": "16"}

    def skips(self, words, ours=None):
        name = words[0]
        if name in FIELD_COMMANDS:  # it has other errors, and wants the fields at the end
            at = words.index("FIELDS") if "FIELDS" in words[:-1] else 0
            count = (len(words) - at - 2) / (2 if name == "HSETEX" else 1)
            return words[at + 1:at + 2] != [f"{count:g}"] or bool(ours) and ours[0] == "-"
        if name == "EVAL" and words[1].startswith("#!js"):
            return True  # it has other words for an unknown language
        offsets = [after for word, after in zip(words, words[1:]) if word.upper() == "LIMIT"]
        # It gives a meaning to a negative offset.
        return super().skips(words) or name[0] == "Z" and any(it[:1] == "-" for it in offsets)

    def can_group(self, words, is_script):
        """It lets fields expire after the year 4199, and skips() would need our answer first."""
        is_in_seconds = {"HEXPIRE", "HEXPIREAT", "EX", "EXAT"} & set(words)
        is_far = any(word.isdigit() and len(word) > 10 for word in words)
        return not (words[0] in FIELD_COMMANDS and is_in_seconds and is_far or self.skips(words))

    def has_other_events(self, words, our_events):
        """It reports a time in the past as an expiry, where Redis reports a deletion."""
        has_time = "EXPIRE" in words[0] or words[0].endswith(("GETEX", "HSETEX"))
        return has_time and any(text in ("del", "hdel") for _, text in our_events)

    def aligned(self, words, ours, theirs):
        if words[0] == "XINFO":  # it lacks the correction of the lag that Redis 8 has
            ours, theirs = (without(it, ("lag",)) for it in (ours, theirs))
        if ours[0] == theirs[0] == "-" and words[0].startswith(
                ("GEO", "XREAD", "BITCOUNT", "FUNCTION", "FCALL")):
            theirs = ours  # it has other words for the same errors
        if words[0] == "GETEX" and theirs[0] == "-" and not ours[1]:
            theirs = ours  # it checks the time before it looks for the key
        return super().aligned(words, ours, theirs)
