#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/hlc.h"
#include "base/ids.h"
#include "base/instant.h"
#include "base/limits.h"
#include "base/policy.h"
#include "storage/records/record.h"

namespace coterie::coordinator {

/// Remembers the request ids of the puts that this shard has minted, so that a retry does not get a
/// second dot. Each id is kept for limits::request_id_memory. If there are more than `most` ids,
/// the oldest are evicted early.
class RequestMemory {
 public:
  struct Entry {
    RequestId id;
    std::uint64_t key_hash = 0;
    Dot dot;
    Timestamp timestamp;
    /// The id of the coordinator's operation that executes this put, or 0 once it has ended.
    std::uint64_t operation = 0;
    Instant until;
    std::uint16_t siblings = 0;
    /// The largest write quorum (W) that any attempt of this put is known to have reached.
    std::uint8_t votes = 0;
    /// The number of copies (N) when `votes` was counted. If a resize changes N, `votes` is
    /// ignored.
    std::uint8_t replicas = 0;
    /// How many of the votes came from fallbacks.
    std::uint8_t stand_ins = 0;
    Durability durability = Durability::interval;
  };

  explicit RequestMemory(std::size_t most = limits::request_ids_a_shard);

  /// Returns what is remembered about the put with this request id, or null if the id is unknown or
  /// forgotten. The result is valid until the next add().
  [[nodiscard]] Entry* find(RequestId id, Instant now);
  /// Adds an entry, whose id must not be present yet. Evicts the oldest entry if there is no room.
  /// Returns the entry's serial number, which is never 0 and is never used again.
  std::uint64_t add(const Entry& entry);
  /// Returns the serial number of an entry that find() has returned.
  [[nodiscard]] std::uint64_t serial_of(const Entry& entry) const;
  /// Returns the entry with this serial number without a search, or null if it is forgotten.
  [[nodiscard]] Entry* with_serial(std::uint64_t serial);
  /// Returns true if a forgotten entry had an Entry::until after this time.
  [[nodiscard]] bool has_dropped_after(Instant until) const { return dropped_until_ > until; }
  [[nodiscard]] std::size_t size() const { return count_; }

 private:
  /// One bucket of the hash table index_, as large as a cache line. The low bits of a slot hold an
  /// index into ring_, plus 1. The other bits are a part of the id's hash, so that a search rarely
  /// looks at a wrong entry. Slots are filled from the front; 0 means that a slot is free.
  struct alignas(64) Bucket {
    std::array<std::uint32_t, 16> slots{};
  };
  struct Place {
    std::size_t bucket = 0;
    std::size_t slot = 0;
    std::size_t entry = 0;  // the index of the request's entry in ring_
  };

  [[nodiscard]] std::size_t home(RequestId id) const;
  [[nodiscard]] std::uint32_t mark(std::size_t hash) const;
  [[nodiscard]] bool find_place(RequestId id, Place& place) const;
  [[nodiscard]] std::size_t entry_of(std::uint32_t slot) const;
  [[nodiscard]] std::size_t next(std::size_t bucket) const;
  void insert(RequestId id, std::size_t entry);
  bool take(const Place& place);
  void remove(const Place& place);
  void drop_oldest();
  void grow();

  std::size_t most_;
  std::vector<Entry> ring_;  // a ring buffer; the oldest entry is at first_
  std::size_t first_ = 0;
  std::size_t count_ = 0;
  Instant dropped_until_ = Instant::min();
  std::uint64_t first_serial_ = 1;  // the serial number of the oldest entry
  /// A hash table that finds the entry for a request id. If the bucket that an id hashes to is
  /// full, the id goes into the next bucket with room (linear probing). Invariant: all buckets that
  /// an id has skipped in this way are full.
  std::vector<Bucket> index_;
  // How many low bits of each hash table slot hold the entry's position in ring_. The other bits
  // hold a part of the request id's hash.
  unsigned place_bits_ = 0;
};

}  // namespace coterie::coordinator
