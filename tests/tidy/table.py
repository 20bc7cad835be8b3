"""What the rules allow. Every exception says why."""

# "storage/*" stands for that folder and all folders in it.
BASE = ("base", "base/limits", "base/session", "base/text", "base/wire")
SEAMS = (*BASE, "base/env")  # the interfaces to the machine, without their implementations
MACHINE = (*BASE, "base/env/*")
RING = (*BASE, "ring/*")
# The interface of a store, without the engine.
STORE = ("storage", "storage/records", "storage/counts")
NODE = (*SEAMS, "ring/*", "redis_formats", *STORE, "node/common")
SHARD = (*NODE, "node/coordinator/*", "node/peers")
CONTROL = (*NODE, "gossip/*", "node/config", "node/control/*")
ADMIN = (*MACHINE, *SHARD, "gossip", "node/accounts", "node/ports/admin/*", "node/config",
         "node/control/*", "node/process", "node/service/activity", "node/shard",
         "node/shard/sizes", "node/service/tenants", "node/transfer/*", "node/index")
REDIS = (*SHARD, "node/accounts", "node/config", "node/ports/redis/*", "node/service", "node/shard")
S3 = (*NODE, "node/accounts", "node/config", "node/ports/http", "node/ports/s3/*", "node/service")
REST = (*NODE, "node/accounts", "node/config", "node/ports/http", "node/peers", "node/ports/rest/*",
        "node/service", "node/index")
TRANSFER = (*SEAMS, "ring/*", *STORE, "node/replica", "node/transfer")
SDK = (*MACHINE, "ring/*", "redis_formats/*", "client", "client/core/*")
TOOL = (*SDK, "tools")
ADMIN_TOOL = (*TOOL, "tools/cli", "tools/cluster_admin", "tools/cluster_admin/views")
BENCH = (*SDK, "tools/cli", "bench")

