#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <map>
#include <utility>

#include "base/env/posix/paths.h"
#include "base/env/posix/posix_file.h"
#include "base/wire/snapshot_limits.h"
#include "tools/backup/live_copy.h"
#include "tools/backup/snapshot_copy.h"
#include "tools/cli/command_line.h"
#include "tools/cli/time_text.h"
#include "tools/cluster_admin/backups/backup_parts.h"
#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"
#include "tools/repeat.h"
#include "tools/wall_clock.h"

namespace coterie::admin_tool {
namespace {

constexpr const char* no_backup = "No backup was made. Earlier ones are unchanged.";

struct BackupOptions {
  std::string directory;
  std::string key_file;
  bool is_full = false;
  int rate = 32;
  int max_pause_ms = 0;
  bool skips_snapshot = false;
};

/// Takes a node's answer to /v1/handoff. Returns why the node may hold writes of at least this age
/// as a fallback, or an empty string.
std::string held_writes(const Json& handoff, std::int64_t age_s) {
  if (handoff.value("silent_shards", 0) != 0) return "has shards that do not answer";
  std::uint64_t writes = 0;
  for (const Json& target : handoff.at("targets")) {
    if (target.at("state") == "counting") return "has just started, and still counts its hints";
    if (target.at("kind") == "record" && target.at("oldest_s") >= age_s)
      writes += target.at("hints").get<std::uint64_t>();
  }
  if (writes == 0) return {};
  return "has not delivered some writes to their owners (up to " + with_commas(writes) + ")";
}

/// Lists the members that may still hold an undelivered write which they accepted as a fallback
/// before `began_ms`. Returns an empty string if there are none.
std::string undelivered_writes(const Members& members, std::int64_t began_ms) {
  const std::int64_t age_s = (tool::wall_clock_ms() - began_ms) / 1000;
  // The result of held_writes() for each node id. Use the id in the answer, not the id of the
  // member that was asked. If that member advertises a loopback address, another node may have
  // answered.
  std::map<std::string, std::string> reasons;
  for (const auto& answer : fetch_all(members.access, members.doors, "/v1/handoff")) {
    if (!answer || answer->status != 200) continue;
    const Json handoff = Json::parse(answer->body);
    reasons[handoff.at("node").get<std::string>()] = held_writes(handoff, age_s);
  }
  const Json status = Json::parse(members.status);
  const Json& nodes = status.at("nodes");
  const auto keeps_data = [](const Json& node) {
    return node.at("member") == true && !node.value("witness", false);
  };
  // If each member owns every partition, no member is a fallback.
  const bool has_fallbacks = std::count_if(nodes.begin(), nodes.end(), keeps_data) >
                             status.at("cluster").at("replicas").get<std::ptrdiff_t>();
  std::string out;
  for (const auto& node : nodes) {
    if (!keeps_data(node)) continue;
    const auto id = node.at("id").get<std::string>();
    if (const auto found = reasons.find(id); found != reasons.end()) {
      if (!found->second.empty()) out += "; node " + id.substr(0, 8) + " " + found->second;
    } else if (node.at("state") == "alive" || node.at("state") == "suspect") {
      out += "; the admin port of node " + id.substr(0, 8) + " does not answer";
    } else if (has_fallbacks) {
      out += "; node " + id.substr(0, 8) + " is down or cut off, and may hold such writes";
    }
  }
  return out;
}

/// Waits until fallbacks have handed off the acknowledged writes of sloppy buckets, because a
/// backup reads only from owners. Returns a warning on timeout, and otherwise an empty string.
std::expected<std::string, int> wait_for_fallbacks(const Options& options,
                                                   const Json& description) {
  std::string sloppy;
  for (const Json& bucket : description.at("buckets")) {
    if (bucket.at("sloppy") == true) sloppy += " " + bucket.at("name").get<std::string>();
  }
  if (sloppy.empty()) return {};
  std::expected<std::string, int> reasons;
  const auto is_settled = [&] {
    const auto members = members_of(options);
    if (members) reasons = undelivered_writes(*members, description.at("began_ms"));
    if (!members) reasons = std::unexpected(members.error());
    return !reasons || reasons->empty();
  };
  if (tool::repeat_until({limits::backup_hint_patience, std::chrono::milliseconds(200)},
                         is_settled))
    return reasons;
  return "the backup may lack writes to sloppy buckets:" + sloppy + *reasons;
}

/// Returns a JSON array with one encoded string for each account. Returns JSON null if the user may
/// not read the accounts.
Result<Json> export_accounts(const Members& members) {
  const auto answer =
      post_patiently(members.access, members.doors.front(), "/v1/users", R"({"action":"export"})");
  if (!answer) return std::unexpected(answer.error());
  if (answer->status == 200) return Json::parse(answer->body).at("parts");
  if (answer->status == 401 || answer->status == 403) return Json();
  if (answer->status < 500) return Json::array();  // The cluster uses no accounts.
  return fail(ErrorCode::unavailable, "the accounts cannot be read: " + answer->body);
}

/// Returns everything that a backup stores besides the records, such as the start time, the bucket
/// settings and the accounts.
std::expected<Json, int> describe_cluster(const Options& options) {
  Json out = {{"began_ms", tool::wall_clock_ms()}, {"buckets", Json::array()}};
  const auto ring = ask_json(options, buckets_path);
  if (!ring) return std::unexpected(ring.error());
  out["cluster"] = ring->at("cluster");
  for (const auto& bucket : ring->at("buckets")) {
    if (!bucket.at("name").get<std::string>().starts_with(staging_prefix)) {
      out["buckets"].push_back(bucket);
    }
  }
  const auto members = members_of(options);
  if (!members) return std::unexpected(members.error());
  const auto accounts = backup::patiently([&] { return export_accounts(*members); });
  if (!accounts) return std::unexpected(backup_error(options, accounts.error()));
  out["accounts"] = accounts->is_null() ? Json::array() : *accounts;
  out["warnings"] = Json::array();
  if (accounts->is_null()) {
    out["warnings"].push_back(
        "the backup has no accounts, because only an administrator may read them");
  }
  const auto warning = wait_for_fallbacks(options, out);
  if (!warning) return std::unexpected(warning.error());
  if (!warning->empty()) out["warnings"].push_back(*warning);
  return out;
}

std::vector<Bucket> buckets_to_copy(const Json& description) {
  std::vector<Bucket> out;
  for (const auto& bucket : description.at("buckets")) {
    out.push_back({.id = BucketId{bucket.at("id").get<std::uint32_t>()},
                   .name = bucket.at("name").get<std::string>(),
                   .kind = bucket.value("kind", "") == "linearizable" ? BucketKind::linearizable
                                                                      : BucketKind::eventual,
                   .resolver = bucket.at("resolver") == "lww"     ? Resolver::lww
                               : bucket.at("resolver") == "merge" ? Resolver::merge
                                                                  : Resolver::siblings});
  }
  return out;
}

bool is_same_lineage(const Json& cluster, const Json& other) {
  return cluster.at("id") == other.at("id") &&
         cluster.at("epoch").at("lineage") == other.at("epoch").at("lineage");
}

std::unexpected<Error> new_lineage() {
  return fail(ErrorCode::refused, "the cluster began a new lineage during the backup");
}

/// Returns the cluster's identity and buckets. Waits for a node that is restarting.
Result<Json> fetch_ring(const Options& options) {
  return backup::patiently([&]() -> Result<Json> {
    const auto asked = ask_quietly(options, buckets_path);
    if (!asked) return std::unexpected(asked.error());
    if (asked->status == 200) return Json::parse(asked->body);
    return fail(asked->status < 500 ? ErrorCode::refused : ErrorCode::unavailable, asked->body);
  });
}

/// Checks that no bucket was deleted during the backup, and that the lineage is the same. Otherwise
/// some records could be missing.
Result<void> check_buckets_remain(const Options& options, const Json& description) {
  const auto ring = fetch_ring(options);
  if (!ring) return std::unexpected(ring.error());
  if (!is_same_lineage(ring->at("cluster"), description.at("cluster"))) return new_lineage();
  const auto left = buckets_to_copy(*ring);
  for (const Bucket& bucket : buckets_to_copy(description)) {
    if (std::ranges::count(left, bucket.id, &Bucket::id) != 0) continue;
    return fail(ErrorCode::unknown_bucket,
                "bucket " + bucket.name + " was deleted or emptied during the backup");
  }
  return {};
}

/// `directory` must have no keys.
bool is_newest_encrypted(const backup::Directory& directory) {
  const auto numbers = directory.numbers();
  if (!numbers || numbers->empty()) return false;
  const auto newest = directory.open(numbers->back());
  return !newest && newest.error().code == ErrorCode::refused;
}

/// Returns the backup to build on, or an empty chain if the next backup must be a full one.
Result<backup::Chain> base_for(const backup::Directory& directory, const Json& cluster) {
  const auto numbers = directory.numbers();
  if (!numbers) return std::unexpected(numbers.error());
  if (numbers->empty()) return {};
  auto newest = directory.open(numbers->back());
  if (!newest) return newest;
  const Json before = Json::parse(newest->summary.description).at("cluster");
  if (!is_same_lineage(before, cluster) || newest->patches.size() == limits::backup_chain ||
      !directory.encrypts_like(newest->summary)) {
    return {};
  }
  if (auto fine = verify_files(*newest); !fine) return std::unexpected(fine.error());
  return newest;
}

int show_backup(const Options& options, const backup::Summary& made, std::uint64_t moved_bytes) {
  const Json description = Json::parse(made.description);
  const Json document = {{"format", 1},
                         {"number", made.number},
                         {"full", made.builds_on == 0},
                         {"encrypted", made.key.has_value()},
                         {"snapshot", description.at("snapshot")},
                         {"pause_us", description.at("pause_us")},
                         {"buckets", description.at("buckets").size()},
                         {"accounts", description.at("accounts").size()},
                         {"records", made.tally.records},
                         {"moved_bytes", moved_bytes},
                         {"stored_bytes", made.file_bytes},
                         {"warnings", description.at("warnings")}};
  const std::string words = "backup " + std::to_string(made.number) +
                            (made.builds_on == 0 ? " (full)" : " (incremental)") + " has " +
                            with_commas(made.tally.records) + " records; " +
                            bytes_text(moved_bytes) + " moved, " + bytes_text(made.file_bytes) +
                            (made.key ? " encrypted and stored in " : " stored in ") +
                            backup::file_name(made.number);
  std::printf("%s\n", options.json ? document.dump().c_str() : words.c_str());
  for (const auto& text : document.at("warnings")) {
    complain(options, exit_well, text.get<std::string>());
  }
  return document.at("warnings").empty() ? exit_well : exit_degraded;
}

/// Writes one backup, from a snapshot if it can get one.
struct BackupWriter {
  const Options& options;
  const BackupOptions& own;
  client::Client& client;
  backup::Pace pace;
  const Json& cluster;  // the id and the lineage for which the base was chosen
  Json description = {};
  backup::ClientShards shards{client};
  std::unique_ptr<backup::Snapshot> snapshot = {};
  std::uint64_t moved_bytes = 0;

