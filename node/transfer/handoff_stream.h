#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/instant.h"
#include "node/transfer/hint_format.h"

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
/// The most bytes that a frame can take besides its key and record.
inline constexpr std::size_t frame_overhead_most = 1024;

/// Returns true for errors that concern only one record or partition. After other errors, nothing
/// more is sent to the node concerned for a while.
[[nodiscard]] bool concerns_partition(ErrorCode code);

/// The state of sending one node (the target) the records that it has missed. Handoff tries the
/// target's hints in key order. If some remain after the last one, it begins again with the first.
struct HandoffStream {
  struct InFlight {
    std::size_t bytes = 0;
    /// True if the target has missed another write of the key since the record was sent. The hint
    /// is then still needed.
    bool is_needed_again = false;
    // The members from here on are used only for hints that hold records.
    Bytes value;  // the content of the hint when its record was sent
    ConfigurationNumber configuration;
    std::vector<NodeId> asked;    // owners to which the record was sent, in this order
    std::vector<NodeId> held_by;  // owners that hold the record durably
  };

  /// True while the target cannot be reached. Then only hints that hold records are used, and their
  /// records go to other owners.
  bool is_detour = false;
  // The kind of hints that is being sent now. Hints that hold records are sent first.
  HintKind kind = HintKind::record;
  std::deque<Bytes> queue;  // keys of the hints that are sent next
  Bytes cursor;  // the key from which the next hints are read; empty means the first hint
  std::map<Bytes, InFlight> in_flight;
  std::size_t bytes_in_flight = 0;
  /// Partitions for which a record was refused. Handoff skips their other hints until it begins
  /// again with the first hint.
  std::set<PartitionId> refused;
  // Whether anything has failed since handoff last began with the first hint.
  bool has_failed = false;
  Instant retry_at;
  std::uint32_t failures = 0;  // number of failures since the last success
  [[nodiscard]] bool is_refused() const { return failures > 0 || !refused.empty(); }
  std::string why;        // the message of the last failure; the problem may be over by now
  RateMeter rate;         // the sending speed for hints that only name a key
  RateMeter record_rate;  // the sending speed for hints that hold records
  std::uint64_t replayed = 0;
};

}  // namespace coterie::transfer
