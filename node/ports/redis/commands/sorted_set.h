#pragma once

#include <compare>
#include <cstddef>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

/// A member of a sorted set with its score. Ordered by score, then by name.
struct Scored {
  double score = 0;
  BytesView name;

  auto operator<=>(const Scored&) const = default;
};

/// A Redis sorted set. Each member is stored as two elements of the collection. One is ordered by
/// the hash of the member's name (see `Members`), for lookup by name. The other is ordered by score
/// and name, for lookup by rank. All elements of the first kind come before those of the second.
class SortedSet {
 public:
  explicit SortedSet(Elements elements) : elements_(std::move(elements)) {}
  /// Opens the sorted set at `key`. Returns nullopt if the key holds another type, or if the
  /// command has already failed.
  [[nodiscard]] static std::optional<SortedSet> open(Invocation& call, BytesView key) {
    return std::optional<SortedSet>(call.open(key, Type::sorted_set));
  }

  [[nodiscard]] std::size_t size() const { return elements_.size() / 2; }
  [[nodiscard]] std::optional<double> score(BytesView name) const;
  [[nodiscard]] Scored at(std::size_t rank) const { return element(size() + rank); }
  /// Asks for the pages of all members at once. Call this before reading them all.
  void want_all() const { elements_.want(size(), size()); }
  /// Returns the members whose ranks are in `ranks`. `from` selects ascending or descending order.
  [[nodiscard]] std::vector<Scored> read(Slice ranks, End from) const;
  /// Returns the number of members that sort before `member`, which does not have to be in the set.
  [[nodiscard]] std::size_t rank(const Scored& member) const;

  /// Adds a member, or changes its score.
  void put(const Scored& member);
  /// Adds the members of a set that is empty. Their names must differ.
  void fill(std::vector<Scored> members);
  /// Removes a member from the set. Returns false if there was no such member.
  bool remove(BytesView name);
  void remove(Slice ranks);

 private:
  [[nodiscard]] Scored element(std::size_t index) const;
  void fill_names(std::span<const Scored> members);

  Elements elements_;
};

/// Replies with an array of members. If scores are included, RESP3 nests each member and its score
/// in a two-element array.
void answer_scored(Reply& reply, std::span<const Scored> members, bool with_scores);
/// Stores `members` as a sorted set under the command's first key, replacing any existing value,
/// and replies with the size of the set.
void store_scored(Invocation& call, std::vector<Scored> members);

}  // namespace coterie::redis
