// The commands `import --follow` and `import kafka://`.

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <string>
#include <vector>

#include "base/env/posix/file_descriptor.h"
#include "base/env/posix/system.h"
#include "tools/coterie/bulk/summary.h"
#include "tools/coterie/collect/source.h"
#include "tools/coterie/collect/sources.h"
#include "tools/coterie/collect/store_items.h"
#include "tools/coterie/commands.h"
#include "tools/coterie/connect.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/system_calls.h"
#include "tools/coterie/interruption.h"
#include "tools/coterie/kafka/kafka_options.h"
#include "tools/coterie/outage.h"
#include "tools/coterie/output.h"
#include "tools/coterie/redis_keys.h"

namespace coterie::tool {
namespace {

/// The position is saved at most this often. After a kill, the items since then come again.
constexpr std::chrono::milliseconds collect_commit_pause{200};
constexpr const char* not_acknowledged = "the cluster has not acknowledged it";

enum class Input : std::uint8_t { pipe, log, kafka };

Input input_of(const std::string& path) {
  if (path.starts_with(kafka_scheme)) return Input::kafka;
  std::error_code ignored;
  return path == "-" || std::filesystem::is_other(path, ignored) ? Input::pipe : Input::log;
}

/// Returns nullopt for plain lines. Only the options and the file's name decide the format, because
/// the file may still be empty, and a later run must choose the same format.
std::optional<Format> format_of_lines(const FileChoice& file) {
  if (file.format) return file.format;
  const auto ending = std::filesystem::path(file.path).extension();
  if (ending == ".tsv") return Format::tsv;
  if (ending == ".csv") return Format::csv;
  if (ending == ".jsonl" || ending == ".ndjson" || file.has_columns()) return Format::json_lines;
  return std::nullopt;
}

/// Returns what is wrong with the options, or null.
const char* flaw_of(const Arguments& arguments, Input input) {
  const FileChoice& file = arguments.file;
  const Collecting& collecting = arguments.collecting;
  if (input != Input::kafka) {
    if (!collecting.group.empty() || !collecting.kafka_config.empty()) {
      return "--group and --kafka-config work only with kafka://";
    }
    if (!collecting.follows) return "--cursor and --rejects need --follow";
    if (file.path.contains("://")) return "--follow reads a file, a pipe or kafka://";
    if (file.path.ends_with(".gz")) return "--follow cannot read a compressed file";
    std::error_code ignored;
    if (std::filesystem::equivalent(file.path, collecting.rejects, ignored)) {
      return "--rejects must not be the file that is read";
    }
  }
  if (!collecting.cursor.empty() && input != Input::log) {
    return "--cursor works only with a regular file; for Kafka, --group keeps the position";
  }
  if (arguments.is_dry_run || arguments.database || file.skip != 0 || file.separator != '\0' ||
      !file.encoding.empty()) {
    return "--dry-run, --database, --skip, --separator and --encoding do not work with --follow or "
           "kafka://";
  }
  if (input == Input::kafka && (file.title_lines || file.has_header == true)) {
    return "--skip-lines and --header do not work with kafka://";
  }
  if (arguments.is_rdb || file.format == Format::csv ||
      (input == Input::kafka && file.format == Format::tsv)) {
    return "--follow reads plain lines, JSON lines and TSV; messages are plain or JSON";
  }
  if (file.format != Format::tsv || !file.has_columns()) return nullptr;
  const auto is_number = [](const std::string& text) {
    return text.find_first_not_of("0123456789") == std::string::npos && !text.starts_with('0');
  };
  const bool has_numbers = is_number(file.key.value_or("0")) &&
                           is_number(file.value.value_or("0")) &&
                           is_number(file.sort_key.value_or("1"));
  return has_numbers ? nullptr : "with --follow, give --key and --value as numbers of TSV columns";
}

Result<client::Client> connect_patiently(const Arguments& arguments, const Patience& patience) {
  auto client = wait_for_cluster(arguments, patience);
  if (!client || std::ranges::count(client->buckets(), arguments.bucket) > 0) return client;
  // The seed may not have heard of a new bucket yet. A read makes the client ask again.
  const auto read = client->get({.bucket = arguments.bucket, .partition_key = "?"});
  if (read || read.error().code != ErrorCode::unknown_bucket) return client;
  return std::unexpected(read.error());
}

/// A file that cannot be opened is a mistake in the command line.
Exit complain_of_file(const Arguments& arguments, Error error, const Patience& patience) {
  if (patience.follows() && patience.is_interrupted()) return Exit::success;
  if (error.code == ErrorCode::io) error.code = ErrorCode::invalid_argument;
  return complain(arguments, error);
}

/// Keeps the input that cannot be stored: in the file of --rejects, or else on standard error.
class Rejects {
 public:
  /// `path` may be empty.
  [[nodiscard]] static Result<Rejects> open(const std::string& path) {
    Rejects out;
    if (path.empty()) return out;
    out.path_ = path;
    out.file_ =
        FileDescriptor(::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640));
    if (!out.file_.is_open()) return cannot("open " + path);
    return out;
  }

