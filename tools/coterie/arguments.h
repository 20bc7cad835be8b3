#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "client/options.h"
#include "client/query.h"
#include "tools/cli/access.h"
#include "tools/coterie/coordination.h"
#include "tools/coterie/feed_options.h"
#include "tools/coterie/files/choice.h"
#include "tools/coterie/progress.h"
#include "tools/coterie/typed_options.h"

namespace coterie::tool {

enum class Command : std::uint8_t {
  get,
  put,
  remove,
  add,
  typed,  // one of typed_commands()
  watch,
  changes,
  analyze,
  lock,
  elect,
  import,
  export_,
  find,
  compare
};

/// The options of `import --follow` and `import kafka://`.
struct Collecting {
  bool follows = false;
  std::string cursor;
  std::string rejects;
  std::string group;
  std::string kafka_config;
};

/// The command line of `coterie`.
struct Arguments {
  Command command = Command::get;
  std::vector<std::string> seeds = {"127.0.0.1:7400"};
  bool has_usual_seeds = true;  // true if no option, variable or profile names seeds
  Access access;
  std::string bucket = "default";
  bool names_bucket = false;  // true if --bucket is given
  bool json = false;
  std::int64_t deadline_ms = 5000;
  std::string site;
  bool may_leave_site = false;
  client::Quorum r;
  client::Quorum w;
  client::Sloppy sloppy = client::Sloppy::bucket_default;

  // The key for `get`, `put`, `delete`, `add` and `watch`. If `export` has a key, it writes only
  // the records of this key.
  Bytes key;
  Bytes sort_key;     // the sort key; for a range, the first one
  Bytes sort_key_to;  // the sort key at which a range ends (exclusive)
  Bytes sort_key_prefix;
  bool removes_range = false;  // true for `delete` with --all, --from, --to or --prefix
  bool is_confirmed = false;   // true for --yes
  std::string value;           // the value that put writes; "-" means standard input
  bool is_blind = false;       // if true, `put` does not read the key before writing
  // The context that the user gave to put or delete. An empty context replaces nothing. With
  // nullopt (none given), the command reads the key first to get a context.
  std::optional<Bytes> context;
  client::Precheck precheck = client::Precheck::none;
  std::int64_t time_to_live_ms = 0;  // the time to live of the value that `put` writes
  Coordination coordination;
  TypedChoice typed;
  FeedChoice feed;
  // The index and the values of `find`. Its other options are those of `export`.
  client::Query query;
  // The fields from here on belong to the commands `import`, `export` and `compare`.

  // The output format of `export`. For `import` and `compare`, the input format is in `file`.
  std::optional<Format> format;
  bool is_rdb = false;                    // true for --format rdb; `format` is then nullopt
  std::optional<std::uint32_t> database;  // the only Redis database that `import` reads
  bool is_raw = false;            // the command works on stored records, and not on Redis keys
  bool is_for_new_redis = false;  // the RDB file has the listpacks of Redis 8.8
  bool is_for_valkey = false;     // the RDB file is in the dialect of Valkey 9
  bool skips_snapshot = false;
  bool is_descending = false;
  client::RangeShape shape = client::RangeShape::records;
  std::uint32_t limit = 0;        // `export` stops after this many records; 0 means no limit
  std::int64_t max_pause_ms = 0;  // for the snapshot of an RDB file; 0 means the default
  std::size_t in_flight = 128;
  FileChoice file;  // its `sorts_numbers` is --numeric-sort of any command
  std::vector<std::string> more_files;
  Collecting collecting;
  std::int64_t retry_for_s = 60;
  bool overwrite = false;
  bool is_dry_run = false;
  ProgressMode progress = ProgressMode::none;
};

[[nodiscard]] client::Options client_options(const Arguments& arguments);

/// Parses the command line. Returns the arguments, or an exit code if the program should exit
/// because help or an error has been printed.
[[nodiscard]] std::variant<Arguments, int> parse_arguments(int argc, const char* const* argv);

}  // namespace coterie::tool
