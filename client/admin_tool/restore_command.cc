#include <algorithm>
#include <cstdio>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/env/system.h"
#include "client/admin_tool/backup_parts.h"
#include "client/admin_tool/bucket_command.h"
#include "client/admin_tool/changes.h"
#include "client/admin_tool/commands.h"
#include "client/admin_tool/table.h"
#include "client/backup/restore.h"
#include "ring/transition/resize.h"

namespace coterie::admin_tool {
namespace {

using Json = nlohmann::ordered_json;

struct RestoreOptions {
  std::string directory;
  int number = 0;
  std::vector<std::string> buckets;
  bool replaces = false;
  int rate = 32;
};

constexpr const char* restore_again = "No bucket was replaced. You can run the command again.";

/// Returns how far the revisions of a restored bucket must lie above the base of the original one.
/// The cluster went on after the backup. So this allows for a further hour, and for one purge
/// generation in each second since the backup began.
std::uint64_t revisions_used(const Json& description) {
  const std::int64_t age_ms = wall_clock_ms() - description.at("began_ms").get<std::int64_t>();
  const auto since = static_cast<std::uint64_t>(std::max<std::int64_t>(age_ms, 0) / 1000 + 3600);
  return (description.at("generation").get<std::uint64_t>() + since) *
         limits::revisions_a_generation;
}

/// The steps of one restore. Each returns an exit code, and prints the reason if it fails.
class RestoreSteps {
 public:
  RestoreSteps(const Options& options, const RestoreOptions& own, backup::Chain chain,
               backup::Pace pace)
      : options_(options),
        own_(own),
        chain_(std::move(chain)),
        pace_(pace),
        description_(Json::parse(chain_.summary.description)) {}

  int run() {
    using Self = RestoreSteps;
    // The second check finds data that clients wrote while the staging buckets were filled.
    for (const auto step : {&Self::choose_buckets, &Self::verify, &Self::check_empty, &Self::stage,
                            &Self::fill, &Self::check_empty, &Self::add_accounts, &Self::finish}) {
      if (const int code = (this->*step)(); code != exit_well) return code;
    }
    return exit_well;
  }

 private:
  int give_order(const Json& order) {
    const auto answer = tell_changes(options_, order.dump());
    return answer ? exit_well : answer.error();
  }

  int choose_buckets() {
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
      return usage_error(options_, ("the backup has no bucket " + name).append("; it has:" + all));
    }
    return exit_well;
  }

  int verify() {
    for (const auto& warning : description_.at("warnings")) {
      complain(options_, exit_well, warning.get<std::string>());
    }
    auto fine = verify_files(chain_);
    if (fine) fine = backup::verify_items(chain_, progress_of("verifying"));
    return fine ? exit_well : backup_error(options_, fine.error(), "Nothing was changed.");
  }

  int check_empty() {
    if (own_.replaces) return exit_well;
    auto cluster = connect_client(options_);
    if (!cluster) return cluster.error();
    std::string used;
    for (const std::string& name : cluster->buckets()) {
      if (std::ranges::count(names_, name) == 0) continue;
      const auto has_data = backup::holds_data(*cluster, name);
      if (!has_data) return backup_error(options_, has_data.error(), restore_again);
      if (*has_data) used += " " + name;
    }
    if (used.empty()) return exit_well;
    return complain(options_, exit_degraded,
                    "these buckets of the cluster hold data:" + used +
                        "\nNo bucket was replaced. To erase this data, add --replace. To restore "
                        "only other buckets, name them with --bucket.");
  }

  /// Deletes the staging buckets of interrupted restores, and creates new ones.
  int stage() {
    const auto asked = ask(options_, buckets_path);
    if (!asked) return asked.error();
    const Json ring = Json::parse(asked->body);
    std::vector<Json> orders;
    for (const auto& bucket : ring.at("buckets")) {
      const auto name = bucket.at("name").get<std::string>();
      if (!name.starts_with(staging_prefix)) continue;
      orders.push_back({{"action", "delete_bucket"}, {"name", name}, {"confirmed", true}});
    }
    for (std::size_t i = 0; i < buckets_.size(); ++i) {
      orders.push_back(staging_order(i, ring.at("cluster").at("replicas")));
    }
    for (const Json& order : orders) {
      if (const int code = give_order(order); code != exit_well) return code;
    }
    wait_for_others(options_);
    return exit_well;
  }