  /// Reports the items that have a problem. Their text is durable in the file after a success, and
  /// is on standard error after a failure. A command that follows waits for room on the disk.
  [[nodiscard]] Result<void> keep(const std::vector<Item>& items, const Patience& patience) {
    Bytes texts;
    for (const Item& item : items) {
      if (!item.problem.empty()) texts += item.text;
    }
    std::string_view rest = texts;
    const auto write = [&]() -> Result<void> {
      rest.remove_prefix(write_until_error(file_.get(), rest));
      return rest.empty() ? Result<void>() : cannot("write to " + path_);
    };
    const bool writes = file_.is_open() && !texts.empty();
    Result<void> written;
    if (writes) {
      written = is_regular_file(file_.get()) ? Outage(path_, patience).outlast(write)
                                             : write_to_pipe(file_.get(), path_, texts, patience);
    }
    // fsync() fails with EINVAL for a pipe or a device.
    if (writes && written && ::fsync(file_.get()) != 0 && errno != EINVAL) {
      written = cannot("write to " + path_);
    }
    for (const Item& item : items) {
      if (item.problem.empty()) continue;
      const bool is_kept = file_.is_open() && written;
      std::string_view line = item.text;
      if (line.ends_with('\n')) line.remove_suffix(1);
      const char* verdict = item.is_in_doubt ? ". Perhaps not stored: " : ". Not stored: ";
      tell(item.place + ": " + printable(item.problem) +
           (is_kept ? ". Kept in " + path_ : verdict + printable(line, "\t")));
    }
    return written;
  }

 private:
  std::string path_;
  FileDescriptor file_;
};

/// Moves the items of a source into the bucket, one batch after another.
struct Collector {
  const Arguments& arguments;
  const Patience& patience;
  client::Client& client;
  Source& source;
  Rejects& rejects;
  Tally tally{};

  Result<void> run() {
    const SystemClock clock;
    Progress progress(arguments.progress, "acknowledged", clock.now());
    const auto state = [this] {
      return Progress::State{
          .done = tally.good, .failed = tally.bad_lines, .total = {}, .read = tally.read};
    };
    Result<void> outcome;
    Instant committed = clock.now();
    while (outcome && !source.is_at_end() && !patience.is_interrupted()) {
      auto items = source.read();
      outcome = items ? store(*items) : std::unexpected(items.error());
      if (outcome && clock.now() - committed >= collect_commit_pause) {
        outcome = commit();
        committed = clock.now();
      }
      client.poll({});
      progress.show(state(), clock.now());
    }
    if (outcome) {
      if (auto rest = source.abandon()) outcome = store(*rest);
    }
    progress.finish(state(), clock.now());
    return outcome ? commit() : outcome;
  }

  Result<void> commit() {
    return Outage("the cursor's file", patience).outlast([this] {
      return as_passing(source.commit());
    });
  }

  Result<void> store(std::vector<Item>& items) {
    const auto stored = store_items(items, arguments, client, patience);
    const auto rest = stored ? std::nullopt : source.abandon();
    if (rest) items.insert(items.end(), rest->begin(), rest->end());
    for (Item& item : items) {
      ++tally.read;
      std::uint64_t& others = item.problem.empty() ? tally.failed : tally.bad_lines;
      ++(item.is_stored ? tally.good : item.is_in_doubt ? tally.unknown : others);
      // No later run can read these lines again.
      if (rest && !item.is_stored && item.problem.empty()) item.problem = not_acknowledged;
    }
    const auto kept = rejects.keep(items, patience);
    return stored ? kept : stored;
  }
};

}  // namespace

bool is_collecting(const Arguments& arguments) {
  const Collecting& collecting = arguments.collecting;
  return arguments.command == Command::import &&
         (collecting.follows || arguments.file.path.starts_with(kafka_scheme) ||
          !(collecting.cursor + collecting.rejects + collecting.group + collecting.kafka_config)
               .empty());
}

Exit run_collect(Arguments arguments) {
  const Input input = input_of(arguments.file.path);
  if (input != Input::kafka) arguments.file.format = format_of_lines(arguments.file);
  if (const char* flaw = flaw_of(arguments, input)) {
    return complain(arguments, {.code = ErrorCode::invalid_argument, .message = flaw});
  }
  const bool follows = arguments.collecting.follows;
  const Interruption interruption;
  if (follows) Interruption::guard_against_stalled_errors();
  const Patience patience(interruption, follows, arguments.retry_for_s);
  Outage disk("the disk", patience);
  auto rejects = disk.outlast([&] { return Rejects::open(arguments.collecting.rejects); });
  if (!rejects) return complain_of_file(arguments, rejects.error(), patience);
  const auto source = disk.outlast([&] {
    return input == Input::kafka ? open_kafka_source(arguments, patience)
           : input == Input::log ? open_log_source(arguments, patience)
                                 : open_pipe_source(arguments);
  });
  if (!source) return complain_of_file(arguments, source.error(), patience);
  auto client = connect_patiently(arguments, patience);
  if (!client) {
    auto unread = interruption.signal() != 0 ? (*source)->abandon() : std::nullopt;
    if (unread) {
      for (Item& item : *unread) item.problem = not_acknowledged;
      (void)rejects->keep(*unread, patience);  // after a failure, the lines are on standard error
    }
    return complain(arguments, client.error());
  }

  warn_of_redis_database(arguments, *client);
  const Instant begun = SystemClock().now();
  Collector collector{arguments, patience, *client, **source, *rejects};
  const auto outcome = collector.run();
  const Duration time = SystemClock().now() - begun;
  if (!outcome) tell(outcome.error().message);
  const Summary summary = Summary::of_import();
  std::printf("%s\n", arguments.json ? summary.json(collector.tally, time).c_str()
                                     : summary.text(collector.tally, time).c_str());
  // A signal is the usual end of --follow.
  if (interruption.signal() != 0 && !follows) Interruption::end_by(interruption.signal());
  if (!outcome) return exit_of(outcome.error());
  if (interruption.signal() != 0) return Exit::success;
  if (collector.tally.unknown > 0) return Exit::unknown;
  return collector.tally.bad_lines > 0 ? Exit::usage : Exit::success;
}

}  // namespace coterie::tool
