#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "node/transfer/hinted_handoff/hint_format.h"

namespace coterie::transfer {

/// Measures how many records, and how many bytes, were transferred in the last full second.
class RateMeter {
 public:
  void count(Instant now, std::uint64_t bytes);
  struct Rate {
    std::uint64_t count = 0;
    std::uint64_t bytes = 0;
  };
  [[nodiscard]] Rate last_second(Instant now) const;

 private:
  Instant begin_;
  Rate current_;
  Rate last_;
};

/// The estimated size of a frame without its key and record.
inline constexpr std::size_t frame_overhead_bytes = 128;
/// The maximum size of a frame, excluding its key and record.
inline constexpr std::size_t frame_overhead_most = 1024;

/// Returns true if the error affects only one record or partition. Any other error pauses all
/// handoff to the target node for a while.
[[nodiscard]] bool concerns_partition(ErrorCode code);

/// The state of handoff to one node, the target. Handoff goes through the target's hints in key
/// order, and starts another pass if any are left at the end.
struct HandoffStream {
  struct InFlight {
    std::size_t bytes = 0;
    /// True if the target node missed another write to this key after the record was sent. If so,
    /// the hint must be kept.
    bool is_needed_again = false;
    // The fields below are used only for hints that hold records.
    Bytes value;  // the content of the hint when its record was sent
    ConfigurationNumber configuration;
    std::vector<NodeId> asked;    // owners that the record was sent to, in the order of sending
    std::vector<NodeId> held_by;  // owners that hold the record durably
  };

  /// True while the target node is unreachable. During that time, only hints that hold records are
  /// replayed, and their records go to the other owners instead.
  bool is_detour = false;
  // The kind of hint currently being sent. Hints that hold records are sent first.
  HintKind kind = HintKind::record;
  std::deque<Bytes> queue;  // keys of the hints that are waiting to be sent
  Bytes cursor;             // the key at which reading of hints resumes; empty means from the start
  std::map<Bytes, InFlight> in_flight;
  std::size_t bytes_in_flight = 0;
  /// Partitions for which a record was refused. Their remaining hints are skipped until the next
  /// pass over the hints.
  std::set<PartitionId> refused;
  // Whether anything has failed during the current pass over the hints.
  bool has_failed = false;
  Instant retry_at;
  std::uint32_t failures = 0;  // number of failures since the last success
  [[nodiscard]] bool is_refused() const { return failures > 0 || !refused.empty(); }
  std::string why;        // the last error message; the problem may since have been resolved
  RateMeter rate;         // the send rate of hints that hold only a key
  RateMeter record_rate;  // the send rate of hints that hold records
  std::uint64_t replayed = 0;

  void refuse(PartitionId partition, std::string reason) {
    refused.insert(partition);
    has_failed = true;
    why = std::move(reason);
  }
};

}  // namespace coterie::transfer
