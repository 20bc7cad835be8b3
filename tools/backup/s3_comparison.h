#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"

namespace coterie::backup {

/// One thing that a restore would change, besides the data.
struct ProtectionChange {
  enum class Risk : std::uint8_t { none, widens_access, erases_locked };
  Risk risk = Risk::none;
  std::string text;
};

/// Compares the protections of the cluster's S3 buckets with those in a backup. It takes the
/// records of their indexes: first all present ones, then those of the backup. The records of one
/// index come in the order of their sort keys.
///
/// It keeps in memory the names of the present versions that have a lock or an ACL of their own.
class S3Comparison {
 public:
  enum class Scope : std::uint8_t {
    whole_store,  ///< the backup replaces all S3 buckets
    one_bucket,   ///< the bucket keeps its lock, its versioning and its block on public access
  };
  /// A retention counts if it ends after `now_ms`.
  S3Comparison(Scope scope, std::uint64_t now_ms);
  S3Comparison(S3Comparison&& other) noexcept;
  ~S3Comparison();

  /// Errors: corrupt.
  [[nodiscard]] Result<void> add_present(const std::string& bucket, BytesView key, BytesView value);
  /// Returns true if the comparison needs the present objects of a bucket whose head it has got.
  [[nodiscard]] bool needs_objects(const std::string& bucket) const;
  /// Returns a hash of the present protections. A new private bucket does not change it.
  [[nodiscard]] std::uint64_t present_hash() const;
  /// Returns the run of each present bucket that is being restored.
  [[nodiscard]] const std::map<std::string, std::uint64_t>& running_restores() const {
    return running_restores_;
  }

  /// Errors: corrupt.
  [[nodiscard]] Result<void> add_backup(const std::string& bucket, BytesView key, BytesView value);
  /// If the backup is of this cluster, somebody has deleted the buckets that the cluster lacks,
  /// perhaps after a leak. A public one then counts as wider access.
  [[nodiscard]] std::vector<ProtectionChange> changes(bool is_same_cluster) const;
  /// Returns true if the backup has an index that only nodes with file_versions_feature can read.
  [[nodiscard]] bool needs_file_versions() const;

 private:
  struct Compared;
  Compared& compared(const std::string& bucket);

  Scope scope_;
  std::uint64_t now_ms_;
  std::map<std::string, std::unique_ptr<Compared>> buckets_;
  std::map<std::string, std::uint64_t> running_restores_;
};

}  // namespace coterie::backup