# Each folder, and the folders whose headers it may include besides its own.
ARROWS = {
    "base": (),
    "base/limits": ("base",),
    "base/wire": ("base", "base/limits", "base/session"),
    "base/session": ("base", "base/text"),
    "base/text": ("base", "base/limits"),
    "base/packing": ("base", "base/text"),
    "base/env": BASE,
    "base/env/posix": SEAMS,
    "base/env/tls": (*SEAMS, "base/env/posix"),
    "base/env/uv": (*SEAMS, "base/env/posix", "base/env/tls"),

    "ring": (*BASE, "ring/flush", "ring/indexes", "ring/placement", "ring/transition"),
    "ring/indexes": (*BASE, "ring"),
    "ring/autopilot": (*BASE, "ring", "ring/plan", "ring/transition"),
    "ring/flush": (*BASE, "ring", "ring/transition"),
    "ring/paxos": (*BASE, "ring"),
    "ring/placement": (*BASE, "ring"),
    "ring/plan": (*BASE, "ring", "ring/flush", "ring/placement", "ring/transition"),
    "ring/transition": (*BASE, "ring"),

    "redis_formats": (*BASE, "ring", "storage/records"),
    "redis_formats/dump": (*BASE, "redis_formats"),

    "gossip": BASE,
    "gossip/encryption": (*BASE, "gossip"),

    "storage": (*SEAMS, "storage/records"),
    "storage/records": BASE,
    "storage/merging": (*BASE, "storage/records"),
    "storage/counts": (*BASE, "storage/records", "storage/merging"),
    "storage/log": (*SEAMS, *STORE),
    "storage/table": (*SEAMS, *STORE),
    "storage/runs": (*SEAMS, *STORE, "storage/table"),
    "storage/lmdb": (*SEAMS, *STORE, "storage/runs"),
    "storage/overlay": (*SEAMS, *STORE, "storage/table"),
    "storage/values": (*SEAMS, "base/packing", *STORE, "storage/table"),
    "storage/engine": (*SEAMS, *STORE, "storage/log", "storage/overlay", "storage/runs",
                       "storage/table", "storage/values"),
    "storage/fakes": (*SEAMS, *STORE, "storage/engine", "storage/runs", "storage/table"),

    # Only main.cc, which puts the program together.
    "node": (*MACHINE, "node/ports/admin/*", "node/config", "node/process", "node/ports/redis",
             "node/registers", "node/ports/rest", "node/ports/s3", "node/first_start",
             "node/eviction", "redis_formats"),
    "node/accounts": (*MACHINE, "ring/*"),
    "node/ports/admin": (*ADMIN, "node/ports/s3/formats", "node/service"),
    "node/ports/admin/api": (*ADMIN, "storage/merging"),
    "node/ports/admin/health": ADMIN,
    "node/ports/admin/http": (*MACHINE, "node/accounts", "node/ports/admin/api", "node/config"),
    "node/ports/admin/indexes": ADMIN,
    "node/ports/admin/metrics": ADMIN,
    "node/common": (*MACHINE, "base/packing", "ring/*", "redis_formats", "gossip",
                    "storage/values"),
    "node/config": (*MACHINE, "base/packing", "ring/*", "node/transfer/anti_entropy"),
    "node/control": (*CONTROL, "base/env/posix"),
    "node/control/autopilot": CONTROL,
    "node/control/epochs": CONTROL,
    "node/control/members": CONTROL,
    "node/control/orders": CONTROL,
    "node/control/recovery": CONTROL,
    "node/coordinator": (*RING, "storage/records", "node/coordinator/*"),
    "node/coordinator/common": (*RING, "storage/records", "storage/merging", "node/registers/*"),
    "node/coordinator/linearizable": (*RING, "storage/records", "node/coordinator/common",
                                      "node/registers", "node/replica"),
    "node/coordinator/reads": (*RING, "storage/records", "node/coordinator/common",
                               "node/coordinator/sessions",
                               "node/registers"),
    "node/coordinator/sessions": (*RING, "storage/records", "node/coordinator/common"),
    "node/coordinator/writes": (*RING, "storage/records", "node/coordinator/common",
                                "node/coordinator/sessions"),
    "node/eviction": (*SHARD, "storage/counts", "node/ports/redis/formats", "node/registers",
                      "node/service", "node/shard"),
    "node/feed": NODE,
    "node/first_start": (*NODE, "node/accounts", "node/config", "node/process", "node/ports/s3",
                         "node/ports/s3/index", "node/shard"),
    "node/ports/http": (*SEAMS, "node/common"),
    "node/index": (*NODE, "storage/merging"),
    "node/ports/native": (*SHARD, "node/accounts", "node/registers", "node/service"),
    "node/peers": (*NODE, "base/packing", "node/coordinator/*", "node/transfer"),
    "node/process": (*MACHINE, *CONTROL, "storage/engine", "storage/lmdb", "storage/runs",
                     "storage/table", "node/accounts",
                     "base/packing", "node/ports/native", "node/service/*", "node/shard"),
    "node/ports/redis": (*REDIS, "base/env/posix", "node/registers"),
    "node/ports/redis/commands": (*RING, "storage/records", "node/ports/redis/formats",
                                  "node/registers", "node/ports/redis/commands/streams",
                                  "redis_formats/*"),
    "node/ports/redis/commands/geo": (*RING, "node/ports/redis/commands",
                                      "node/ports/redis/formats"),
    "node/ports/redis/commands/streams": (*RING, "node/ports/redis/commands",
                                          "node/ports/redis/formats", "redis_formats"),
    "node/ports/redis/formats": (*RING, "storage/records", "node/registers", "redis_formats/*"),
    "node/ports/redis/keyless": (*REDIS, "base/env/posix", "node/service/activity",
                                 "node/shard/sizes"),
    "node/ports/redis/lua": (*BASE, "redis_formats", "redis_formats/dump",
                             "node/ports/redis/commands", "node/ports/redis/formats"),
    "node/ports/redis/merging": (*RING, "node/ports/redis/commands", "node/ports/redis/formats",
                                 "node/registers", "redis_formats"),
    "node/ports/redis/sentinel": REDIS,
    "node/ports/redis/server": REDIS,
    "node/ports/redis/tracking": (*REDIS, "node/feed"),
    "node/registers": (*RING, "storage/records", "storage/counts", "node/registers/transactions"),
    "node/registers/transactions": (*RING, "storage/records", "node/registers"),
    "node/replica": (*RING, "storage/records", "storage/counts", "storage/merging"),
    "node/ports/rest": (*REST, "base/env/posix", "node/coordinator/common", "node/shard"),
    "node/ports/rest/formats": (*BASE, "node/ports/http"),
    "node/ports/rest/handlers": (*REST, "client/feed"),
    "node/ports/s3": (*MACHINE, *S3, "node/process", "node/registers", "node/shard"),
    "node/ports/s3/documents": (*BASE, "node/ports/s3/formats", "node/ports/s3/index",
                                "node/ports/s3/rights"),
    "node/ports/s3/formats": (*BASE, "node/ports/http"),
    "node/ports/s3/handlers": S3,
    "node/ports/s3/index": (*RING, "node/registers", "node/ports/s3/formats",
                            "node/ports/s3/rights"),
    "node/ports/s3/rights": (*BASE, "node/ports/s3/formats"),
    "node/ports/s3/server": S3,
    "node/ports/s3/store": (*NODE, "node/ports/s3/formats", "node/ports/s3/index", "node/service",
                            "node/shard"),
    "node/service": (*SHARD, "node/registers/*", "node/service/*",
                     "node/transfer/hinted_handoff"),
    "node/service/tenants": (*NODE, "node/peers"),
    "node/service/activity": (*MACHINE, "ring/*", *STORE, "node/common",
                              "node/coordinator/common"),
    "node/shard": (*SHARD, "storage/engine", "storage/table", "node/feed", "node/ports/native",
                   "node/index",
                   "node/replica", "node/service/*", "node/shard/*", "node/transfer/*"),
    "node/shard/copies": (*NODE, "storage/engine", "node/coordinator/common", "node/replica",
                          "node/coordinator/reads", "node/feed", "node/transfer/hinted_handoff",
                          "node/transfer/purge", "node/index"),
    "node/shard/queries": (*SHARD, "storage/table", "node/index", "node/replica", "node/service",
                           "node/shard/copies"),
    "node/shard/quorum_reads": (*SHARD, "node/registers", "node/replica", "node/service",
                                "node/shard/copies"),
    "node/shard/sizes": (*SHARD, "storage/merging", "node/index", "node/shard/copies"),
    "node/shard/snapshots": (*SHARD, "node/registers", "node/replica", "node/service",
                             "node/shard/copies"),
    "node/shard/upkeep": (*SHARD, "node/replica", "node/service", "node/shard/copies",
                          "node/feed", "node/shard/sizes", "node/transfer/*"),
    "node/transfer": SEAMS,
    "node/transfer/anti_entropy": (*TRANSFER, "node/transfer/hinted_handoff"),
    "node/transfer/hinted_handoff": TRANSFER,
    "node/transfer/purge": TRANSFER,
    "node/transfer/scrub": (*TRANSFER, "node/transfer/anti_entropy"),
    "node/transfer/stream": (*TRANSFER, "node/transfer/anti_entropy",
                             "node/transfer/hinted_handoff"),

    "client": (*SDK, "client/feed"),
    "client/feed": SDK,
    "client/core": SDK,
    "client/core/connections": (*MACHINE, "ring/*", "client"),
    "client/examples": (),  # they include the installed headers, as users do

    "tools": MACHINE,
    "tools/backup": (*TOOL, "base/packing", "node/ports/s3/index"),
    "tools/cli": SDK,
    "tools/coterie": (*TOOL, "tools/cli", "tools/coterie/files"),
    "tools/coterie/bulk": (*TOOL, "tools/coterie", "tools/coterie/files", "tools/coterie/moving"),
    "tools/coterie/changes": (*TOOL, "tools/cli", "tools/coterie", "tools/coterie/files",
                              "tools/coterie/kafka"),
    "tools/coterie/collect": (*TOOL, "tools/coterie", "tools/coterie/bulk", "tools/coterie/changes",
                              "tools/coterie/files", "tools/coterie/kafka"),
    "tools/coterie/kafka": (*TOOL, "tools/coterie", "tools/coterie/changes", "tools/coterie/files"),
    "tools/coterie/moving": (*TOOL, "tools/backup", "tools/coterie", "tools/coterie/changes",
                             "tools/coterie/files"),
    "tools/coterie/files": (*TOOL, "tools/cli", "tools/coterie/dumps"),
    "tools/coterie/dumps": BASE,
    "tools/cluster_admin": ADMIN_TOOL,
    "tools/cluster_admin/certificates": MACHINE,
    "tools/cluster_admin/commands": (*ADMIN_TOOL, "tools/cluster_admin/certificates"),
    "tools/cluster_admin/backups": (*ADMIN_TOOL, "tools/cluster_admin/commands", "tools/backup",
                                    "base/packing"),
    "tools/cluster_admin/doctor": ADMIN_TOOL,
    "tools/cluster_admin/local": ADMIN_TOOL,
    "tools/cluster_admin/views": (*BASE, "ring", "tools/cluster_admin"),

    "bench": BASE,
    "bench/cli": (*BENCH, "bench/*"),
    "bench/compare": (*BENCH, "bench/load", "bench/machine", "bench/plots", "bench/protocols",
                      "bench/workload"),
    "bench/floor": (*MACHINE, "bench/machine"),
    "bench/load": (*BENCH, "bench/machine", "bench/protocols", "bench/workload"),
    "bench/machine": MACHINE,
    # These programs measure single parts of a node.
    "bench/micro": (*BASE, "base/env/posix", "base/env/uv", "ring", "redis_formats",
                    "storage/engine", "storage/fakes", "storage/lmdb", "storage/records",
                    "storage/runs", "node/coordinator", "node/replica",
                    "node/transfer/anti_entropy", "bench/machine"),
    "bench/plots": BASE,
    "bench/protocols": (*SDK, "bench/workload"),
    "bench/verify": (*BENCH, "bench/plots", "bench/verify/judge", "tools/cluster_admin",
                     "tools/cluster_admin/local", "tools/cluster_admin/views"),
    # The checks must share no code with what they check.
    "bench/verify/judge": ("base",),
    "bench/workload": SDK,
}

