#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "tests/sim/oracles/oracles.h"

namespace coterie::sim {

/// Judges a key of an eventual bucket that has a single client, which makes one call at a time. A
/// write that was answered must stay until a later one replaces it, and must never take effect
/// again after that. A write without an answer may take effect at any time, and any number of
/// times, until a much later write of an lww bucket has replaced it.
class KeyJournal {
 public:
  KeyJournal(std::string name, Resolver resolver) : name_(std::move(name)), resolver_(resolver) {}

  /// Returns the value for a put. If `has_context` is set, the write has that of the last read.
  Bytes begin_write(bool is_delete, bool has_context, Instant now);
  /// Records that the last write was acknowledged by W owners. In an lww bucket, it has replaced
  /// all writes that were answered at least `skew` before it began.
  void acknowledge(Instant now, Duration skew);
  /// Records that the client has given the last write up.
  void give_up(Instant now) { writes_.back().given_up = now; }
  /// Checks what R owners have returned. `has_record` is false if not even a tombstone is left.
  [[nodiscard]] std::optional<Violation> read(const std::vector<Bytes>& values, bool has_record,
                                              Instant now);

 private:
  struct Write {
    bool is_delete = false;
    Instant began = {};
    std::optional<Instant> given_up = {};
    std::vector<std::size_t> seen = {};  // the puts that its context covers for certain
    std::optional<Instant> answered = {};
    std::optional<std::size_t> replaced_by = {};  // an answered write
    bool may_be_replaced = false;
    bool was_purged = false;
  };

  [[nodiscard]] std::string text(std::size_t write) const;
  [[nodiscard]] bool may_lack(std::size_t put) const;

  std::string name_;
  Resolver resolver_;
  std::vector<Write> writes_;
  std::vector<std::size_t> shown_;  // the puts that the last read has returned
};

}  // namespace coterie::sim
