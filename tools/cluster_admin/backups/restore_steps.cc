#include "tools/cluster_admin/backups/restore_steps.h"

#include <algorithm>
#include <cstdio>
#include <initializer_list>
#include <map>
#include <utility>

#include "base/wire/feature_bits.h"
#include "ring/file_store.h"
#include "ring/transition/resize.h"
#include "tools/backup/restore.h"
#include "tools/backup/s3_restore.h"
#include "tools/cluster_admin/backups/backup_parts.h"
#include "tools/cluster_admin/backups/restore_accounts.h"
#include "tools/cluster_admin/backups/restore_indexes.h"
#include "tools/cluster_admin/commands/bucket_command.h"
#include "tools/cluster_admin/commands/changes.h"
#include "tools/cluster_admin/commands/index_command.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"

namespace coterie::admin_tool {
namespace {

/// Returns the ids of the file store's buckets. They are 0 if the document lacks the buckets.
FileStore store_in(const Json& document) {
  FileStore ids{};
  for (const auto& bucket : document.at("buckets")) {
    const auto name = bucket.at("name").get<std::string>();
    if (name == file_index_name) ids.index = BucketId{bucket.at("id").get<std::uint32_t>()};
    if (name == file_blocks_name) ids.blocks = BucketId{bucket.at("id").get<std::uint32_t>()};
  }
  return ids;
}

std::string rights_of_copy(const std::string& old_name, const std::string& new_name) {
  return "the roles for the bucket " + old_name + " do not apply to its copy. The roles for " +
         new_name + " and the roles for all buckets apply";
}

/// Returns true if the node supports this bucket setting. `ring` is its answer to /v1/ring.
bool knows_setting(const Json& ring, const char* setting) {
  return ring.at("buckets").empty() || ring.at("buckets")[0].contains(setting);
}

/// What the two kinds of restore share. Each step returns an exit code, and prints the reason if it
/// fails.
class RestoreSteps {
 public:
  explicit RestoreSteps(const RestoreJob& job)
      : options_(job.options), own_(job.own), chain_(job.chain), pace_(job.pace) {}

 protected:
  /// Runs the steps until one fails.
  template <class Self>
  static int run_steps(Self& self, std::initializer_list<int (Self::*)()> steps) {
    for (const auto step : steps) {
      if (const int code = (self.*step)(); code != exit_well) return code;
    }
    return exit_well;
  }

  /// This guards the restore of one S3 bucket, too: another restore may be about to replace them
  /// all.
  int check_alone() { return checks_.check_alone(); }
  /// Deletes the staging buckets of interrupted restores.
  int delete_leftovers() { return checks_.delete_leftovers(); }

  int verify() {
    for (const auto& warning : description_.at("warnings")) {
      complain(options_, exit_well, warning.get<std::string>());
    }
    auto fine = verify_files(chain_);
    if (fine) fine = backup::verify_items(chain_, progress_of("verifying"));
    return fine ? exit_well : backup_error(options_, fine.error(), "Nothing was changed.");
  }

  /// Adds the field `changes` to the result, and prints it.
  int show_result(Json document, const std::string& words) {
    document["changes"] = checks_.changes();
    // The names of objects may be invalid UTF-8.
    const std::string text = document.dump(-1, ' ', false, Json::error_handler_t::replace);
    std::printf("%s\n", options_.json ? text.c_str() : words.c_str());
    return exit_well;
  }

  int show_dry_run() {
    return show_result({{"format", 1}, {"number", chain_.summary.number}, {"dry_run", true}},
                       "this was a dry run, so nothing was changed");
  }

  const Options& options_;
  const RestoreOptions& own_;
  const backup::Chain& chain_;
  backup::Pace pace_;
  const Json description_ = Json::parse(chain_.summary.description);
  RestoreChecks checks_{options_, own_.consent, chain_};
};

/// Fills staging buckets, and then puts them in the place of the present buckets.
class BucketRestore : public RestoreSteps {
 public:
  BucketRestore(const RestoreJob& job, std::uint64_t revision_base)
      : RestoreSteps(job),
        revision_base_(revision_base),
        accounts_(options_,
                  own_.skips_accounts || !own_.buckets.empty()
                      ? std::vector<std::string>()
                      : description_.at("accounts").get<std::vector<std::string>>(),
                  own_.adds_keys) {}

