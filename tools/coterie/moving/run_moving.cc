#include "tools/coterie/moving/run_moving.h"

#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>
#include <utility>
#include <variant>

#include "base/env/posix/system.h"
#include "base/limits/redis_limits.h"
#include "tools/coterie/commands.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/files/text.h"
#include "tools/coterie/interruption.h"
#include "tools/coterie/moving/cluster_access.h"
#include "tools/coterie/moving/eventual_keys.h"
#include "tools/coterie/moving/key_writer.h"
#include "tools/coterie/moving/redis_url.h"
#include "tools/coterie/moving/report.h"
#include "tools/coterie/moving/server.h"
#include "tools/coterie/moving/server_keys.h"
#include "tools/coterie/output.h"

namespace coterie::tool {
namespace {

using redis::Saved;

/// Returns the name in a first line such as "#!lua name=shop".
Bytes name_of_library(const Bytes& code) {
  const Bytes line = code.substr(0, code.find('\n'));
  const std::size_t begin = line.find('=') + 1;
  return line.substr(begin, line.find_first_of(" \t\r", begin) - begin);
}

/// Loads the libraries of an import into a cluster, or only checks that they fit.
class LibraryWriter {
 public:
  struct Options {
    bool overwrites = false;  ///< if false, a library that exists keeps its code
    bool is_dry_run = false;
  };

  /// In a dry run, `cluster` may be null.
  LibraryWriter(Server* cluster, const Options& options, KeyTally& tally)
      : cluster_(cluster), options_(options), tally_(tally) {}

  /// A library that is refused is only counted. An error means that nothing more can be written.
  [[nodiscard]] Result<void> add(const redis::Saved& saved) {
    if (tally_.leaves_out(saved)) return {};
    if (auto good = read_existing(); !good) return good;
    const Bytes name = name_of_library(saved.key);
    const auto found = codes_.find(name);
    const bool is_new = found == codes_.end() || found->second != saved.key;
    std::string problem = is_new ? objection_to(name, saved.key) : "";
    if (is_new && problem.empty() && !options_.is_dry_run) {
      const auto answers = cluster_->ask_at_most_once(
          std::array{options_.overwrites ? Words{"FUNCTION", "LOAD", "REPLACE", saved.key}
                                         : Words{"FUNCTION", "LOAD", saved.key}});
      if (!answers) return std::unexpected(answers.error());
      if (answers->front().kind == Answer::Kind::in_doubt) return settle_in_doubt(saved, name);
      if (answers->front().is_error()) problem = answers->front().text;
    }
    if (problem.empty()) {
      codes_[name] = saved.key;
      ++tally_.libraries;
    } else {
      tally_.complain(saved, problem);
    }
    return {};
  }

 private:
  /// A repetition could bring back a library that another client has deleted meanwhile.
  Result<void> settle_in_doubt(const redis::Saved& saved, const Bytes& name) {
    codes_.clear();
    knows_existing_ = false;
    if (auto good = read_existing(); !good) return good;
    if (const auto found = codes_.find(name); found != codes_.end() && found->second == saved.key) {
      ++tally_.libraries;
    } else {
      tally_.leave_in_doubt(saved);
    }
    return {};
  }

  Result<void> read_existing() {
    if (std::exchange(knows_existing_, true) || cluster_ == nullptr) return {};
    const auto all = cluster_->ask({"FUNCTION", "LIST", "WITHCODE"});
    if (!all) return std::unexpected(all.error());
    if (all->is_error()) refusal_ = all->text;
    for (const Answer& library : all->items) {
      codes_[library.field("library_name").text] = library.field("library_code").text;
    }
    return {};
  }

  /// Returns the reason why the library cannot be imported. The result is empty if it can be.
  [[nodiscard]] std::string objection_to(const Bytes& name, const Bytes& code) const {
    if (!refusal_.empty()) return refusal_;
    if (codes_.contains(name) && !options_.overwrites) {
      return "the cluster has other code under this name; --overwrite replaces it";
    }
    if (code.size() > limits::redis_script_bytes) {
      return "a library may have at most " + std::to_string(limits::redis_script_bytes >> 10) +
             " KiB";
    }
    std::size_t count = 1;
    std::size_t bytes = name.size() + code.size();
    for (const auto& [other, text] : codes_) {
      if (other == name) continue;
      ++count;
      bytes += other.size() + text.size();
    }
    if (count <= limits::redis_libraries && bytes <= limits::redis_library_bytes) return {};
    return "a cluster may have at most " + std::to_string(limits::redis_libraries) +
           " libraries, with " + std::to_string(limits::redis_library_bytes >> 20) +
           " MiB together";
  }