# (folder, other folder) -> the only headers of the other folder that the folder may include.
ONLY_HEADERS = {
    **{(folder, "storage/records"): ("record.h", "record_roles.h", "register.h")
       for folder in ("node/registers", "node/registers/transactions", "node/ports/redis/commands",
                      "node/ports/redis/formats")},
    # The SDK links redis_formats, but not storage. This header needs no library.
    ("redis_formats", "storage/records"): ("record_roles.h",),
    ("node/shard/copies", "storage/engine"): ("shard_trees.h",),
    ("node/shard/copies", "node/coordinator/reads"): ("backup_page.h",),
    **{(folder, "node/ports/http"): ("message.h", "text.h")
       for folder in ("node/ports/rest/formats", "node/ports/s3/formats")},
    # A backup has the stored records of the S3 buckets, and a restore reads their protections.
    ("tools/backup", "node/ports/s3/index"): ("fields.h", "records.h"),
    ("node/ports/rest", "node/coordinator/common"): ("memory_gauge.h",),
    ("node/common", "storage/values"): ("cipher.h",),
    ("node/config", "node/transfer/anti_entropy"): ("anti_entropy_status.h",),
}

# Tests may include everything of ours; nothing of ours may include tests.
TESTS = "tests"

# Decisions only: no clock, socket, thread, file or random device, and no unordered iteration.
PURE_FOLDERS = ("ring/*", "gossip/*", "storage/records", "storage/merging", "storage/counts",
                "node/coordinator/*", "node/replica", "node/registers/*",
                "node/ports/redis/commands/*", "node/ports/redis/formats", "node/ports/redis/lua",
                "node/ports/redis/merging", "node/ports/rest/formats", "node/ports/s3/documents",
                "node/ports/s3/formats", "node/ports/s3/index", "node/ports/s3/rights",
                "redis_formats/*", "bench/verify/judge")