  int run() {
    using Self = BucketRestore;
    int code =
        run_steps<Self>(*this, {&Self::choose_buckets, &Self::check_alone, &Self::check_accounts,
                                &Self::warn_of_locks, &Self::verify, &Self::check_empty,
                                &Self::compare_settings, &Self::compare_files, &Self::announce});
    if (code != exit_well) return code;
    if (own_.is_dry_run) return show_dry_run();
    // Some checks run again. Clients may have written to the buckets, or protected their files,
    // while the staging buckets were being filled. Leftovers are deleted twice, because the last
    // order of a killed restore may still take effect after the first time.
    code = run_steps<Self>(
        *this, {&Self::delete_leftovers, &Self::stage, &Self::check_alone,
                &Self::warn_of_high_revisions, &Self::warn_of_lost_settings, &Self::fill,
                &Self::delete_leftovers, &Self::check_empty, &Self::compare_files_again,
                &Self::follow_dropped_indexes, &Self::add_accounts, &Self::finish});
    if (code != exit_well) clean_up();
    return code;
  }

 private:
  void clean_up() const {
    Options plain = options_;
    // The failed step has already printed a JSON document, so do not print a second one.
    plain.json = false;
    if (checks_.delete_own_staging(plain) == exit_well) return;
    complain(plain, exit_well,
             "staging buckets may be left. The next restore deletes them, on another machine with "
             "--take-over. So does "
             "`cluster-admin bucket delete`");
  }

  int give_order(const Json& order) {
    const auto answer = tell_changes(options_, order.dump());
    return answer ? exit_well : answer.error();
  }

  int choose_buckets() {
    if (own_.skips_buckets) return exit_well;
    std::string all;
    for (const auto& bucket : description_.at("buckets")) {
      const auto name = bucket.at("name").get<std::string>();
      all += " " + name;
      if (!own_.buckets.empty() && std::ranges::count(own_.buckets, name) == 0) continue;
      buckets_.push_back(bucket);
      names_.push_back(name);
    }
    for (const std::string& name : own_.buckets) {
      if (std::ranges::count(names_, name) != 0) continue;
      if (all.contains(file_index_name)) all += ". For an S3 bucket, use --s3-bucket " + name;
      return usage_error(options_, ("the backup has no bucket " + name).append("; it has:" + all));
    }
    if (!own_.new_name.empty()) rename_bucket();
    for (std::size_t i = 0; i < names_.size(); ++i) places_[names_[i]] = i;
    const auto whole = check_files_stay_together(names_);
    if (!whole) return usage_error(options_, whole.error().message);
    return has_files() ? check_node_knows_files() : exit_well;
  }

  /// Gives the restored bucket its new name. This copy gets no Redis database number, even if the
  /// old number is free. Otherwise the clients of the original bucket would use the copy.
  void rename_bucket() {
    const std::string old_name = std::exchange(names_.front(), own_.new_name);
    checks_.note(rights_of_copy(old_name, own_.new_name));
    copies_database_ = !std::exchange(buckets_.front()["redis_database"], Json()).is_null();
  }

  [[nodiscard]] bool has_files() const { return places_.contains(std::string(file_index_name)); }

  /// The asked node checks the other members when it finishes the restore. An older one would not.
  int check_node_knows_files() {
    const auto asked = ask(options_, "/v1/status");
    if (!asked) return asked.error();
    if (Json::parse(asked->body).contains("files")) return exit_well;
    return complain(options_, exit_degraded,
                    "the backup has files, which this node does not know; upgrade all nodes first\n"
                    "Nothing was changed.");
  }

  /// Checks whether the backup's user accounts can be restored to this cluster, before the slow
  /// steps begin.
  int check_accounts() {
    const auto changes = accounts_.preview();
    if (!changes) return changes.error();
    for (const std::string& change : *changes) checks_.note(change);
    return exit_well;
  }

