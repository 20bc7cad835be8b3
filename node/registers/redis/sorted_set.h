#pragma once

#include <compare>
#include <cstddef>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "node/registers/redis/arguments.h"
#include "node/registers/redis/command.h"

namespace coterie::redis {

/// A member with its score. It compares in the order of a sorted set.
struct Scored {
  double score = 0;
  BytesView name;

  auto operator<=>(const Scored&) const = default;
};

/// Reads a stored score from the first eight bytes.
[[nodiscard]] double decode_score(BytesView bytes);

/// A sorted set. Each member is stored as two elements. The first half of the elements is ordered
/// by hash (see `Members`). The second half is ordered by score and name, which gives the ranks.
class SortedSet {
 public:
  explicit SortedSet(Elements elements) : elements_(std::move(elements)) {}
  /// Returns nullopt if the command has failed (Invocation::open()).
  [[nodiscard]] static std::optional<SortedSet> open(Invocation& call, BytesView key) {
    return std::optional<SortedSet>(call.open(key, Type::sorted_set));
  }

  [[nodiscard]] std::size_t size() const { return elements_.size() / 2; }
  [[nodiscard]] std::optional<double> score(BytesView name) const;
  [[nodiscard]] Scored at(std::size_t rank) const { return element(size() + rank); }
  /// Returns the members with these ranks, beginning at the given end.
  [[nodiscard]] std::vector<Scored> read(Slice ranks, End from) const;
  /// Counts the members that come before this one, which need not exist.
  [[nodiscard]] std::size_t rank(const Scored& member) const;

  /// Adds a member, or changes its score.
  void put(const Scored& member);
  /// Returns false if there was no such member.
  bool remove(BytesView name);
  void remove(Slice ranks);

 private:
  [[nodiscard]] Scored element(std::size_t index) const;

  Elements elements_;
};

/// Writes an array of members. In RESP3 a member and its score are an array of their own.
void answer_scored(Reply& reply, std::span<const Scored> members, bool with_scores);
/// Replaces the command's first key with a sorted set, and answers with its size.
void store_scored(Invocation& call, std::span<const Scored> members);

}  // namespace coterie::redis