  Server* cluster_;
  Options options_;
  KeyTally& tally_;
  bool knows_existing_ = false;
  std::string refusal_;           // the error with which the cluster has answered FUNCTION LIST
  std::map<Bytes, Bytes> codes_;  // the libraries of the cluster, by name
};

/// The source of an import: an RDB file or a server.
class Origin {
 public:
  /// Reads a file to its end, so that a damaged one is refused before anything is written.
  Result<void> open(const Arguments& arguments, ByteSource file) {
    name = file.name();
    skips_libraries_ = arguments.names_bucket;
    file_ = std::move(file);
    const SystemClock clock;
    Progress progress(arguments.progress, "checked", clock.now());
    Progress::State state;
    start_file();
    auto saved = reader_->next();
    for (; saved && *saved; saved = reader_->next()) {
      if ((*saved)->is_library) continue;
      ++counts[(*saved)->database];
      state.read = ++state.done;
      progress.show(state, clock.now());
    }
    progress.finish(state, clock.now());
    if (!saved) return fail(saved.error().code, saved.error().message + ". Nothing was written");
    if (const std::uint64_t count = reader_->keys_with_metadata(); count > 0) {
      tell(name + " has " + counted(count, "key", "keys") +
           " with metadata of a module; the import leaves out that metadata");
    }
    start_file();
    keep_only(arguments.database);
    return {};
  }

  Result<void> open(const Arguments& arguments) {
    auto url = parse_redis_url(arguments.file.path);
    if (!url) return std::unexpected(url.error());
    if (url->database && arguments.database && url->database != arguments.database) {
      return fail(ErrorCode::invalid_argument, "the URL and --database name different databases");
    }
    const char* variable = std::getenv("REDISCLI_AUTH");
    if (url->account.password.empty() && variable != nullptr) url->account.password = variable;
    skips_libraries_ = arguments.names_bucket;
    name = "redis://" + url->address.text();
    // A broken connection is not opened again: after a restart, a cursor would miss keys.
    server_.emplace(Server::Options{.addresses = {url->address}, .account = url->account});
    keys_.emplace(*server_, arguments.in_flight);
    const auto only = url->database ? url->database : arguments.database;
    auto found = keys_->survey(only);
    if (!found) {
      const bool lacks_password = found.error().message.contains("NOAUTH");
      return fail(
          found.error().code,
          "cannot read from " + found.error().message +
              (lacks_password ? " Write redis://:PASSWORD@HOST, or set REDISCLI_AUTH" : ""));
    }
    if (keys_->is_cluster_node()) {
      tell(name + " is one node of a Redis Cluster; import the other masters, too");
    }
    counts = *std::move(found);
    keep_only(only);
    std::vector<std::uint32_t> databases;
    for (const auto& [number, count] : counts) databases.push_back(number);
    keys_->choose(databases);
    return {};
  }

  Result<std::optional<Saved>> next() {
    for (;;) {
      auto saved = keys_ ? keys_->next() : reader_->next();
      if (!saved || !*saved) return saved;
      if ((*saved)->is_library ? !skips_libraries_ : counts.contains((*saved)->database)) {
        return saved;
      }
      if ((*saved)->is_library && !std::exchange(has_skipped_library_, true)) {
        tell("--bucket leaves out the libraries of functions, because all databases share them");
      }
    }
  }

  /// Counts the keys that a server has lost while it was read.
  Result<void> count_losses(KeyTally& tally) {
    if (!keys_) return {};
    tally.vanished = keys_->vanished();
    const auto evicted = keys_->evicted();
    if (!evicted) return std::unexpected(evicted.error());
    tally.evicted = *evicted;
    if (*evicted == 0) return {};
    tell(name + " has evicted " + counted(*evicted, "key", "keys") +
         " while it was read, so keys may be missing. Raise its maxmemory, or import a snapshot");
    return {};
  }

  /// Returns nullopt if the number of keys is unknown.
  [[nodiscard]] std::optional<std::uint64_t> total() const {
    std::uint64_t sum = 0;
    for (const auto& [number, count] : counts) sum += count;
    return sum == 0 ? std::nullopt : std::optional(sum);
  }

  std::string name;  ///< has no password
  KeyCounts counts;  ///< of the databases that are imported

 private:
  void start_file() {
    file_->rewind();
    reader_.emplace(
        name, [this](std::span<char> buffer) { return file_->read(buffer); },
        limits::redis_moved_bytes, excerpt);
  }

