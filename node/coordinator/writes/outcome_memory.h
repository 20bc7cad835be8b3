#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/wire/merging_limits.h"

namespace coterie::coordinator {

/// Remembers the outcomes of the latest changes in merging buckets, so that a retry gets the answer
/// of its first attempt. Retries are rare, so find() simply looks through all entries.
class OutcomeMemory {
 public:
  void add(RequestId id, BytesView outcomes) {
    if (outcomes.size() > limits::remembered_outcome_bytes / 16) return;
    entries_.push_back({.id = id, .outcomes = Bytes(outcomes)});
    bytes_ += sizeof(Entry) + outcomes.size();
    while (bytes_ > limits::remembered_outcome_bytes) {
      bytes_ -= sizeof(Entry) + entries_.front().outcomes.size();
      entries_.pop_front();
    }
  }

  /// Returns null if the outcomes are forgotten. The result is valid until the next add().
  [[nodiscard]] const Bytes* find(RequestId id) const {
    const auto found = std::find_if(entries_.rbegin(), entries_.rend(),
                                    [id](const Entry& entry) { return entry.id == id; });
    return found == entries_.rend() ? nullptr : &found->outcomes;
  }

 private:
  struct Entry {
    RequestId id;
    Bytes outcomes;
  };

  std::deque<Entry> entries_;
  std::size_t bytes_ = 0;
};

}  // namespace coterie::coordinator
