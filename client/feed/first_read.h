#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "client/feed/coverage.h"
#include "client/feed/key_reads.h"

namespace coterie::client::feed {

/// Delivers all present records of the reader's partitions, and advances the cursor's
/// `next_partition` while it does.
class FirstRead {
 public:
  FirstRead(Work& work, KeyReads& reads, FeedCursor& cursor)
      : work_(work), reads_(reads), cursor_(cursor), next_(cursor.next_partition) {}

  void advance();
  [[nodiscard]] bool is_done() const { return cursor_.next_partition == cursor_.end_partition; }
  [[nodiscard]] std::optional<Error> trouble() const;

 private:
  struct Scan {
    Bytes from;
    Bytes next;
    bool is_asking = false;
    std::shared_ptr<Ticket> page;
    Tries tries;
  };

  /// Returns false once the partition is read.
  [[nodiscard]] bool advance(PartitionId partition, Scan& scan);
  void take(PartitionId partition, Scan& scan, const wire::ScanReply& reply);

  Work& work_;
  KeyReads& reads_;
  FeedCursor& cursor_;
  std::uint32_t next_;
  std::map<PartitionId, Scan> scans_;
};

}  // namespace coterie::client::feed