  /// Notes the settings of the present buckets that decide how safe their data is, and that differ
  /// in the backup.
  int compare_settings() {
    const auto ring = ask_json(options_, buckets_path);
    if (!ring) return ring.error();
    bool has_number = false;
    for (const auto& present : ring->at("buckets")) {
      const auto place = places_.find(present.at("name").get<std::string>());
      if (place == places_.end()) continue;
      const auto& [name, index] = *place;
      Json restored = buckets_[index];
      restored.update(staging_order(index, ring->at("cluster").at("replicas")));
      for (const char* setting : {"kind", "r", "w", "sloppy", "durability", "resolver",
                                  "time_to_live_s", "max_bytes", "evict", "redis_layout"}) {
        if (!present.contains(setting) || !restored.contains(setting)) continue;
        if (present[setting] == restored[setting]) continue;
        checks_.note("the bucket " + name + " gets " + setting + " = " + restored[setting].dump() +
                     " in place of " + present[setting].dump());
      }
      // A restore keeps an existing rate limit, so report only a limit that the restore adds.
      for (const char* rate : {"max_requests_per_second", "max_bytes_per_second"}) {
        if (present.value(rate, Json()) != 0 || restored.value(rate, Json(0)) == 0) continue;
        checks_.note("the bucket " + name + " gets " + rate + " = " + restored[rate].dump());
      }
      has_number |= note_database(name, present, restored);
    }
    const BucketsByName cluster(*ring);
    for (std::size_t i = 0; i < names_.size() && knows_setting(*ring, "indexes"); ++i) {
      for (const std::string& change : index_changes(restored_bucket(i, *ring), cluster))
        checks_.note(change);
    }
    if (copies_database_ && !has_number) {
      checks_.note("the bucket " + own_.new_name +
                   " gets no Redis database number. To give it one: cluster-admin bucket set " +
                   own_.new_name + " --redis-database NUMBER");
    }
    return exit_well;
  }

  /// Adds a note if the restore affects the bucket's Redis database. Returns false if the bucket
  /// has no database number.
  bool note_database(const std::string& name, const Json& present, const Json& restored) {
    const Json number = present.value("redis_database", Json());
    if (number.is_null()) return false;
    if (restored.value("kind", Json()) != "linearizable" &&
        restored.value("resolver", Json()) == "siblings") {
      checks_.note("the bucket " + name + " will no longer be the Redis database " + number.dump() +
                   ", because the restored bucket keeps siblings");
    } else if (!own_.new_name.empty()) {
      checks_.note("the bucket " + name + " stays the Redis database " + number.dump() +
                   ", so Redis clients will see the restored data");
    }
    return true;
  }

  int compare_files() {
    return has_files() ? checks_.compare_files(store_in(description_), {}) : exit_well;
  }

  int compare_files_again() {
    if (!has_files()) return exit_well;
    auto cluster = connect_client(options_);
    if (!cluster) return cluster.error();
    const auto fine = checks_.compare_files_again(*cluster);
    return fine ? exit_well : backup_error(options_, fine.error(), restore_again);
  }

  int announce() { return checks_.announce(); }

  /// A lock is an ordinary record, so this command cannot tell whether somebody holds one. The
  /// warning comes before the slow steps, so that the user can still cancel.
  int warn_of_locks() {
    if (!own_.replaces) return exit_well;
    const auto ring = ask_json(options_, buckets_path);
    if (!ring) return ring.error();
    std::string names;
    for (const auto& bucket : ring->at("buckets")) {
      const auto name = bucket.at("name").get<std::string>();
      const bool is_replaced = places_.contains(name);
      const bool may_have_locks =
          bucket.value("kind", "") == "linearizable" && name != file_index_name;
      if (is_replaced && may_have_locks) names += " " + name;
    }
    if (names.empty()) return exit_well;
    return complain(
        options_, exit_well,
        "warning: locks go back to their state in the backup, in these buckets:" + names +
            "\nA second program can then take a lock while its holder still runs. If "
            "programs hold locks there, press Ctrl-C and stop them first.");
  }

  int check_empty() {
    if (own_.replaces) return exit_well;
    auto cluster = connect_client(options_);
    if (!cluster) return cluster.error();
    std::string used;
    for (const std::string& name : cluster->buckets()) {
      if (!places_.contains(name)) continue;
      const auto has_data = backup::holds_data(*cluster, name);
      if (!has_data) return backup_error(options_, has_data.error(), restore_again);
      if (*has_data) used += " " + name;
    }
    if (used.empty()) return exit_well;
    return complain(options_, exit_degraded,
                    "these buckets of the cluster hold data:" + used +
                        "\nNo bucket was replaced. To erase this data, add --replace. To restore "
                        "only other buckets, name them with --bucket. To restore one under an "
                        "unused name, also give --as NAME.");
  }

