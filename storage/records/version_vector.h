#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>

#include "base/ids.h"
#include "base/small_vector.h"

namespace coterie {

class ByteReader;
class RoomyWriter;

/// Uniquely identifies one write.
struct Dot {
  ActorId actor;
  std::uint64_t sequence = 0;

  constexpr auto operator<=>(const Dot&) const = default;
};

/// The maximum sequence number of a dot. No actor ever creates that many dots. Without this limit,
/// a forged context could make the next sequence number overflow.
inline constexpr std::uint64_t sequence_most = std::uint64_t{1} << 62;

/// A version vector: the highest sequence number seen from each actor. Entries are sorted by actor,
/// and sequence numbers start at 1.
class VersionVector {
 public:
  using Entry = std::pair<ActorId, std::uint64_t>;
  using Entries = SmallVector<Entry, 4>;

  VersionVector() = default;
  /// Builds a version vector from `entries`. Returns nullopt unless the actors are in strictly
  /// ascending order and every sequence number is between 1 and sequence_most.
  [[nodiscard]] static std::optional<VersionVector> from_sorted(Entries entries);

  /// Writes the number of entries, and then each actor with its sequence number.
  void write(RoomyWriter& writer) const;
  /// Replaces the entries by those that write() wrote. Returns false if they are cut short, are
  /// more than limits::context_actors, or break the rules of from_sorted(). The vector must then
  /// not be used.
  [[nodiscard]] bool read(ByteReader& reader);

  [[nodiscard]] bool covers(const Dot& dot) const { return dot.sequence <= sequence(dot.actor); }
  /// Returns true if, for every actor, this vector's sequence number is at least that of `other`.
  [[nodiscard]] bool covers(const VersionVector& other) const;
  /// Returns the highest sequence number seen from `actor`, or 0 if there is none.
  [[nodiscard]] std::uint64_t sequence(ActorId actor) const;
  /// Merges `other` into this vector, keeping the higher sequence number for each actor.
  void join(const VersionVector& other);
  /// Raises the sequence number of the dot's actor to at least that of `dot`.
  void add(const Dot& dot);
  [[nodiscard]] std::span<const Entry> entries() const {
    return {entries_.data(), entries_.size()};
  }
  [[nodiscard]] std::size_t size() const { return entries_.size(); }
  [[nodiscard]] bool is_empty() const { return entries_.empty(); }
  bool operator==(const VersionVector&) const = default;

 private:
  Entries entries_;
};

}  // namespace coterie
