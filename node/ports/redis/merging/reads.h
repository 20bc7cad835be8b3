#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/wire/merging.h"
#include "node/ports/redis/merging/scratch.h"

namespace coterie::redis {

inline constexpr BytesView malformed_answer = "ERR the owner's answer is malformed";

/// Returns the type that Redis clients see. A counter is a string.
[[nodiscard]] Type type_of(wire::ValueType type);

/// Answers the reads of one key. Most of them run their ordinary handler, in a scratch keyspace
/// that gets only as much of the value as they need.
class ValueReader {
 public:
  /// The bytes of the key and the value must outlive this object.
  ValueReader(BytesView key, const std::optional<wire::SiblingView>& value, WallTime now,
              std::uint64_t seed)
      : key_(key), value_(value), scratch_(now, seed) {}

  [[nodiscard]] static bool serves(const Command& command);
  /// All keys of the command must be this reader's key.
  void answer(const Command& command, Words words, Reply& reply);
  /// Returns about how many members the answers have looked at.
  [[nodiscard]] std::size_t work() { return scratch_.data().reads(); }

 private:
  [[nodiscard]] bool holds(Type type, Invocation& call);
  void answer_text(BytesView name, Invocation& call);
  void answer_all(BytesView name, Invocation& call);
  void load_head(Invocation& call);
  void load_named(Invocation& call);
  void load_whole(Invocation& call);
  void load(BytesView text, std::span<const merging::Field> entries, Invocation& call);
  [[nodiscard]] std::span<const merging::Field> entries(Invocation& call);

  BytesView key_;
  std::optional<wire::SiblingView> value_;
  std::vector<merging::Field> entries_;  // the members or fields; empty until they are needed
  Scratch scratch_;
  bool is_whole_ = false;  // true if the scratch keyspace has all of the value
};

}  // namespace coterie::redis
