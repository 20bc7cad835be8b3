#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "node/ports/redis/commands/command.h"

namespace coterie::redis {

/// The members of a set or sorted set, ordered by the hash values of their names. Modify a sorted
/// set only through SortedSet. The fields of a hash are stored alike, unless they expire (see
/// Hash).
class Members {
 public:
  struct Entry {
    std::uint64_t cursor = 0;
    BytesView name;
    /// The value of a hash field, or the encoded score in a sorted set (see decode_score()). Empty
    /// in a plain set.
    BytesView value;
  };
  /// One answer of a scan.
  struct Page {
    std::vector<Entry> entries;
    std::uint64_t next = 0;  ///< the cursor of the next page; 0 after the last one
  };

  Members(Elements elements, Type type) : elements_(std::move(elements)), type_(type) {}
  /// Opens the collection at `key`. Returns nullopt if the command has already failed, or fails now
  /// because the key holds another type.
  [[nodiscard]] static std::optional<Members> open(Invocation& call, BytesView key, Type type);

  [[nodiscard]] std::size_t size() const {
    return elements_.size() / (type_ == Type::sorted_set ? 2 : 1);
  }
  [[nodiscard]] Entry at(std::size_t index) const;
  /// Returns about `count` members, from `cursor` on.
  [[nodiscard]] Page scan(std::uint64_t cursor, std::size_t count) const;
  /// Call this before a walk over all members.
  void want_all() const { elements_.want(0, size()); }
  /// See Draft::has_room_for().
  [[nodiscard]] bool has_room_for(std::size_t count) const { return elements_.has_room_for(count); }
  void want_each(std::span<const std::size_t> indexes) const { elements_.want_each(indexes); }
  [[nodiscard]] std::optional<BytesView> find(BytesView name) const {
    return elements_.find(member_key(name));
  }
  /// Chooses `count` different members at random, or all members if there are at most `count`.
  [[nodiscard]] std::vector<Entry> sample(std::size_t count, Random& random) const;

  void put(BytesView name, BytesView value = {}) { elements_.put(member_key(name), value); }
  /// Adds many members to a set.
  void fill(std::span<const BytesView> names);
  /// Removes a member. Returns false if there was no such member.
  bool remove(BytesView name) { return elements_.remove(member_key(name)); }

 private:
  Elements elements_;
  Type type_;
};

/// Scans the elements whose keys consist of `mark` and a member_key().
[[nodiscard]] Members::Page scan_elements(const Elements& elements, BytesView mark,
                                          std::uint64_t cursor, std::size_t count);
/// Returns the indexes of `names`, in the order in which a collection stores such members.
[[nodiscard]] std::vector<std::size_t> stored_order(std::span<const BytesView> names);

// Commands that share one implementation across several Redis types.
void count_members(Invocation& call, Type type);   ///< runs HLEN, SCARD or ZCARD
void has_member(Invocation& call, Type type);      ///< runs HEXISTS or SISMEMBER
void remove_members(Invocation& call, Type type);  ///< runs HDEL or SREM
void scan_members(Invocation& call, Type type);    ///< runs HSCAN, SSCAN or ZSCAN
void random_members(Invocation& call, Type type);  ///< runs HRANDFIELD, SRANDMEMBER, ZRANDMEMBER

/// Turns `function` into a command handler by binding its extra arguments.
template <auto function, auto... arguments>
void with(Invocation& call) {
  function(call, arguments...);
}

}  // namespace coterie::redis