# The pure files of folders that also do I/O.
PURE_FILES = ("node/eviction/division", "node/eviction/function", "node/eviction/pacer",
              "node/eviction/portions", "node/eviction/recency", "node/service/tenants/rate_grants",
              "node/service/tenants/share_ledger", "node/service/tenants/share_queue",
              "node/service/retry_rules",
              "node/transfer/purge/purge_round", "node/shard/snapshots/quorum",
              "node/shard/snapshots/register_read", "node/shard/sizes/survey_sheet",
              "node/ports/http/message", "node/ports/http/text", "node/index/conditions",
              "node/index/coverage", "node/index/entry_format", "node/index/query",
              "node/index/term_reader", "node/index/terms")

# A word that no new name may contain, with its forms -> the field's word for it.
RETIRED_WORDS = {
    ("patience", "patiences"): "timeout",
    ("door", "doors"): "port or listener",
    ("look", "looks", "looked", "looking"): "poll, check or read",
}
# This file lists the old names that contain such a word. Remove lines from it, and never add one.
OLD_NAMES = "tests/tidy/old_names.txt"

# File -> why it may branch on an error's message. For old nodes, see base/wire/error_texts.h.
MESSAGE_READERS = {
    "bench/verify/run.cc": "the message quotes the log of a released node, which cannot change",
    "tools/coterie/changes/query.cc": "SQLite has no code for malformed JSON",
    "tools/coterie/moving/run_moving.cc": "the message quotes the error code of a Redis server",
    "tools/coterie/moving/value_parts.cc": "the message is the answer of a Redis server",
    "node/process/node_tls.cc": "it only avoids logging the same message twice",
}

