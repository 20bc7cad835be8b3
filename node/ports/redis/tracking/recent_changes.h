#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <unordered_map>
#include <vector>

#include "base/env/transport.h"
#include "base/instant.h"
#include "node/feed/key_journal.h"
#include "node/ports/redis/tracking/key_name.h"

namespace coterie::redis {

/// Remembers the notes of the last seconds. A reply may be older than a note that came before it,
/// so each read is compared with them. And each owner of a key notes the same change, but BCAST
/// shall announce it once.
class RecentChanges {
 public:
  /// A change that BCAST must announce.
  struct Change {
    KeyName name;
    std::uint64_t revision = 0;
    std::optional<ConnectionId> author = {};  ///< knows of the change already
  };

  explicit RecentChanges(std::size_t bytes_most) : bytes_most_(bytes_most) {}

  void note(const KeyName& name, std::uint64_t revision);
  /// Returns the highest revision of the key that was noted, or 0.
  [[nodiscard]] std::uint64_t noted(const KeyName& name) const;
  /// Returns a number for remembers_since().
  [[nodiscard]] std::uint64_t age() const { return age_; }
  /// Returns true if no note was forgotten that came after age() had returned this number.
  [[nodiscard]] bool remembers_since(std::uint64_t age) const { return age_ <= age + 1; }
  /// Forgets the older notes if it is time for that, or if they take too much memory.
  void grow_older(Instant now);
  void clear();

  /// Counts a note. Returns the change when `majority` owners have noted it, because it is chosen
  /// then. A client that heard of it sooner could read the old value again.
  [[nodiscard]] std::optional<Change> vote(const KeyName& name, const feed::KeyNote& note,
                                           std::size_t majority, Instant now);
  /// Returns a change that has waited in vain for a majority. Further notes of it count anew.
  [[nodiscard]] std::optional<Change> take_overdue(Instant now);
  void set_author(const KeyName& name, std::uint64_t revision, ConnectionId author);

 private:
  struct Proposal {
    std::uint64_t digest = 0;
    std::uint64_t revision = 0;
    std::size_t votes = 0;
  };
  struct Entry {
    std::uint64_t noted = 0;
    std::uint64_t announced = 0;  // the highest revision that was announced as chosen
    std::vector<Proposal> proposals;
    std::uint64_t authored = 0;  // the revision that `author` has written
    ConnectionId author;
  };
  struct Wait {
    Instant until;
    KeyName name;
    std::uint64_t revision = 0;
  };

  [[nodiscard]] Entry& entry_of(const KeyName& name);

  std::size_t bytes_most_;
  std::unordered_map<Bytes, Entry> young_;
  std::unordered_map<Bytes, Entry> old_;
  std::size_t young_bytes_ = 0;
  Instant young_until_;
  std::uint64_t age_ = 0;
  std::deque<Wait> waits_;
  std::size_t wait_bytes_ = 0;
};

}  // namespace coterie::redis
