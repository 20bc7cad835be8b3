#pragma once

#include <span>
#include <string>

#include "base/bytes.h"
#include "tools/backup/shards.h"

namespace coterie::backup {

/// A record of an eventual bucket on its way into a staging bucket.
struct StagedRecord {
  const std::string* bucket = nullptr;  ///< the name of the staging bucket
  Bytes partition_key;
  Bytes sort_key;
  Bytes siblings;  ///< the value of its item
};

/// Sends many records at once to each of their owners (wire::RestoreBatch). That costs far less
/// than a put for each value, but works only while all owners answer, in a ring that does not
/// change and has one site.
class RestoreBatches {
 public:
  explicit RestoreBatches(ClientShards& shards) : shards_(shards) {}

  /// Returns true if all owners have stored all records. Otherwise the caller must put them, which
  /// does no harm to those that are stored.
  [[nodiscard]] bool send(std::span<const StagedRecord> records);

 private:
  ClientShards& shards_;
  Instant next_try_ = Instant::min();
};

}  // namespace coterie::backup
