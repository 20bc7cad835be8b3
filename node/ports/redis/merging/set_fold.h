#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "base/wire/merging.h"
#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

/// Computes SUNION, SINTER, SDIFF or SINTERCARD from one key at a time. So it holds only the result
/// so far, and the shard serves other clients between two keys.
class SetFold {
 public:
  /// `command` was encoded by append_command().
  SetFold(Version version, Bytes command);
  SetFold(const SetFold&) = delete;
  SetFold& operator=(const SetFold&) = delete;

  /// Returns the key to read next, or nullopt if the reply is ready.
  [[nodiscard]] std::optional<BytesView> next_key() const;
  void take(const std::optional<wire::SiblingView>& value);
  [[nodiscard]] BytesView reply() const { return reply_.bytes(); }
  [[nodiscard]] std::size_t held_bytes() const {
    return command_.size() + result_.size() + reply_.bytes().size();
  }

 private:
  void finish(const std::vector<BytesView>& members);

  Bytes command_;
  std::vector<BytesView> words_;
  KeyList keys_;
  std::size_t taken_ = 0;
  Bytes result_;  // an encoded set
  Reply reply_;
};

}  // namespace coterie::redis