# The core knows no front end: its code, strings and comments name none.
CORE_FOLDERS = ("ring/*", "gossip/*", "storage/*", "node/coordinator/*", "node/registers/*",
                "node/replica", "node/transfer/*")
# Released texts keep their words. File -> the words that its string literals may contain.
RELEASED_TEXTS = {
    # Stored epochs have these names of buckets.
    "ring/bucket.h": ("coterie.s3.index", "coterie.s3.blocks"),
    # Nodes and the SDK check epochs with this code. Its refusals call the settings of a bucket by
    # the names that operators know.
    "ring/bucket_entries.cc": ("Redis database", "the files of the S3 port",
                               "an S3 bucket is changed or deleted with an S3 client"),
    "ring/epoch_check.cc": ("Redis database", "Redis layout"),
    "ring/succession.cc": ("Redis layout",),
    # Nodes and the SDK give this reason when they refuse the cursor of a feed.
    "ring/feeds.cc": ("the bucket has become a Redis database",),
}

FOLDER_FILES = 45       # source files, not counting those of the folders in it
FILE_LINES = 800
FUNCTION_LINES = 70
CLASS_MEMBERS = 25      # aim for 15
LINE_COLUMNS = 100
FILE_BYTES = 1 << 20

# Parsing these costs seconds: they stay out of headers.
HEAVY_HEADERS = ("CLI/", "nlohmann/", "toml++/", "spdlog/", "httplib.h", "flatbuffers/",
                 "tools/cluster_admin/views/json.h")
# Header -> why it has to include a heavy one.
HEAVY_EXCEPTIONS = {
    "node/ports/admin/api/json.h": "only .cc files that print JSON include it",
    "tools/cluster_admin/views/json.h": "it counts as heavy itself, so no header includes it",
    "tools/cluster_admin/views/views.h": "json_fwd.hpp has only forward declarations",
}
