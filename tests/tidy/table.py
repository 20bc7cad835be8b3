"""What the rules allow. Every exception says why."""

BELOW = ("base", "base/wire", "base/env")

# A room, and the rooms whose headers it may include besides its own.
ARROWS = {
    "base": (),
    "base/wire": ("base",),
    "base/env": ("base", "base/wire"),
    "ring": ("base", "base/wire"),
    "gossip": ("base", "base/wire"),
    "storage": ("base", "base/wire", "base/env"),
    "node/registers": ("base", "base/wire", "ring", "storage"),
    "node/coordinator": ("base", "base/wire", "ring", "storage", "node/replica", "node/registers"),
    "node/replica": ("base", "base/wire", "ring", "storage"),
    "node/transfer": (*BELOW, "ring", "storage", "node/replica"),
    "node/admin": (*BELOW, "ring", "gossip", "storage", "node", "node/coordinator",
                   "node/replica", "node/transfer"),
    "node": (*BELOW, "ring", "gossip", "storage", "node/coordinator", "node/replica",
             "node/transfer", "node/admin", "node/redis"),
    "node/redis": (*BELOW, "ring", "storage", "node", "node/coordinator", "node/registers"),
    "client": (*BELOW, "ring"),
    # measures the whole and its parts
    "bench": (*BELOW, "ring", "storage", "node", "node/coordinator", "node/replica",
              "node/transfer", "client"),
}

# (room, other room) -> the only headers of the other room that the room may include.
ONLY_HEADERS = {
    ("node/coordinator", "storage"): ("key.h", "record.h", "register.h", "versions.h", "tree.h"),
    ("node/replica", "storage"): ("key.h", "record.h", "register.h", "version_vector.h",
                                  "versions.h", "tree.h"),
    ("node/registers", "storage"): ("record.h", "register.h"),
}

# Tests may include everything of ours; nothing of ours may include tests.
TEST_ROOM = "tests"

# Decisions only: no clock, socket, thread, file or random device, and no unordered iteration.
PURE_ROOMS = ("ring", "gossip", "node/coordinator", "node/replica", "node/registers")
# The pure files of rooms that also do I/O.
PURE_FILES = ("storage/key", "storage/record", "storage/versions", "storage/tree",
              "node/transfer/purge_round")

FILE_LINES = 500        # more needs an entry below
FILE_LINES_EVER = 800   # more is never allowed
FUNCTION_LINES = 70
CLASS_MEMBERS = 25      # aim for 15
LINE_COLUMNS = 100
FILE_BYTES = 1 << 20

# Path -> why it is one file.
LONG_FILES = {
    "base/wire/messages.fbs": "one schema has all frames, with a few lines for each",
}

# Parsing these costs seconds: they stay out of headers.
HEAVY_HEADERS = ("CLI/", "nlohmann/", "toml++/", "spdlog/", "httplib.h", "flatbuffers/")
# Header -> why it has to include a heavy one.
HEAVY_EXCEPTIONS = {
}
