#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "node/registers/redis/command.h"

namespace coterie::redis {

/// Returns the key under which a member is stored: a hash of its name (its scan cursor), then the
/// name. The first byte is always 0.
[[nodiscard]] Bytes member_key(BytesView name);

/// The fields of a Redis hash, or the members of a set or sorted set, ordered by the hash values of
/// their names. Modify a sorted set only through SortedSet.
class Members {
 public:
  struct Entry {
    std::uint64_t cursor = 0;
    BytesView name;
    BytesView value;  ///< empty in a set; in a sorted set, decode_score() reads it
  };

  Members(Elements elements, Type type) : elements_(std::move(elements)), type_(type) {}
  /// Opens the collection at `key`. Returns nullopt if Invocation::open() fails the command.
  [[nodiscard]] static std::optional<Members> open(Invocation& call, BytesView key, Type type);

  [[nodiscard]] std::size_t size() const {
    return elements_.size() / (type_ == Type::sorted_set ? 2 : 1);
  }
  [[nodiscard]] Entry at(std::size_t index) const;
  /// Returns the index of the first member whose scan cursor is not less than `cursor`.
  [[nodiscard]] std::size_t position(std::uint64_t cursor) const;
  [[nodiscard]] std::optional<BytesView> find(BytesView name) const {
    return elements_.find(member_key(name));
  }
  /// Chooses `count` different members at random, or all members if there are at most `count`.
  [[nodiscard]] std::vector<Entry> sample(std::size_t count, Random& random) const;

  void put(BytesView name, BytesView value = {}) { elements_.put(member_key(name), value); }
  /// Returns false if there was no such member.
  bool remove(BytesView name) { return elements_.remove(member_key(name)); }

 private:
  Elements elements_;
  Type type_;
};

// Commands that share one implementation across several Redis types.
void count_members(Invocation& call, Type type);   ///< HLEN, SCARD, ZCARD
void has_member(Invocation& call, Type type);      ///< HEXISTS, SISMEMBER
void remove_members(Invocation& call, Type type);  ///< HDEL, SREM
void scan_members(Invocation& call, Type type);    ///< HSCAN, SSCAN, ZSCAN
void random_members(Invocation& call, Type type);  ///< HRANDFIELD, SRANDMEMBER, ZRANDMEMBER

/// Turns `function` into a command handler by binding its extra arguments.
template <auto function, auto... arguments>
void with(Invocation& call) {
  function(call, arguments...);
}

}  // namespace coterie::redis