  int stage() {
    const auto ring = ask_json(options_, buckets_path);
    if (!ring) return ring.error();
    const BucketsByName cluster(*ring);
    for (std::size_t i = 0; i < buckets_.size(); ++i) {
      Json order = staging_order(i, ring->at("cluster").at("replicas"));
      // Older nodes refuse these settings, and older backups lack them. Nodes then find the layout
      // from the restored keys.
      for (const char* setting :
           {"redis_database", "redis_layout", "compression", "feed_s", "max_bytes", "evict",
            "max_requests_per_second", "max_bytes_per_second"}) {
        if (knows_setting(*ring, setting)) order[setting] = buckets_[i].value(setting, Json());
      }
      Json indexes = indexes_after_restore(restored_bucket(i, *ring), cluster);
      if (!indexes.empty() && knows_setting(*ring, "indexes")) {
        order["indexes"] = indexes.dump();
        staged_indexes_[i] = std::move(indexes);
      }
      if (const int code = give_order(order); code != exit_well) return code;
    }
    wait_for_others(options_);
    return exit_well;
  }

  /// If the operator has dropped an index during the restore, drops it from the staging bucket too.
  /// If that index had --plain-terms, stops the restore instead.
  int follow_dropped_indexes() {
    if (staged_indexes_.empty()) return exit_well;
    const auto ring = ask_json(options_, buckets_path);
    if (!ring) return ring.error();
    const BucketsByName cluster(*ring);
    for (const auto& [at, indexes] : staged_indexes_) {
      const Json wanted = indexes_after_restore(restored_bucket(at, *ring), cluster);
      for (const Json& staged : indexes) {
        const std::string name = staged.at("name");
        const Json* now = entry_named(wanted, name);
        const bool is_wanted = now != nullptr && has_same_entries(*now, staged);
        if (staged.at("terms") == "shown" && !(is_wanted && now->at("terms") == "shown")) {
          return complain(options_, exit_degraded,
                          "the index " + index_words(staged) +
                              " was dropped during the restore of " + names_[at] +
                              ", which would bring it back.\n" + restore_again);
        }
        // The staging bucket has no indexes if a member is too old to support them.
        if (is_wanted || entry_named(cluster.indexes_of(staging_name(at)), name) == nullptr)
          continue;
        const auto dropped = send_index_drop(options_, staging_name(at), name);
        if (!dropped) return dropped.error();
      }
    }
    return exit_well;
  }

  int warn_of_high_revisions() {
    const auto ring = ask_json(options_, buckets_path);
    if (!ring) return ring.error();
    for (const auto& bucket : ring->at("buckets")) {
      if (!bucket.at("name").get<std::string>().starts_with(staging_prefix)) continue;
      if (bucket.at("revision_base").get<std::uint64_t>() < (1ULL << 53)) continue;
      return complain(
          options_, exit_well,
          "revisions and fencing tokens will be above 2^53. JavaScript and jq 1.6 round "
          "such numbers, so clients must read them as 64-bit integers");
    }
    return exit_well;
  }

