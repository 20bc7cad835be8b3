#pragma once

#include <cstdint>
#include <vector>

#include "storage/runs/run_limits.h"
#include "storage/runs/version.h"

namespace coterie::runs {

/// Estimates FileFacts::dead_bytes for the entries of a new file. Looking every key up in the older
/// runs would read the disk for each overwrite, so this looks up an even sample.
class DeadEstimate {
 public:
  void add(const RunEntry& entry) {
    if (!entry.value) marker_bytes_ += entry_bytes(entry);
    if (entries_++ % stride_ != 0) return;
    samples_.emplace_back(entry.key);
    if (samples_.size() < limits::dead_samples) return;
    // Keep every second sample.
    for (std::size_t i = 1; 2 * i < samples_.size(); ++i) samples_[i].swap(samples_[2 * i]);
    samples_.resize(samples_.size() / 2);
    stride_ *= 2;
  }

  [[nodiscard]] std::uint64_t dead_bytes(Runs older) const {
    std::uint64_t hidden_bytes = 0;
    for (const Bytes& key : samples_) {
      const auto hidden = find_newest(older, key).value_or(std::nullopt);
      if (hidden && hidden->value) hidden_bytes += entry_bytes(*hidden);
    }
    return marker_bytes_ + (samples_.empty() ? 0 : hidden_bytes * entries_ / samples_.size());
  }

 private:
  std::vector<Bytes> samples_;
  std::uint64_t stride_ = 1;
  std::uint64_t entries_ = 0;
  std::uint64_t marker_bytes_ = 0;
};

}  // namespace coterie::runs
