#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"

/// The messages with which the reader of a change feed follows the notes of one shard
/// (docs/internals/feed.md).
namespace coterie::wire {

/// A place in the notes that one shard keeps for one feed.
struct NotePlace {
  std::uint64_t log = 0;     ///< the random id of these notes; 0 if the reader has seen none
  std::uint64_t number = 0;  ///< the last note before the place. Notes are numbered from 1
  /// The random number of the process that wrote that note. It differs if the number was given
  /// again, after the node had been restored from an old copy.
  std::uint64_t stamp = 0;

  bool operator==(const NotePlace&) const = default;
};

/// Says that a record has changed in one copy.
struct Note {
  // The bits of `flags`.
  /// No record has changed, but a transaction has locked the register. A read finishes it.
  static constexpr std::uint8_t is_lock = 1;
  /// The record is the head of a Redis key whose earlier contents are void.
  static constexpr std::uint8_t voids_key = 2;
  /// The record is the head of a Redis collection, and all its elements must be read.
  static constexpr std::uint8_t renews_key = 4;
  /// The record was the head of a Redis string. It is void if the key has become a collection.
  static constexpr std::uint8_t held_string = 8;

  BytesView partition_key;
  BytesView sort_key;
  std::uint64_t digest = 0;    ///< the digest of the stored record that brought the change
  std::uint64_t revision = 0;  ///< for a register: its revision, if that may be undecided
  std::uint8_t flags = 0;
};

struct Notes {
  BucketId bucket;
  std::uint64_t since = 0;  ///< names the feed; see Feed::since
  NotePlace after;
  bool skips_all = false;  ///< asks for the place behind the last note
  /// Only notes of these partitions are sent. `end_partition` is not included.
  std::uint32_t first_partition = 0;
  std::uint32_t end_partition = 0;
  std::uint32_t wait_ms = 0;  ///< how long the shard may wait for a note
};

struct NotesReply {
  std::vector<Note> notes;
  NotePlace reached;
  std::uint64_t last = 0;  ///< the number of the shard's last note
  /// True if notes behind the asked place were lost with the node's data. The answer then begins
  /// at the oldest note.
  bool has_lost = false;
  /// Like `has_lost`, but the records that these notes named may still be there.
  bool has_skipped = false;
  bool is_refilling = false;  ///< true while copies of this shard may lack data
  EpochNumber epoch;
};

}  // namespace coterie::wire