  /// A backup of several moments is better than none, so most failures end as a warning.
  Result<void> take_snapshot() {
    backup::Snapshot::Options wanted{.buckets = {}};
    for (const Bucket& bucket : buckets_to_copy(description)) wanted.buckets.push_back(bucket.id);
    if (own.skips_snapshot || wanted.buckets.empty()) return {};
    if (own.max_pause_ms != 0) wanted.pause = std::chrono::milliseconds(own.max_pause_ms);
    auto taken = backup::Snapshot::take(shards, wanted);
    if (!taken && taken.error().code == ErrorCode::forbidden) return std::unexpected(taken.error());
    if (taken) {
      snapshot = *std::move(taken);
    } else {
      do_without_snapshot(taken.error());
    }
    return check_buckets_remain(options, description);
  }

  void do_without_snapshot(const Error& why) {
    const std::string text =
        "the backup is not of one moment, and may have only a part of a transaction: " +
        why.message;
    // During an upgrade, a backup ends with the exit code that the older release gives it.
    if (why.code != ErrorCode::unsupported_version) return description["warnings"].push_back(text);
    complain(options, exit_well, text);
  }

  Result<backup::Summary> write(backup::Directory& directory, const backup::Chain& base) {
    const auto source = [&](backup::Items& known, const backup::Blocks& scratch,
                            const backup::ItemSink& sink) -> Result<std::string> {
      const backup::ClusterCopy copy{known, pace, progress_of("backing up")};
      const backup::LiveCluster live{client, buckets_to_copy(description), base.patches, scratch};
      const auto copied =
          snapshot ? copy_snapshot(*snapshot, copy, sink) : copy_live(live, copy, sink);
      if (!copied) return std::unexpected(copied.error());
      const auto fine = snapshot ? Result<void>() : check_buckets_remain(options, description);
      if (!fine) return std::unexpected(fine.error());
      moved_bytes = copied->moved_bytes;
      description["generation"] = copied->generation;
      description["snapshot"] = snapshot != nullptr;
      description["pause_us"] =
          snapshot ? snapshot->pause_time() / std::chrono::microseconds(1) : 0;
      return description.dump();
    };
    return directory.write(base, source);
  }

