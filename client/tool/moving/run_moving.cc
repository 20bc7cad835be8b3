#include "client/tool/moving/run_moving.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <thread>
#include <utility>

#include "base/env/posix/system.h"
#include "base/host.h"
#include "base/redis_limits.h"
#include "client/tool/commands.h"
#include "client/tool/files/excerpt.h"
#include "client/tool/files/text.h"
#include "client/tool/interruption.h"
#include "client/tool/moving/key_writer.h"
#include "client/tool/moving/library_writer.h"
#include "client/tool/moving/redis_url.h"
#include "client/tool/moving/server_keys.h"
#include "redis_formats/dump/packed_lists.h"

namespace coterie::tool {
namespace {

using redis::Saved;

/// The number of databases that a Redis server has by default.
constexpr std::uint32_t usual_redis_databases = 16;

void tell(const std::string& text) {
  std::fprintf(stderr, "coterie: %s\n", text.c_str());
}

std::string counted(std::uint64_t count, const char* one, const char* several) {
  return grouped(count) + " " + (count == 1 ? one : several);
}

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
        limits::redis_moved_bytes);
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

Result<Server::Options> redis_ports_of(const Arguments& arguments, const client::Client& client) {
  Server::Options out{.tls = arguments.access.public_ports_tls,
                      .account = arguments.access.account,
                      .patience = Patience(std::chrono::seconds(arguments.retry_for_s))};
  std::vector<Address> local;
  for (const client::Client::RedisNode& node : client.redis_nodes()) {
    auto address = Address::parse(node.redis_address);
    if (!address) continue;
    out.node_ids.push_back(node.id);
    // A loopback address is right only if this program runs on the node's machine. Try it last.
    if (is_loopback_host(address->host) && !is_loopback_host(node.client_host)) {
      local.push_back(*address);
      address->host = node.client_host;
    }
    out.addresses.push_back(*std::move(address));
  }
  out.addresses.insert(out.addresses.end(), local.begin(), local.end());
  if (!out.addresses.empty()) return out;
  return fail(ErrorCode::refused,
              "no node of the cluster has a Redis port. Set redis.listen in the files of the "
              "nodes, and upgrade the nodes if they are older than this program");
}

Result<void> connect_to_cluster(Server& server) {
  const auto good = server.connect();
  if (good) return {};
  return fail(good.error().code, "cannot use the Redis port " + good.error().message);
}

/// Returns the number of the database that --bucket names, or else those of all databases.
Result<std::vector<std::uint32_t>> chosen_databases(const Arguments& arguments,
                                                    const client::Client& client) {
  std::vector<std::uint32_t> out;
  const auto look = [&](const client::Client& at) {
    for (const auto& [bucket, number] : at.redis_databases()) {
      if (!arguments.names_bucket || bucket == arguments.bucket) out.push_back(number);
    }
  };
  look(client);
  // A cluster that has just started takes a moment to give its buckets their numbers.
  const SystemClock clock;
  const Instant end = clock.now() + std::chrono::milliseconds(arguments.deadline_ms);
  while (out.empty() && clock.now() < end) {
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
    if (const auto fresh = client::Client::connect(client_options(arguments))) look(*fresh);
  }
  std::ranges::sort(out);
  if (!out.empty()) return out;
  return fail(
      ErrorCode::unknown_bucket,
      (arguments.names_bucket ? "no Redis database has the bucket \"" + arguments.bucket + '"'
                              : "the cluster has no Redis database") +
          ". cluster-admin bucket list shows the buckets and their numbers");
}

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

Progress::State state_of(const KeyTally& tally, std::optional<std::uint64_t> total) {
  return {.done = tally.keys() - tally.failed,
          .failed = tally.failed,
          .total = total,
          .read = tally.keys()};
}

/// Prints the complaints, and returns the summary. `verb` says what was done with the keys.
std::string sum_up(const KeyTally& tally, const std::string& verb, Duration time, bool as_json) {
  for (const std::string& line : tally.complaints) tell(line);
  const std::uint64_t more = tally.failed + tally.failed_libraries - tally.complaints.size();
  if (more > 0) tell("and " + grouped(more) + " more");
  std::array<char, 32> seconds{};
  std::snprintf(seconds.data(), seconds.size(), "%.2f",
                std::chrono::duration<double>(time).count());
  if (as_json) {
    const auto field = [](const char* name, std::uint64_t number) {
      return "\"" + std::string(name) + "\":" + std::to_string(number) + ",";
    };
    return "{" + field("keys", tally.keys()) + field("imported", tally.moved) +
           field("existed", tally.existed) + field("expired", tally.expired) +
           field("vanished", tally.vanished) + field("evicted", tally.evicted) +
           field("failed", tally.failed) + field("libraries", tally.libraries) +
           field("failed_libraries", tally.failed_libraries) + "\"seconds\":" + seconds.data() +
           "}";
  }
  std::string out = counted(tally.keys(), "key", "keys") + " in " + seconds.data() + " s (" +
                    grouped(rate_of(tally.keys(), time)) + "/s): " + grouped(tally.moved) + " " +
                    verb + ", " + grouped(tally.failed) + " failed";
  if (tally.existed > 0) out += ", " + grouped(tally.existed) + " existed already";
  if (tally.expired > 0) out += ", " + grouped(tally.expired) + " skipped because expired";
  if (tally.vanished > 0)
    out += "; " + grouped(tally.vanished) + " more vanished before they were read";
  if (tally.libraries > 0)
    out += "; " + counted(tally.libraries, "library", "libraries") + " of functions";
  return out;
}

Exit exit_after(const KeyTally& tally) {
  return tally.failed + tally.failed_libraries + tally.evicted > 0 ? Exit::failed : Exit::success;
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

Exit import_keys(const Arguments& arguments, Origin& origin, const client::Client& client) {
  auto options = redis_ports_of(arguments, client);
  if (!options) return complain(arguments, options.error());
  const Interruption interruption;
  options->patience.interruption = &interruption;
  options->waits_out_doubt = true;
  Server cluster(*std::move(options));
  if (auto good = connect_to_cluster(cluster); !good) return complain(arguments, good.error());
  const auto target = check_databases(arguments, origin, cluster, client);
  if (!target) return complain(arguments, target.error());
  const SystemClock clock;
  const Instant begun = clock.now();
  Progress progress(arguments.progress, "imported", begun);
  KeyTally tally;
  KeyWriter writer(cluster, {.overwrites = arguments.overwrite, .batch = arguments.in_flight},
                   tally);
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

/// Names a stream that no file can hold in a way that all servers can read.
void warn_of_listpacks(const Saved& saved, bool is_for_new_redis) {
  for (const auto& [id, fields] : saved.value.stream.entries) {
    const auto field = std::ranges::find_if(fields, redis::dump::is_packed_differently);
    if (field == fields.end()) continue;
    return tell("warning: entry " + std::to_string(id.ms) + "-" + std::to_string(id.sequence) +
                " of the stream " + excerpt(saved.key) + " in database " +
                std::to_string(saved.database) + " has a name or value of exactly " +
                std::to_string(field->size()) + " bytes. " +
                (is_for_new_redis ? "Servers before Redis 8.8 and Valkey 9.1 crash when they read "
                                    "it; for them, leave out --for-new-redis"
                                  : "Redis 8.8, Valkey 9.1 and later crash when they read it; for "
                                    "them, export with --for-new-redis"));
  }
}

bool print_bytes(const Bytes& bytes) {
  return std::fwrite(bytes.data(), 1, bytes.size(), stdout) == bytes.size();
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

Exit run_rdb_export(const Arguments& arguments, client::Client& client) {
  if (::isatty(STDOUT_FILENO) != 0) {
    return complain(arguments, {.code = ErrorCode::invalid_argument,
                                .message = "an RDB file is binary; add > dump.rdb to the command"});
  }
  const auto options = redis_ports_of(arguments, client);
  if (!options) return complain(arguments, options.error());
  const auto databases = chosen_databases(arguments, client);
  if (!databases) return complain(arguments, databases.error());
  Server cluster(*options);
  if (auto good = connect_to_cluster(cluster); !good) return complain(arguments, good.error());
  ServerKeys keys(cluster, arguments.in_flight);
  keys.expect_coterie();
  keys.choose(*databases);
  const SystemClock clock;
  const Instant begun = clock.now();
  Progress progress(arguments.progress, "exported", begun);
  KeyTally tally;
  using enum redis::dump::Listpacks;
  redis::RdbWriter file(arguments.is_for_new_redis ? since_redis_8_8 : classic);
  std::uint32_t highest = 0;
  auto saved = keys.next();
  for (; saved && *saved; saved = keys.next()) {
    if (!(*saved)->problem.empty()) {
      tally.complain(**saved, (*saved)->problem);
      continue;
    }
    if (!(*saved)->is_library) {
      (*saved)->database = arguments.database.value_or((*saved)->database);
      highest = std::max(highest, (*saved)->database);
      warn_of_listpacks(**saved, arguments.is_for_new_redis);
    }
    // finish_output() reports a failed write.
    if (!print_bytes(file.add(**saved))) return Exit::success;
    ++((*saved)->is_library ? tally.libraries : tally.moved);
    progress.show(state_of(tally, {}), clock.now());
  }
  progress.finish(state_of(tally, {}), clock.now());
  if (!saved) {
    tell(saved.error().message + ". The file is incomplete, so Redis will refuse it");
    return exit_of(saved.error());
  }
  if (!print_bytes(file.finish()) || std::fflush(stdout) != 0) return Exit::success;
  if (highest >= usual_redis_databases) {
    tell("the file has database " + std::to_string(highest) +
         ", so Redis loads it only with \"databases " + std::to_string(std::uint64_t{highest} + 1) +
         "\" in its configuration. --bucket NAME --database NUMBER writes another number");
  }
  tally.vanished = keys.vanished();
  tell(sum_up(tally, "exported", clock.now() - begun, false));
  return exit_after(tally);
}

}  // namespace coterie::tool