  void keep_only(std::optional<std::uint32_t> database) {
    std::erase_if(counts, [&](const auto& each) { return database && each.first != *database; });
    if (!counts.empty()) return;
    tell(name + " has no keys" + (database ? " in database " + std::to_string(*database) : ""));
  }

  bool skips_libraries_ = false;
  bool has_skipped_library_ = false;
  std::optional<ByteSource> file_;
  std::optional<redis::RdbReader> reader_;
  std::optional<Server> server_;
  std::optional<ServerKeys> keys_;
};

/// Checks that the cluster has the databases of the import. Returns the one that --bucket names.
Result<std::optional<std::uint32_t>> check_databases(const Arguments& arguments,
                                                     const Origin& origin, Server& cluster,
                                                     const client::Client& client) {
  if (arguments.names_bucket && origin.counts.size() <= 1) {
    const auto target = chosen_databases(arguments, client);
    if (!target) return std::unexpected(target.error());
    return target->front();
  }
  if (arguments.names_bucket) {
    std::string numbers;
    for (const auto& [number, count] : origin.counts) numbers += ", " + std::to_string(number);
    return fail(ErrorCode::invalid_argument,
                origin.name + " has the databases" + numbers.substr(1) +
                    ", but a bucket takes only one. Add --database, or leave out --bucket");
  }
  for (const auto& [database, count] : origin.counts) {
    const auto chosen = cluster.select(database);
    if (chosen) continue;
    const std::string number = std::to_string(database);
    if (chosen.error().code != ErrorCode::unknown_bucket) {
      return fail(chosen.error().code, "database " + number + ": " + chosen.error().message);
    }
    std::string text = origin.name;
    text += " has keys in database " + number + ", which the cluster refuses (";
    text += chosen.error().message + "). Nothing was written. Choose one database with --database";
    text += ", or create this one: cluster-admin bucket create redis" + number;
    text += " --kind linearizable --redis-database " + number + " --redis-layout tags";
    return fail(ErrorCode::unknown_bucket, text);
  }
  return std::nullopt;
}

/// `cluster` is null if there is none to ask.
Exit preview_import(const Arguments& arguments, Origin& origin, Server* cluster) {
  const SystemClock clock;
  const Instant begun = clock.now();
  Progress progress(arguments.progress, "read", begun);
  KeyTally tally;
  LibraryWriter libraries(cluster, {.overwrites = arguments.overwrite, .is_dry_run = true}, tally);
  KeyCounts counts;
  auto saved = origin.next();
  for (; saved && *saved; saved = origin.next()) {
    progress.show(state_of(tally, origin.total()), clock.now());
    if ((*saved)->is_library) {
      if (auto good = libraries.add(**saved); !good) return complain(arguments, good.error());
    } else if (!tally.leaves_out(**saved)) {
      ++tally.moved;
      ++counts[(*saved)->database];
    }
  }
  progress.finish(state_of(tally, origin.total()), clock.now());
  if (!saved) return complain(arguments, saved.error());
  if (auto good = origin.count_losses(tally); !good) return complain(arguments, good.error());
  for (const auto& [number, count] : counts) {
    tell("database " + std::to_string(number) + ": " + counted(count, "key", "keys"));
  }
  std::puts(sum_up(tally, "would be imported", clock.now() - begun, arguments.json).c_str());
  return exit_after(tally);
}

/// A dry run also works before there is a cluster, unless the user has named one.
Exit run_dry(const Arguments& arguments, Origin& origin) {
  const auto client = client::Client::connect(client_options(arguments));
  if (!client && arguments.has_usual_seeds) {
    tell("no cluster is checked for its databases and libraries: " + client.error().message);
    return preview_import(arguments, origin, nullptr);
  }
  if (!client) return complain(arguments, client.error());
  auto options = redis_ports_of(arguments, *client);
  if (!options) return complain(arguments, options.error());
  Server cluster(*std::move(options));
  if (auto good = connect_to_cluster(cluster); !good) return complain(arguments, good.error());
  const auto target = check_databases(arguments, origin, cluster, *client);
  if (!target) return complain(arguments, target.error());
  return preview_import(arguments, origin, &cluster);
}

/// Passes each key to the writer for its database.
class DatabaseWriters {
 public:
  DatabaseWriters(const Arguments& arguments, client::Client& client, Server& cluster,
                  const Patience& patience, KeyTally& tally)
      : arguments_(arguments),
        client_(client),
        cluster_(cluster),
        patience_(patience),
        tally_(tally) {}

  Result<void> add(Saved saved, std::uint32_t database) {
    if (current_ != database) {
      if (auto good = enter(database); !good) return good;
    }
    return std::visit([&saved](auto& writer) { return writer.add(std::move(saved)); }, *writer_);
  }

