#include "tools/cluster_admin/backups/restore_checks.h"

#include <algorithm>
#include <utility>

#include "base/text/text.h"
#include "base/wire/feature_bits.h"
#include "base/wire/upgrade_hold.h"
#include "tools/cluster_admin/backups/backup_parts.h"
#include "tools/cluster_admin/commands/changes.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/wall_clock.h"

namespace coterie::admin_tool {
namespace {

/// Returns the names of the staging buckets, with the oldest first.
std::expected<std::vector<std::string>, int> staging_buckets(const Options& options) {
  const auto ring = ask_json(options, buckets_path);
  if (!ring) return std::unexpected(ring.error());
  std::vector<std::string> names;
  for (const auto& bucket : ring->at("buckets")) {
    auto name = bucket.at("name").get<std::string>();
    if (name.starts_with(staging_prefix)) names.push_back(std::move(name));
  }
  return names;
}

/// Returns nullopt if no run of cluster-admin has made the staging bucket.
std::optional<std::uint64_t> run_of_staging(std::string_view name) {
  const std::string_view digits = cut_at(name.substr(staging_prefix.size()), '-').first;
  return whole_number<std::uint64_t>(digits, 16);
}

int delete_staging(const Options& options, const std::string& name) {
  const Json order = {{"action", "delete_bucket"}, {"name", name}, {"confirmed", true}};
  const auto answer = tell_changes(options, order.dump());
  return answer ? exit_well : answer.error();
}

/// Returns the earlier of the times of this machine and the asked node. So one clock that is ahead
/// ends no retention.
std::uint64_t cautious_time_ms(const Json& status) {
  auto time_ms = static_cast<std::uint64_t>(tool::wall_clock_ms());
  for (const auto& node : status.at("nodes")) {
    if (node.at("self") != true) continue;
    time_ms = std::min(time_ms, node.at("report").at("wall_ms").get<std::uint64_t>());
  }
  return time_ms;
}

std::string lines_of(const std::vector<backup::ProtectionChange>& changes) {
  std::string out;
  for (const auto& change : changes) out += "\n- " + change.text;
  return out;
}

}  // namespace

int check_members_have(const Options& options, std::uint64_t feature, const std::string& need) {
  const auto members = ask_json(options, "/v1/members");
  if (!members) return members.error();
  std::string old;
  for (const auto& node : members->at("nodes")) {
    // An old node does not show the features of any member.
    const Json features = node.value("features", node.at("self") == true ? Json(0) : Json());
    if (features.is_null() || (node.at("member") != true && node.at("self") != true)) continue;
    if ((wire::usable_features(features.get<std::uint64_t>()) & feature) != 0) continue;
    old += " " + node.at("name").get<std::string>();
  }
  if (old.empty()) return exit_well;
  return complain(
      options, exit_degraded,
      "these nodes are too old for " + need + ":" + old +
          "\nNothing was changed. Upgrade all nodes first, and remove cluster.hold_upgrade.");
}

Result<void> RestoreChecks::check_has_ended(std::uint64_t run, const std::string& what) {
  const backup::RunState state = backup::state_of_run(run);
  if (state == backup::RunState::running) {
    return fail(ErrorCode::refused, "another restore" + what + " is running, as process " +
                                        std::to_string(backup::process_of_run(run)) +
                                        " of this machine. Wait for it, or end it");
  }
  if (consent_.takes_over) given_up_.insert(run);
  if (state == backup::RunState::ended || given_up_.contains(run)) return {};
  return fail(ErrorCode::refused,
              "another restore" + what +
                  " has not finished, and may be running on another machine. Wait for it. If it "
                  "no longer runs, add --take-over");
}

int RestoreChecks::meet_others(bool deletes) {
  const auto names = staging_buckets(options_);
  if (!names) return names.error();
  std::vector<std::string> leftovers;
  bool is_behind_own = false;
  for (const std::string& name : *names) {
    const auto run = run_of_staging(name);
    is_behind_own = is_behind_own || run == run_;
    if (run == run_) continue;
    const auto ended = run ? check_has_ended(*run, "") : Result<void>();
    if (ended) leftovers.push_back(name);
    if (!ended && !is_behind_own)
      return backup_error(options_, ended.error(), "No bucket was replaced.");
  }
  if (!deletes) return exit_well;
  for (const std::string& name : leftovers) {
    if (const int code = delete_staging(options_, name); code != exit_well) return code;
  }
  return exit_well;
}

Result<void> RestoreChecks::check_s3_restores(const backup::S3Comparison& comparison) {
  for (const auto& [bucket, run] : comparison.running_restores()) {
    if (run == run_) continue;
    if (auto ended = check_has_ended(run, " of the S3 bucket " + bucket); !ended) return ended;
  }
  return {};
}

int RestoreChecks::delete_own_staging(const Options& options) const {
  const auto names = staging_buckets(options);
  if (!names) return names.error();
  for (const std::string& name : *names) {
    if (run_of_staging(name) != run_) continue;
    if (const int code = delete_staging(options, name); code != exit_well) return code;
  }
  return exit_well;
}

int RestoreChecks::compare_files(FileStore ids, const backup::S3Names& only) {
  ids_ = ids;
  only_ = only;
  const auto status = ask_json(options_, "/v1/status");
  if (!status) return status.error();
  now_ms_ = cautious_time_ms(*status);
  is_same_cluster_ = status->at("cluster").at("id") ==
                     Json::parse(chain_.summary.description).at("cluster").at("id");
  auto cluster = connect_client(options_);
  if (!cluster) return cluster.error();
  backup::S3Comparison comparison = empty_comparison();
  if (const auto read = backup::read_present_files(*cluster, only_.target, comparison); read) {
    present_hash_ = comparison.present_hash();
  } else if (read.error().code == ErrorCode::forbidden) {
    return backup_error(options_, read.error(), "No object was changed.");
  } else if (!consent_.widens_access || (only_.target.empty() && !consent_.erases_locked)) {
    return backup_error(
        options_, read.error(),
        std::string("No object was changed. The protections of the present S3 buckets cannot be "
                    "read. To restore in spite of that, add --widen-access") +
            (only_.target.empty() ? " and --erase-locked." : "."));
  } else {
    note("the present S3 buckets may lose any protection: " + read.error().message);
  }
  if (const auto alone = check_s3_restores(comparison); !alone)
    return backup_error(options_, alone.error(), "Nothing was changed.");
  if (auto read = backup::read_backup_files(chain_, ids_, only_, comparison); !read)
    return backup_error(options_, read.error(), "Nothing was changed.");
  for (auto& change : comparison.changes(is_same_cluster_)) changes_.push_back(std::move(change));
  if (!comparison.needs_file_versions()) return exit_well;
  return check_members_have(options_, wire::file_versions_feature,
                            "the policies, versions or locks of the backup's S3 buckets");
}

backup::S3Comparison RestoreChecks::empty_comparison() const {
  using Scope = backup::S3Comparison::Scope;
  return {only_.target.empty() ? Scope::whole_store : Scope::one_bucket, now_ms_};
}

Result<void> RestoreChecks::compare_files_again(client::Client& cluster,
                                                const backup::KeepAlive& keep_alive) {
  if (!present_hash_) return {};
  backup::S3Comparison comparison = empty_comparison();
  if (auto read = backup::read_present_files(cluster, only_.target, comparison, keep_alive); !read)
    return read;
  if (auto alone = check_s3_restores(comparison); !alone) return alone;
  if (comparison.present_hash() == *present_hash_) return {};
  if (auto read = backup::read_backup_files(chain_, ids_, only_, comparison, keep_alive); !read)
    return read;
  const auto changes = comparison.changes(is_same_cluster_);
  const std::string text =
      "the protections of the S3 buckets have changed meanwhile. Now the restore changes this:" +
      lines_of(changes);
  auto allowed = check_consent(changes);
  if (!allowed) allowed.error().message.insert(0, text + "\n");
  if (allowed && !changes.empty()) complain(options_, exit_well, text);
  return allowed;
}

Result<void> RestoreChecks::check_consent(
    const std::vector<backup::ProtectionChange>& changes) const {
  using Risk = backup::ProtectionChange::Risk;
  const auto has = [&changes](Risk risk) {
    return std::ranges::count(changes, risk, &backup::ProtectionChange::risk) != 0;
  };
  std::string missing;
  if (has(Risk::widens_access) && !consent_.widens_access) {
    missing =
        "the restore would make files public, or open them to more users. To allow that, "
        "add --widen-access.";
  }
  if (has(Risk::erases_locked) && !consent_.erases_locked) {
    if (!missing.empty()) missing += '\n';
    missing += "the restore would break an object lock. To allow that, add --erase-locked.";
  }
  if (missing.empty()) return {};
  return fail(ErrorCode::refused, missing);
}

int RestoreChecks::announce() {
  // A restore that begins from now on is not the one that the operator has given up.
  consent_.takes_over = false;
  if (changes_.empty()) return exit_well;
  complain(options_, exit_well, "besides the data, the restore changes this:" + lines_of(changes_));
  const auto allowed = check_consent(changes_);
  return allowed ? exit_well : backup_error(options_, allowed.error(), "Nothing was changed.");
}

std::vector<std::string> RestoreChecks::changes() const {
  std::vector<std::string> out;
  for (const auto& change : changes_) out.push_back(change.text);
  return out;
}

}  // namespace coterie::admin_tool
