#include "tools/coterie/moving/rdb_export.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "base/env/posix/system.h"
#include "redis_formats/dump/packed_lists.h"
#include "tools/backup/snapshot_copy.h"
#include "tools/coterie/commands.h"
#include "tools/coterie/files/excerpt.h"
#include "tools/coterie/moving/cluster_access.h"
#include "tools/coterie/moving/report.h"
#include "tools/coterie/moving/server_keys.h"
#include "tools/coterie/moving/snapshot_keys.h"
#include "tools/coterie/output.h"

namespace coterie::tool {
namespace {

/// The number of databases that a Redis server has by default.
constexpr std::uint32_t usual_redis_databases = 16;

/// Names a stream that no file can hold in a way that all servers can read.
void warn_of_listpacks(const redis::Saved& saved, bool is_for_new_redis) {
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

/// Prints the file, and counts its keys.
class RdbOutput {
 public:
  explicit RdbOutput(const Arguments& arguments)
      : arguments_(arguments),
        progress_(arguments.progress, "exported", begun_),
        file_(
            arguments.is_for_new_redis ? redis::dump::Listpacks::since_redis_8_8
                                       : redis::dump::Listpacks::classic,
            arguments.is_for_valkey ? redis::dump::Dialect::valkey : redis::dump::Dialect::redis) {}

  Result<void> add(redis::Saved saved) {
    if (!saved.problem.empty()) {
      tally.complain(saved, saved.problem);
      return {};
    }
    if (!saved.is_library) {
      saved.database = arguments_.database.value_or(saved.database);
      highest_ = std::max(highest_, saved.database);
      warn_of_listpacks(saved, arguments_.is_for_new_redis);
      has_expiring_fields_ = has_expiring_fields_ || !saved.value.field_expiries_ms.empty();
    }
    ++(saved.is_library ? tally.libraries : tally.moved);
    if (!print(file_.add(saved))) return fail(ErrorCode::io, "cannot write the file");
    progress_.show(state_of(tally, {}), clock_.now());
    return {};
  }

  Result<void> add_all(ServerKeys& keys) {
    auto saved = keys.next();
    for (; saved && *saved; saved = keys.next()) {
      if (auto good = add(**std::move(saved)); !good) return good;
    }
    tally.vanished = keys.vanished();
    if (!saved) return std::unexpected(saved.error());
    return {};
  }

  [[nodiscard]] bool is_empty() const { return tally.moved + tally.libraries == 0; }

  /// Ends the file if all keys were read, and prints the summary.
  Exit finish(const Result<void>& read) {
    // finish_output() reports a failed write.
    if (std::ferror(stdout) != 0) return Exit::success;
    progress_.finish(state_of(tally, {}), clock_.now());
    if (!read) {
      tell(read.error().message + ". The file is incomplete, so Redis will refuse it");
      return exit_of(read.error());
    }
    if (!print(file_.finish()) || std::fflush(stdout) != 0) return Exit::success;
    if (highest_ >= usual_redis_databases) {
      tell("the file has database " + std::to_string(highest_) +
           ", so Redis loads it only with \"databases " +
           std::to_string(std::uint64_t{highest_} + 1) +
           "\" in its configuration. --bucket NAME --database NUMBER writes another number");
    }
    if (has_expiring_fields_ && !arguments_.is_for_valkey) {
      tell(
          "the file has hashes whose fields expire, so it needs Redis 7.4 or later. For Valkey 9 "
          "and later, export with --for-valkey");
    }
    tell(sum_up(tally, "exported", clock_.now() - begun_, false));
    return exit_after(tally);
  }

  KeyTally tally;

 private:
  static bool print(const Bytes& bytes) {
    return std::fwrite(bytes.data(), 1, bytes.size(), stdout) == bytes.size();
  }

  const Arguments& arguments_;
  SystemClock clock_;
  Instant begun_ = clock_.now();
  Progress progress_;
  redis::RdbWriter file_;
  std::uint32_t highest_ = 0;  // the highest number of a database in the file
  bool has_expiring_fields_ = false;
};

Result<void> read_snapshot(const Arguments& arguments, client::Client& client,
                           const ClusterLayout& layout, SnapshotKeys& keys) {
  backup::Snapshot::Options options;
  for (const auto& [bucket, database] : layout.databases) options.buckets.push_back(bucket);
  if (arguments.max_pause_ms != 0)
    options.pause = std::chrono::milliseconds(arguments.max_pause_ms);
  backup::ClientShards shards(client);
  const auto snapshot = backup::Snapshot::take(shards, options);
  if (!snapshot) return std::unexpected(snapshot.error());
  const auto copied = backup::copy_snapshot(
      **snapshot, [&keys](const backup::Item& item) { return keys.add(item); });
  if (!copied) return std::unexpected(copied.error());
  return keys.finish();
}

Result<void> export_snapshot(const Arguments& arguments, client::Client& client,
                             const std::vector<std::uint32_t>& databases, Server& cluster,
                             RdbOutput& output) {
  const auto layout = ask_layout(cluster, databases);
  if (!layout) return std::unexpected(layout.error());
  SnapshotKeys keys({.cluster = *layout},
                    [&output](redis::Saved saved) { return output.add(std::move(saved)); });
  if (auto good = read_snapshot(arguments, client, *layout, keys); !good) return good;
  auto libraries = keys.libraries();
  if (!libraries) {
    // The libraries may lie in a bucket outside the snapshot. Reading them at the Redis port is
    // cheaper than adding that whole bucket to the snapshot.
    ServerKeys only_libraries(cluster, arguments.in_flight);
    return output.add_all(only_libraries);
  }
  for (redis::Saved& library : *libraries) {
    if (auto good = output.add(std::move(library)); !good) return good;
  }
  return {};
}

std::string torn_file_warning(ErrorCode reason) {
  std::string cause = "the snapshot has failed. Repeat the command, perhaps with --max-pause 2s";
  if (reason == ErrorCode::forbidden) {
    cause = "a snapshot pauses all clients, and so needs the role admin. Export as such a user";
  } else if (reason == ErrorCode::unsupported_version) {
    cause = "a node's release has no snapshots. Upgrade all nodes";
  }
  return "warning: the file is not of one moment, and may have only a part of a transaction: " +
         cause + ", or stop the writers and add --no-snapshot";
}

}  // namespace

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
  RdbOutput output(arguments);
  ServerKeys keys(cluster, arguments.in_flight);
  keys.expect_coterie();
  keys.choose(*databases);
  if (arguments.skips_snapshot) return output.finish(output.add_all(keys));
  const auto copied = export_snapshot(arguments, client, *databases, cluster, output);
  if (!copied && !output.is_empty() && backup::is_lost_snapshot(copied.error())) {
    tell("repeat the command; if the snapshot is lost each time, add --no-snapshot");
  }
  if (copied || !output.is_empty()) return output.finish(copied);

  tell("cannot export a snapshot: " + copied.error().message);
  tell("the keys are read one after another, so the file may have only a part of a transaction");
  output.tally = {};
  const Exit exit = output.finish(output.add_all(keys));
  // Older nodes and users without the role never get a snapshot, so a repeat would not help them.
  const ErrorCode reason = copied.error().code;
  const bool is_expected =
      reason == ErrorCode::unsupported_version || reason == ErrorCode::forbidden;
  if (exit == Exit::success) tell(torn_file_warning(reason));
  return exit == Exit::success && !is_expected ? Exit::failed : exit;
}

}  // namespace coterie::tool