  int warn_of_lost_settings() {
    const auto ring = ask_json(options_, buckets_path);
    if (!ring) return ring.error();
    const BucketsByName cluster(*ring);
    for (std::size_t i = 0; i < buckets_.size(); ++i) {
      const Json* staged = cluster.find(staging_name(i));
      if (staged == nullptr) continue;
      const std::string compression = buckets_[i].value("compression", "none");
      const int feed = buckets_[i].value("feed_s", 0);
      const auto max_bytes = buckets_[i].value("max_bytes", std::uint64_t{0});
      const auto warn = [&](const std::string& what, const std::string& option) {
        std::string text = "not all members know " + what;
        text.append(". After their upgrade, run: cluster-admin bucket set ").append(names_[i]);
        complain(options_, exit_well, text + option);
      };
      if (staged->value("compression", "none") != compression) {
        warn("compression", " --compression " + compression);
      }
      if (staged->value("feed_s", 0) != feed) warn("feeds", " --feed " + std::to_string(feed));
      if (staged->value("max_bytes", std::uint64_t{0}) != max_bytes) {
        warn("size limits", " --max-size " + std::to_string(max_bytes) + " --evict " +
                                buckets_[i].value("evict", "none"));
      }
      if (const StatedRate rate = max_rate_of(buckets_[i]); max_rate_of(*staged) != rate) {
        warn("rate limits", " --max-rate " + rate_text(rate));
      }
      const Json indexes = buckets_[i].value("indexes", Json::array());
      if (staged->value("indexes", Json::array()).size() < indexes.size()) {
        complain(options_, exit_well,
                 "not all members know such indexes. After their upgrade, run `cluster-admin index "
                 "create` for these indexes of the bucket " +
                     names_[i] + ": " + indexes.dump());
      }
    }
    return exit_well;
  }

  [[nodiscard]] std::string staging_name(std::size_t index) const {
    return std::string(staging_prefix) + run_ + std::to_string(index);
  }

  [[nodiscard]] RestoredBucket restored_bucket(std::size_t index, const Json& ring) const {
    return {
        .saved = buckets_[index],
        .name = names_[index],
        .is_of_this_cluster = ring.at("cluster").at("id") == description_.at("cluster").at("id")};
  }

  [[nodiscard]] Json staging_order(std::size_t index, std::uint32_t replicas) const {
    const Json& bucket = buckets_[index];
    Json order = {{"action", "stage_bucket"},
                  {"name", run_ + std::to_string(index)},
                  {"r", bucket.at("r")},
                  {"w", bucket.at("w")},
                  {"revision_base", revision_base_}};
    if (bucket.at("r").is_number()) {
      const auto fitted =
          transition::resized(transition::Quorums{.r = bucket.at("r"), .w = bucket.at("w")},
                              {.from = description_.at("cluster").at("replicas"), .to = replicas});
      order["r"] = fitted.r;
      order["w"] = fitted.w;
    }
    for (const char* setting : {"kind", "sloppy", "durability", "resolver", "time_to_live_s"}) {
      order[setting] = bucket.at(setting);
    }
    return order;
  }

  int fill() {
    auto cluster = connect_client(options_);
    if (!cluster) return cluster.error();
    backup::Restore restore{
        .client = *cluster, .pace = pace_, .progress = progress_of("restoring")};
    for (std::size_t i = 0; i < buckets_.size(); ++i) {
      const BucketId id{buckets_[i].at("id").get<std::uint32_t>()};
      restore.staging[id] = staging_name(i);
    }
    const auto records = backup::restore_items(chain_, std::move(restore));
    if (!records) return backup_error(options_, records.error(), restore_again);
    records_ = *records;
    return exit_well;
  }

  int add_accounts() { return accounts_.run(); }

  int finish() {
    std::string names;
    for (const std::string& name : names_) names += " " + name;
    if (!own_.skips_buckets) {
      const auto before = ask_quietly(options_, buckets_path);
      const int code = give_order({{"action", "finish_restore"},
                                   {"prefix", std::string(staging_prefix) + run_},
                                   {"names", names}});
      if (code != exit_well) return code;
      wait_for_others(options_);
      if (before) warn_of_lost_indexes(options_, before->body, names_);
      warn_of_blocked_indexes(options_, names_);
    }
    const std::vector<std::string>& users = accounts_.added_users();
    const Json document = {{"format", 1},
                           {"number", chain_.summary.number},
                           {"buckets", names_},
                           {"records", records_},
                           {"accounts", users.size()},
                           {"users", users},
                           {"keys_left_out", accounts_.keys_left_out()}};
    std::string words = "backup " + std::to_string(chain_.summary.number) + " of " +
                        utc_text(description_.at("began_ms")) + " is restored, ";
    words += own_.skips_buckets
                 ? "without its buckets"
                 : "with " + with_commas(records_) + " records in these buckets:" + names;
    if (!users.empty()) words += "\naccounts added: " + with_commas(users.size());
    return show_result(document, words);
  }

