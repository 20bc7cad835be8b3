#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/error.h"
#include "bench/verify/settings.h"

namespace coterie::bench::verify {

enum class BucketKind : std::uint8_t { siblings, indexed, lww, merge, linearizable, orders };
/// The buckets of the kinds `indexed`, `lww` and `orders` have this index, on the field of this
/// name. The last one is linearizable.
inline constexpr const char* tag_index = "tag";

/// A change of the members. A node is named by its gossip address.
struct MemberChange {
  std::string address;
  bool is_join = false;
};

/// Sends orders to the admin port of the first node that answers.
class Admin {
 public:
  explicit Admin(Ports ports) : ports_(std::move(ports)) {}

  /// Returns N, the number of copies of a record in all sites.
  [[nodiscard]] Result<std::uint32_t> copies() const;
  /// Creates a bucket, with its index. Does not wait for the other nodes.
  [[nodiscard]] Result<void> create_bucket(const std::string& name, BucketKind kind) const;
  /// Returns true if all indexes of the buckets whose names have this prefix answer queries.
  [[nodiscard]] bool are_indexes_ready(const std::string& prefix) const;
  /// Succeeds also if there is no such bucket.
  [[nodiscard]] Result<void> delete_bucket(const std::string& name) const;

  /// Pauses or resumes hints and comparisons of copies. This order goes to each node.
  [[nodiscard]] Result<void> set_repairs_paused(bool is_paused) const;

  /// Stages and commits a change, unless it has begun already. You may repeat the call after
  /// errors.
  [[nodiscard]] Result<void> begin(const MemberChange& change) const;
  [[nodiscard]] bool has_ended(const MemberChange& change) const;

 private:
  Ports ports_;
};

}  // namespace coterie::bench::verify
