#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/client.h"
#include "ring/file_store.h"
#include "tools/backup/directory.h"
#include "tools/backup/run_id.h"
#include "tools/backup/s3_restore.h"
#include "tools/cluster_admin/session.h"

/// The checks that keep a restore from doing harm. A function that returns an exit code has printed
/// the reason of a failure.
namespace coterie::admin_tool {

/// What the operator has allowed with options.
struct RestoreConsent {
  bool widens_access = false;
  bool erases_locked = false;
  bool takes_over = false;
};

/// Refuses if a member lacks the feature that `need` requires. A member of unknown version passes.
int check_members_have(const Options& options, std::uint64_t feature, const std::string& need);

/// Guards one run of a restore against other runs, and guards the protections of the S3 buckets.
class RestoreChecks {
 public:
  RestoreChecks(const Options& options, RestoreConsent consent, const backup::Chain& chain)
      : options_(options), consent_(consent), chain_(chain) {}

  [[nodiscard]] std::uint64_t run() const { return run_; }
  /// Returns the text that follows staging_prefix in the name of each staging bucket of this run.
  [[nodiscard]] std::string staging_name() const { return to_hex(run_) + "-"; }

  /// Refuses if another restore has staging buckets, and may still run.
  [[nodiscard]] int check_alone() { return meet_others(false); }
  /// Like check_alone(), but also deletes the staging buckets of the restores that have ended. If
  /// two restores have begun at once, the one with the oldest staging bucket goes on.
  [[nodiscard]] int delete_leftovers() { return meet_others(true); }
  [[nodiscard]] int delete_own_staging(const Options& options) const;

  /// Notes what the restore would change in the S3 bucket `only`, or in all if that is empty. `ids`
  /// are those of the backup.
  [[nodiscard]] int compare_files(FileStore ids, const backup::S3Names& only);
  /// Refuses if the S3 buckets have got protections since compare_files() that the restore would
  /// take away, or if another restore of one has begun.
  [[nodiscard]] Result<void> compare_files_again(client::Client& cluster,
                                                 const backup::KeepAlive& keep_alive = {});

  void note(std::string change) { changes_.push_back({.text = std::move(change)}); }
  /// Prints the noted changes, and refuses if one of them needs an option that is missing.
  [[nodiscard]] int announce();
  [[nodiscard]] std::vector<std::string> changes() const;

 private:
  [[nodiscard]] int meet_others(bool deletes);
  [[nodiscard]] Result<void> check_has_ended(std::uint64_t run, const std::string& what);
  [[nodiscard]] Result<void> check_s3_restores(const backup::S3Comparison& comparison);
  [[nodiscard]] Result<void> check_consent(
      const std::vector<backup::ProtectionChange>& changes) const;
  [[nodiscard]] backup::S3Comparison empty_comparison() const;

  const Options& options_;
  RestoreConsent consent_;
  const backup::Chain& chain_;
  std::uint64_t run_ = backup::own_run();
  std::set<std::uint64_t> given_up_;  // the runs that --take-over applies to
  std::vector<backup::ProtectionChange> changes_;
  FileStore ids_{};
  backup::S3Names only_;
  std::uint64_t now_ms_ = 0;
  bool is_same_cluster_ = false;
  std::optional<std::uint64_t> present_hash_;  // nullopt if no files were compared
};

}  // namespace coterie::admin_tool