  Result<void> flush() {
    if (!writer_) return {};
    return std::visit([](auto& writer) { return writer.flush(); }, *writer_);
  }

 private:
  Result<void> enter(std::uint32_t database) {
    if (auto good = flush(); !good) return good;
    const auto bucket = bucket_of_database(database, arguments_, client_);
    if (!bucket) return std::unexpected(bucket.error());
    current_ = database;
    const KeyWriter::Options keys{.overwrites = arguments_.overwrite,
                                  .batch = arguments_.in_flight};
    if (bucket->is_linearizable()) {
      if (auto good = cluster_.select(database); !good) return good;
      writer_.emplace(
          KeyWriter(cluster_, {client_, bucket->name, bucket->key_layout}, keys, tally_));
    } else {
      const std::chrono::milliseconds deadline(arguments_.deadline_ms);
      writer_.emplace(
          EventualWriter(client_, {bucket->name, keys, arguments_.w, patience_, deadline}, tally_));
    }
    return {};
  }

  const Arguments& arguments_;
  client::Client& client_;
  Server& cluster_;
  Patience patience_;
  KeyTally& tally_;
  std::optional<std::uint32_t> current_;
  std::optional<std::variant<KeyWriter, EventualWriter>> writer_;
};

Exit import_keys(const Arguments& arguments, Origin& origin, client::Client& client) {
  auto options = redis_ports_of(arguments, client);
  if (!options) return complain(arguments, options.error());
  const Interruption interruption;
  options->patience.interruption = &interruption;
  options->waits_out_doubt = true;
  const Patience patience = options->patience;
  Server cluster(*std::move(options));
  if (auto good = connect_to_cluster(cluster); !good) return complain(arguments, good.error());
  const auto target = check_databases(arguments, origin, cluster, client);
  if (!target) return complain(arguments, target.error());
  const SystemClock clock;
  const Instant begun = clock.now();
  Progress progress(arguments.progress, "imported", begun);
  KeyTally tally;
  DatabaseWriters writer(arguments, client, cluster, patience, tally);
  LibraryWriter libraries(&cluster, {.overwrites = arguments.overwrite}, tally);
  Result<void> outcome;
  while (outcome && !cluster.is_stopped()) {
    auto saved = origin.next();
    if (!saved) outcome = std::unexpected(saved.error());
    if (!saved || !*saved) break;
    const std::uint32_t database = target->value_or((*saved)->database);
    outcome =
        (*saved)->is_library ? libraries.add(**saved) : writer.add(**std::move(saved), database);
    progress.show(state_of(tally, origin.total()), clock.now());
  }
  if (outcome) outcome = writer.flush();
  if (outcome) outcome = origin.count_losses(tally);
  progress.finish(state_of(tally, origin.total()), clock.now());
  const std::string summary = sum_up(tally, "imported", clock.now() - begun, arguments.json);
  if (tally.existed > 0)
    tell("keys that existed have kept their values; --overwrite replaces them");
  if (!outcome || cluster.is_stopped()) {
    tell((cluster.is_stopped() ? "interrupted" : "stopped by " + outcome.error().message) +
         ". Repeat the command to import the rest");
  }
  std::puts(summary.c_str());
  if (cluster.is_stopped()) Interruption::end_by(interruption.signal());
  return outcome ? exit_after(tally) : exit_of(outcome.error());
}

}  // namespace

bool is_rdb_file(const Arguments& arguments, ByteSource& file) {
  if (arguments.is_rdb || arguments.format) return arguments.is_rdb;
  if (file.name().ends_with(".rdb") || file.name().ends_with(".rdb.gz")) return true;
  std::array<char, 16> head{};
  const std::size_t size = file.read(head).value_or(0);
  file.rewind();
  return looks_like_rdb({head.data(), size});
}

Exit run_redis_import(const Arguments& arguments, std::optional<ByteSource> file,
                      client::Client* client) {
  const FileChoice& choice = arguments.file;
  if (choice.has_columns() || choice.skip != 0 || choice.title_lines || choice.skips_bad_lines) {
    return complain(arguments, {.code = ErrorCode::invalid_argument,
                                .message = "the options for columns and for skipping work only "
                                           "with text files, not with Redis data"});
  }
  Origin origin;
  const auto opened = file ? origin.open(arguments, *std::move(file)) : origin.open(arguments);
  if (!opened) return complain(arguments, opened.error());
  return client == nullptr ? run_dry(arguments, origin) : import_keys(arguments, origin, *client);
}

}  // namespace coterie::tool