  /// Begins anew if a snapshot is lost. Returns the exit code.
  int run(backup::Directory& directory, const backup::Chain& base) {
    Result<backup::Summary> made;
    for (int lost = 0;; ++lost) {
      auto described = describe_cluster(options);
      if (!described) return described.error();
      description = *std::move(described);
      if (!is_same_lineage(cluster, description.at("cluster"))) {
        return backup_error(options, new_lineage().error(), no_backup);
      }
      if (lost == limits::snapshots_a_backup) {
        do_without_snapshot(made.error());
      } else if (auto taken = take_snapshot(); !taken) {
        return backup_error(options, taken.error(), no_backup);
      }
      made = write(directory, base);
      const bool had_snapshot = std::exchange(snapshot, nullptr) != nullptr;
      if (made) return show_backup(options, *made, moved_bytes);
      if (!had_snapshot || !backup::is_lost_snapshot(made.error()))
        return backup_error(options, made.error(), no_backup);
      complain(options, exit_well, made.error().message + ". The backup begins anew");
      if (auto ring = fetch_ring(options); !ring)
        return backup_error(options, ring.error(), no_backup);
    }
  }
};

int run_backup(const Options& options, const BackupOptions& own) {
  if (own.directory == "-") {
    return usage_error(options,
                       "a backup cannot go to standard output. Name a directory, and pack it "
                       "afterwards, for example with tar");
  }
  if (auto fit = check_directory_path(own.directory); !fit)
    return backup_error(options, fit.error());
  const auto pace = pace_of(options, own.rate);
  if (!pace) return pace.error();
  const auto keys = keys_of(options, own.key_file);
  if (!keys) return keys.error();
  const auto ring = ask(options, buckets_path);
  if (!ring) return ring.error();
  const Json identity = Json::parse(ring->body).at("cluster");
  auto cluster = connect_client(options);
  if (!cluster) return cluster.error();

  umask(S_IRWXG | S_IRWXO);
  // Ignore SIGXFSZ, so that a write beyond the file size limit fails and does not kill the process.
  (void)std::signal(SIGXFSZ, SIG_IGN);
  const auto files = PosixFileSystem::open(own.directory);
  if (!files) return backup_error(options, files.error());
  const auto lock = DirectoryLock::take(own.directory);
  if (!lock) return backup_error(options, lock.error());
  backup::Directory directory(**files, *keys);
  auto base = own.is_full ? backup::Chain{} : base_for(directory, identity);
  if (own.is_full && keys->empty() && is_newest_encrypted(directory)) {
    base = fail(ErrorCode::refused,
                "the last backup is encrypted; name a key with --key-file, or choose another "
                "directory for plain backups");
  }
  if (!base) {
    return backup_error(options, base.error(),
                        base.error().code == ErrorCode::refused
                            ? no_backup
                            : "To make a backup that needs no earlier one, add --full.");
  }

  return BackupWriter{options, own, *cluster, *pace, identity}.run(directory, *base);
}

}  // namespace

Command backup_command() {
  return command_with<BackupOptions>(
      {.name = "backup",
       .summary = "Copy all buckets and accounts into a directory, while writes go on",
       .details =
           "The backup shows the whole cluster at one moment, just after it began. Later backups "
           "into the same directory move and store only what has changed.",
       .examples = R"(
  cluster-admin backup /var/backups/coterie   incremental after the first time)"},
      [](OptionList& list, BackupOptions& own) {
        list.add("DIRECTORY", own.directory, "a directory on this machine; it is made if necessary",
                 {.is_required = true});
        list.add_flag("--full", own.is_full, "make a backup that needs no earlier one");
        add_key_option(list, own.key_file);
        add_rate_option(list, own.rate);
        list.add_flag("--no-snapshot", own.skips_snapshot,
                      "read the live data; the backup may then have only a part of a transaction");
        tool::take_time(
            list.add("--max-pause", own.max_pause_ms,
                     "how long clients may wait for the snapshot; the default is " +
                         tool::time_text(limits::snapshot_pause) + ", or " +
                         tool::time_text(limits::snapshot_pause_with_sites) +
                         " with several sites"),
            {.unit = std::chrono::milliseconds(1), .most = limits::snapshot_pause_most});
      },
      run_backup);
}

}  // namespace coterie::admin_tool
