#include <algorithm>
#include <ranges>
#include <utility>

#include "base/text/name_rules.h"
#include "ring/epoch_check.h"
#include "ring/file_store.h"
#include "tools/cluster_admin/backups/backup_parts.h"
#include "tools/cluster_admin/backups/restore_steps.h"
#include "tools/cluster_admin/commands.h"
#include "tools/cluster_admin/views/json.h"
#include "tools/cluster_admin/views/table.h"
#include "tools/wall_clock.h"

namespace coterie::admin_tool {
namespace {

/// Returns a revision higher than any that the backed-up cluster has given to clients. That cluster
/// may have kept running after the backup, and each purge there makes revisions jump. To be safe,
/// this assumes one purge per second, from the start of the backup until an hour from now.
std::uint64_t revisions_used(const Json& description) {
  const std::int64_t age_ms =
      tool::wall_clock_ms() - description.at("began_ms").get<std::int64_t>();
  const auto since = static_cast<std::uint64_t>(std::max<std::int64_t>(age_ms, 0) / 1000 + 3600);
  std::uint64_t base = 0;
  for (const auto& bucket : description.at("buckets")) {
    base = std::max(base, bucket.at("revision_base").get<std::uint64_t>());
  }
  return base + (description.at("generation").get<std::uint64_t>() + since) *
                    limits::revisions_a_generation;
}

/// Returns a revision higher than any that the backed-up cluster has given to clients, as estimated
/// from the newest readable backup. Returns 0 if no backup can be read.
std::uint64_t newest_revisions_used(const Options& options, const Backups& backups) {
  bool has_warned = false;
  for (const std::uint64_t number : std::views::reverse(backups.numbers)) {
    const auto chain = backups.open(number);
    if (!chain && chain.error().code == ErrorCode::refused && !std::exchange(has_warned, true)) {
      complain(options, exit_well,
               chain.error().message +
                   ". Without that key, revisions may be given a second time if "
                   "the cluster was restored before that backup.");
    }
    // With a key, ignore plain backups, because anyone could have written them.
    if (chain && (backups.keys.empty() || chain->summary.key))
      return revisions_used(Json::parse(chain->summary.description));
  }
  return 0;
}

/// Prints which backup is about to be restored, so that the user can cancel if it is the wrong one.
void announce_restore(const Options& options, const Backups& backups,
                      const backup::Summary& chosen) {
  const Json description = Json::parse(chosen.description);
  std::string words = "restoring backup " + std::to_string(chosen.number) + " of " +
                      utc_text(description.at("began_ms")) + ", which has " +
                      with_commas(chosen.tally.records) + " records";
  const auto before = backups.open(chosen.number - 1);
  if (before && Json::parse(before->summary.description).at("cluster").at("id") !=
                    description.at("cluster").at("id")) {
    words += "\nNote that backup " + std::to_string(before->summary.number) +
             " is of another cluster, and has " + with_commas(before->summary.tally.records) +
             " records. --number chooses a backup.";
  }
  complain(options, exit_well, words);
}

/// Checks the option --as.
Result<void> check_new_name(const RestoreOptions& own) {
  const auto wrong = [](const std::string& why) { return fail(ErrorCode::invalid_argument, why); };
  if (own.buckets.size() + (own.s3_bucket.empty() ? 0 : 1) != 1) {
    return wrong("name exactly one bucket, with --bucket or --s3-bucket");
  }
  const std::string& old_name = own.buckets.empty() ? own.s3_bucket : own.buckets.front();
  if (old_name == own.new_name) return wrong("the bucket has this name already; leave out --as");
  if (own.buckets.empty()) {
    if (is_s3_bucket_name(own.new_name)) return {};
    return wrong(
        "the name of an S3 bucket has 3 to 63 small letters and digits, with dots or hyphens "
        "between them; it must not look like an IP address");
  }
  for (const std::string& name : {old_name, own.new_name}) {
    if (name == file_index_name || name == file_blocks_name) {
      return wrong(name + " is a part of the file store. To copy an S3 bucket, use --s3-bucket");
    }
    if (name == cursor_bucket_name) return wrong("the cluster itself needs the bucket " + name);
  }
  // check_bucket() also accepts the names of internal buckets, which have a space.
  if (own.new_name.contains(' ')) return wrong("a bucket's name has no spaces");
  return check_bucket({.id = {}, .name = own.new_name, .r = 1, .w = 1}, 1);
}

int run_restore(const Options& options, const RestoreOptions& own) {
  if (!own.s3_bucket.empty() && !own.buckets.empty()) {
    return usage_error(options, "--s3-bucket and --bucket need separate commands");
  }
  const bool lacks_accounts = own.skips_accounts || !own.buckets.empty() || !own.s3_bucket.empty();
  if (lacks_accounts && (own.skips_buckets || own.adds_keys)) {
    return usage_error(options,
                       "--only-accounts and --add-keys do not go with --no-accounts, --bucket or "
                       "--s3-bucket, which restore no accounts");
  }
  if (const auto fine = own.new_name.empty() ? Result<void>() : check_new_name(own); !fine) {
    return usage_error(options, "--as: " + fine.error().message);
  }
  if (own.number < 0) return usage_error(options, "--number cannot be negative");
  const auto pace = pace_of(options, own.rate);
  if (!pace) return pace.error();
  const auto backups = find_backups(options, own.directory, own.key_file);
  if (!backups) return backups.error();
  const auto wanted =
      own.number == 0 ? backups->numbers.back() : static_cast<std::uint64_t>(own.number);
  auto chain = backups->open(wanted);
  if (chain && !own.key_file.empty() && !chain->summary.key) {
    // Anyone who can write to the directory could have made this file.
    chain = fail(ErrorCode::refused, backup::file_name(wanted) +
                                         " is not encrypted, so the key cannot show that it is "
                                         "yours; if you trust it, leave out --key-file");
  }
  if (!chain) {
    return backup_error(options, chain.error(),
                        "To see all backups: cluster-admin verify-backup " + own.directory);
  }
  announce_restore(options, *backups, chain->summary);
  const RestoreJob job{.options = options, .own = own, .chain = *chain, .pace = *pace};
  if (!own.s3_bucket.empty()) return restore_s3_bucket(job);
  const std::uint64_t newest = newest_revisions_used(options, *backups);
  return restore_buckets(job,
                         std::max(newest, revisions_used(Json::parse(chain->summary.description))));
}

}  // namespace

Command restore_command() {
  return command_with<RestoreOptions>(
      {.name = "restore",
       .summary = "Put the buckets and accounts of a backup into a cluster of any size",
       .details =
           "The backup is verified first. The command then says which protections and accounts it "
           "changes. Clients see the restored buckets only when all are "
           "complete, but the objects of --s3-bucket one by one. If the command is interrupted, "
           "run it again; on another machine, in a new container or after a reboot, add "
           "--take-over.",
       .examples = R"(
  cluster-admin restore /var/backups/coterie  the newest backup
  cluster-admin restore /var/backups/coterie --number 7 --bucket carts --replace
  cluster-admin restore /var/backups/coterie --bucket carts --as old-carts
  cluster-admin restore /var/backups/coterie --s3-bucket photos --replace)"},
      [](OptionList& list, RestoreOptions& own) {
        list.add("DIRECTORY", own.directory, "the directory of the backups", {.is_required = true});
        list.add("--number", own.number, "the backup to restore; the default is the newest");
        list.add("--bucket", own.buckets,
                 "restore only this bucket, and no accounts; may be repeated");
        list.add("--s3-bucket", own.s3_bucket,
                 "restore only this S3 bucket; the other S3 buckets stay as they are",
                 {.may_be_empty = false});
        list.add("--as", own.new_name,
                 "give the one restored bucket this name; the original stays as it is",
                 {.may_be_empty = false});
        list.add_flag("--replace", own.replaces,
                      "erase the data that the cluster has in buckets of the same names");
        list.add_flag("--no-accounts", own.skips_accounts,
                      "add no users; otherwise those deleted since the backup come back");
        list.add_flag("--only-accounts", own.skips_buckets, "restore the users, and no buckets");
        list.add_flag(
            "--add-keys", own.adds_keys,
            "give the users that exist their access keys of the backup, even deleted ones");
        list.add_flag(
            "--widen-access", own.consent.widens_access,
            "go on even if the backup's ACLs or policies open an S3 bucket to more people");
        list.add_flag("--erase-locked", own.consent.erases_locked,
                      "go on even if versions under an object lock are erased or lose their lock");
        list.add_flag("--take-over", own.consent.takes_over,
                      "give up an unfinished restore that began on another machine");
        list.add_flag("--dry-run", own.is_dry_run,
                      "only say which protections and accounts the restore would change");
        add_key_option(list, own.key_file);
        add_rate_option(list, own.rate);
      },
      run_restore);
}

}  // namespace coterie::admin_tool
