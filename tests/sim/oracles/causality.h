#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "tests/sim/oracles/history.h"

namespace coterie::sim {

/// A set of writes (puts and removes) of one key.
class WriteSet {
 public:
  explicit WriteSet(std::size_t writes) : words_(writes / word_bits + 1) {}
  void add(std::size_t write) { words_[write / word_bits] |= bit_of(write); }
  void add(const WriteSet& other);
  [[nodiscard]] bool has(std::size_t write) const {
    return (words_[write / word_bits] & bit_of(write)) != 0;
  }

 private:
  static constexpr std::size_t word_bits = 64;
  static std::uint64_t bit_of(std::size_t write) { return std::uint64_t{1} << (write % word_bits); }

  std::vector<std::uint64_t> words_;
};

/// Knows for each write and each context of a key which writes the client had seen. It concludes
/// this only from what clients sent and received.
class Causality {
 public:
  Causality(const History& history, const KeyHistory& key);

  /// The key's writes, in the order in which they began.
  [[nodiscard]] const std::vector<OperationIndex>& writes() const { return writes_; }
  /// Returns the place of a write in writes().
  [[nodiscard]] std::size_t place(OperationIndex write) const { return places_.at(write).value(); }
  /// Returns the writes that a write replaced: all that its context covers, directly or through
  /// earlier writes.
  [[nodiscard]] const WriteSet& past(OperationIndex write) const { return pasts_.at(place(write)); }
  [[nodiscard]] WriteSet none() const { return WriteSet(writes_.size()); }

 private:
  [[nodiscard]] WriteSet seen_by(const History& history, OperationIndex operation) const;

  std::vector<OperationIndex> writes_;
  std::vector<std::optional<std::size_t>> places_;  // one entry for each operation of the history
  std::vector<WriteSet> pasts_;                     // one entry for each write of the key
};

}  // namespace coterie::sim
