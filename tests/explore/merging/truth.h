#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

/// Says what a key must show. It knows nothing of dots, chains, cancels or seals: a write counts
/// once if a record has heard of it, unless an operation that had heard of it has removed it.
namespace coterie::explore::merge {

/// A set of writes, one bit for each.
using Writes = std::uint64_t;
inline constexpr std::size_t writes_most = 40;

struct Write {
  enum class Kind : std::uint8_t { addition, text, member, expiry };

  Kind kind = Kind::addition;
  char name = 0;                 ///< of the member or field; 0 for the key itself
  std::uint8_t weakness = 0;     ///< 0 for an expiry that was asked for; one more for each copy
  std::uint64_t made_ms = 0;     ///< a renewed expiry keeps the time at which it was set
  std::uint64_t expires_ms = 0;  ///< only for an expiry; 0 means never

  [[nodiscard]] bool outvotes(const Write& other) const {
    return weakness == other.weakness ? made_ms > other.made_ms : weakness < other.weakness;
  }
};

/// Each addition adds another power of two, so a sum shows which additions it has, and how often.
[[nodiscard]] constexpr std::int64_t amount_of(std::size_t write) {
  return std::int64_t{1} << write;
}
/// Each text is another number, above all sums.
[[nodiscard]] constexpr std::int64_t text_of(std::size_t write) {
  return static_cast<std::int64_t>(write + 1) << (writes_most + 4);
}

/// What one record has heard of. It travels with the record, and the code under test never sees it.
struct Truth {
  Writes heard = 0;
  Writes removed = 0;

  bool operator==(const Truth&) const = default;
  [[nodiscard]] Truth operator|(const Truth& other) const {
    return {.heard = heard | other.heard, .removed = removed | other.removed};
  }
  [[nodiscard]] Writes live() const { return heard & ~removed; }
};

/// All writes of a world, from the oldest to the newest.
class History {
 public:
  [[nodiscard]] std::span<const Write> writes() const { return writes_; }
  /// Returns the new write as a set.
  Writes add(const Write& write);

  [[nodiscard]] Writes of_kind(Write::Kind kind) const;
  /// Returns the additions, texts and members that have this name.
  [[nodiscard]] Writes named(char name) const;
  [[nodiscard]] Writes values() const;
  /// Returns the expiry that counts, or nullopt if there is none.
  [[nodiscard]] std::optional<Write> expiry(const Truth& truth) const;
  /// Removes what has expired by `now_ms`, and an expiry without a value.
  [[nodiscard]] Truth expired(Truth truth, std::uint64_t now_ms) const;
  /// Returns "", "5", "x y" or "x=5 y=2". A counter has a sign, unlike a text.
  [[nodiscard]] std::string value(const Truth& truth, std::uint64_t now_ms) const;

 private:
  [[nodiscard]] std::string value_of_name(Writes live) const;

  std::vector<Write> writes_;
};

}  // namespace coterie::explore::merge