  [[nodiscard]] Json staging_order(std::size_t index, std::uint32_t replicas) const {
    const Json& bucket = buckets_[index];
    const auto fitted =
        transition::resized(transition::Quorums{.r = bucket.at("r"), .w = bucket.at("w")},
                            {.from = description_.at("cluster").at("replicas"), .to = replicas});
    const auto base = bucket.at("revision_base").get<std::uint64_t>();
    Json order = {{"action", "stage_bucket"},
                  {"name", run_ + std::to_string(index)},
                  {"r", fitted.r},
                  {"w", fitted.w},
                  {"revision_base", base + revisions_used(description_)}};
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
      restore.staging[id] = std::string(staging_prefix) + run_ + std::to_string(i);
    }
    const auto records = backup::restore_items(chain_, std::move(restore));
    if (!records) return backup_error(options_, records.error(), restore_again);
    records_ = *records;
    return exit_well;
  }

  int add_accounts() {
    if (!own_.buckets.empty()) return exit_well;
    for (const auto& account : description_.at("accounts")) {
      const Json order = {{"action", "import"}, {"accounts", account}};
      const auto answer = post_patiently(options_.access, *Address::parse(options_.node),
                                         "/v1/users", order.dump());
      if (!answer) return backup_error(options_, answer.error(), restore_again);
      if (answer->status == 409) {
        return complain(options_, exit_well,
                        "the backup's accounts are left out, because accounts.mode is \"off\"");
      }
      if (answer->status != 200) {
        return complain(options_, exit_degraded,
                        "the accounts cannot be restored: " + answer->body + restore_again);
      }
      accounts_ += Json::parse(answer->body).at("added").get<std::uint64_t>();
    }
    return exit_well;
  }

  int finish() {
    std::string names;
    for (const std::string& name : names_) names += " " + name;
    const int code = give_order({{"action", "finish_restore"},
                                 {"prefix", std::string(staging_prefix) + run_},
                                 {"names", names}});
    if (code != exit_well) return code;
    wait_for_others(options_);
    const Json document = {{"format", 1},
                           {"number", chain_.summary.number},
                           {"buckets", names_},
                           {"records", records_},
                           {"accounts", accounts_}};
    std::string words = "backup " + std::to_string(chain_.summary.number) + " of " +
                        utc_text(description_.at("began_ms")) + " is restored, with " +
                        with_commas(records_) + " records in these buckets:" + names;
    if (accounts_ > 0) words += "\naccounts added: " + with_commas(accounts_);
    std::printf("%s\n", options_.json ? document.dump().c_str() : words.c_str());
    return exit_well;
  }

  const Options& options_;
  const RestoreOptions& own_;
  backup::Chain chain_;
  backup::Pace pace_;
  Json description_;
  // This part of the staging buckets' names keeps two restores from writing to the same bucket.
  std::string run_ = to_hex(random_bits()) + "-";
  std::vector<Json> buckets_;
  std::vector<std::string> names_;  // one for each of buckets_
  std::uint64_t records_ = 0;
  std::uint64_t accounts_ = 0;
};

int run_restore(const Options& options, const RestoreOptions& own) {
  if (own.number < 0) return usage_error(options, "--number cannot be negative");
  const auto pace = pace_of(options, own.rate);
  if (!pace) return pace.error();
  const auto backups = find_backups(options, own.directory);
  if (!backups) return backups.error();
  const auto wanted =
      own.number == 0 ? backups->numbers.back() : static_cast<std::uint64_t>(own.number);
  auto chain = backup::Directory(*backups->files).open(wanted);
  if (chain) return RestoreSteps(options, own, *std::move(chain), *pace).run();
  return backup_error(options, chain.error(),
                      "To see all backups: cluster-admin verify-backup " + own.directory);
}

}  // namespace

Command restore_command() {
  return command_with<RestoreOptions>(
      {.name = "restore",
       .summary = "Put the buckets and accounts of a backup into a cluster of any size",
       .details =
           "The backup is verified first. Clients see the restored buckets only when all are "
           "complete. If the command is interrupted, run it again.",
       .examples = R"(
  cluster-admin restore /var/backups/coterie  the newest backup
  cluster-admin restore /var/backups/coterie --number 7 --bucket carts --replace)"},
      [](OptionList& list, RestoreOptions& own) {
        list.add("DIRECTORY", own.directory, "the directory of the backups", {.is_required = true});
        list.add("--number", own.number, "the backup to restore; the default is the newest");
        list.add("--bucket", own.buckets,
                 "restore only this bucket, and no accounts; may be repeated");
        list.add_flag("--replace", own.replaces,
                      "erase the data that the cluster has in buckets of the same names");
        add_rate_option(list, own.rate);
      },
      run_restore);
}

}  // namespace coterie::admin_tool
