#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/instant.h"
#include "node/eviction/portions.h"

namespace coterie::eviction {

/// The keys of one bucket that a shard knows, in the order of their last use. A key that is not
/// here is a *stranger*: it was last used before the shard began to listen, or it was dropped for
/// lack of memory.
class Recency {
 public:
  /// Makes a key the newest one, and adds it if necessary.
  void use(BytesView key, PartitionId partition, Instant now);
  /// Adds a stranger that a search has found. Does nothing if the key is known.
  void add_found(BytesView key, PartitionId partition);
  void forget(BytesView key);

  struct Victim {
    Bytes key;
    PartitionId partition;
  };
  /// These two mark the oldest key of their kind as leaving, and return it. The key stays until
  /// forget() or use() is called for it.
  [[nodiscard]] std::optional<Victim> take_used() { return take(State::used); }
  [[nodiscard]] std::optional<Victim> take_found() { return take(State::found); }

  struct Dropped {
    PartitionId partition;
    Instant used;
  };
  /// Drops a key to free memory: the oldest used one, or else any. There must be a key.
  Dropped drop();

  [[nodiscard]] bool knows(BytesView key) const { return index_.contains(key); }
  [[nodiscard]] bool is_leaving(BytesView key) const;
  /// Returns the last use of the key that take_used() would return, or Instant::max().
  [[nodiscard]] Instant oldest_use() const;
  [[nodiscard]] std::size_t size() const { return index_.size(); }
  [[nodiscard]] std::size_t size_of(PartitionId partition) const;
  [[nodiscard]] std::size_t found() const { return list_of(State::found).size(); }
  [[nodiscard]] std::size_t used() const { return list_of(State::used).size(); }
  [[nodiscard]] std::size_t memory_bytes() const { return memory_bytes_; }
  /// Describes the ages of the used keys, each of which counts as `key_bytes`.
  [[nodiscard]] std::vector<Slice> slices(double key_bytes, Instant now) const;

 private:
  enum class State : std::uint8_t { used, found, leaving };
  struct Entry {
    Bytes key;
    PartitionId partition;
    State state = State::found;
    std::uint64_t number = 0;  // of its last use
    Instant used = Instant::min();
  };
  using List = std::list<Entry>;
  /// Counts the keys whose last use has at least this number, and is not in a later group.
  struct Group {
    std::uint64_t number = 0;
    Instant first;
    Instant last;
    std::size_t keys = 0;
  };

  [[nodiscard]] List& list_of(State state) { return lists_[static_cast<std::size_t>(state)]; }
  [[nodiscard]] const List& list_of(State state) const {
    return lists_[static_cast<std::size_t>(state)];
  }
  [[nodiscard]] List::iterator find_or_add(BytesView key, PartitionId partition);
  [[nodiscard]] std::optional<Victim> take(State from);
  void move(List::iterator entry, State to);
  void erase(List::iterator entry);
  void merge_smallest_groups();

  std::array<List, 3> lists_;  // by State; the oldest key is first
  std::unordered_map<BytesView, List::iterator> index_;
  std::vector<Group> groups_;
  std::vector<std::uint32_t> sizes_;  // by partition
  std::uint64_t uses_ = 0;
  std::size_t memory_bytes_ = 0;
};

}  // namespace coterie::eviction