  std::uint64_t revision_base_;
  AccountRestore accounts_;
  // The names of the staging buckets have this text, so that two restores never write to the same
  // bucket.
  std::string run_ = checks_.staging_name();
  std::vector<Json> buckets_;
  bool copies_database_ = false;               // true if --as gives a Redis database a new name
  std::vector<std::string> names_;             // the final name of each bucket in buckets_
  std::map<std::string, std::size_t> places_;  // from such a name to its place in buckets_
  /// The indexes of each staging bucket that has some, by the bucket's place in buckets_.
  std::map<std::size_t, Json> staged_indexes_;
  std::uint64_t records_ = 0;
};

/// Restores one S3 bucket into the live file store.
class S3BucketRestore : public RestoreSteps {
 public:
  using RestoreSteps::RestoreSteps;

  int run() {
    using Self = S3BucketRestore;
    const int code =
        run_steps<Self>(*this, {&Self::check_versions, &Self::find_bucket, &Self::check_alone,
                                &Self::verify, &Self::compare_files, &Self::announce});
    if (code != exit_well) return code;
    if (own_.is_dry_run) return show_dry_run();
    return run_steps<Self>(*this, {&Self::delete_leftovers, &Self::create_store, &Self::restore});
  }

 private:
  /// A silent member of unknown version passes. If it is old and returns, the restore fails safely.
  int check_versions() {
    return check_members_have(options_, wire::snapshots_feature, "--s3-bucket");
  }

  int compare_files() { return checks_.compare_files(store_in(description_), names_); }

  int announce() {
    if (!own_.new_name.empty()) {
      checks_.note(rights_of_copy(names_.source, names_.target));
      checks_.note("if " + names_.source + " had a policy, it applies to the copy, although its " +
                   "text keeps the old name");
    }
    return checks_.announce();
  }

  int find_bucket() {
    const auto names = backup::find_s3_buckets(chain_, store_in(description_), own_.s3_bucket);
    if (!names) return backup_error(options_, names.error(), "Nothing was changed.");
    if (names->contains(own_.s3_bucket)) return exit_well;
    std::string words = "the backup has no S3 bucket " + own_.s3_bucket;
    words += names->empty() ? "; it has no S3 buckets at all" : "; it has:";
    for (const std::string& name : *names) words += " " + name;
    return usage_error(options_, words);
  }

  int create_store() {
    const auto asked = ask(options_, buckets_path);
    if (!asked) return asked.error();
    if (store_in(Json::parse(asked->body)).index != BucketId{}) return exit_well;
    const auto answer = tell_changes(options_, R"({"action":"create_file_store"})");
    if (!answer) return answer.error();
    wait_for_others(options_);
    return exit_well;
  }

  int restore() {
    auto cluster = connect_client(options_);
    if (!cluster) return cluster.error();
    const auto restored = backup::restore_s3_bucket(
        chain_, {.client = *cluster,
                 .ids = store_in(description_),
                 .bucket = names_,
                 .replaces = own_.replaces,
                 .run = checks_.run(),
                 .pace = pace_,
                 .progress = progress_of("restoring"),
                 .check = [&](const backup::KeepAlive& keep_alive) {
                   return checks_.compare_files_again(*cluster, keep_alive);
                 }});
    if (!restored) return backup_error(options_, restored.error());
    const Json document = {{"format", 1},
                           {"number", chain_.summary.number},
                           {"buckets", Json::array()},
                           {"records", restored->records},
                           {"accounts", 0},
                           {"users", Json::array()},
                           {"s3_bucket", names_.target},
                           {"objects", restored->objects}};
    const std::string words = "the S3 bucket " + names_.target + " is restored from backup " +
                              std::to_string(chain_.summary.number) + " of " +
                              utc_text(description_.at("began_ms")) + ", with " +
                              with_commas(restored->objects) +
                              (restored->objects == 1 ? " object" : " objects");
    return show_result(document, words);
  }

  backup::S3Names names_{own_.s3_bucket, own_.new_name.empty() ? own_.s3_bucket : own_.new_name};
};

}  // namespace

int restore_buckets(const RestoreJob& job, std::uint64_t revision_base) {
  return BucketRestore(job, revision_base).run();
}

int restore_s3_bucket(const RestoreJob& job) {
  return S3BucketRestore(job).run();
}

}  // namespace coterie::admin_tool
