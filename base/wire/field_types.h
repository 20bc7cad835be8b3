#pragma once

#include <cstdint>

#include "base/address.h"
#include "base/bytes.h"
#include "base/error.h"
#include "base/hlc.h"
#include "base/ids.h"
#include "base/small_vector.h"
#include "base/wire/range_shape.h"

/// The types and constants that the generated structs of the messages use. A decoded message points
/// into its frame, so its BytesViews are valid only while the frame's body exists.
namespace coterie::wire {

inline constexpr std::uint16_t protocol_version = 1;
inline constexpr std::uint16_t protocol_version_oldest = 1;

/// How many owners must answer: a number from 1 to N, or one of the constants below.
struct Quorum {
  static constexpr std::uint8_t bucket_default = 0;
  static constexpr std::uint8_t local = 252;  ///< a majority in the site of the node that is asked
  static constexpr std::uint8_t each = 253;   ///< a majority in every site
  static constexpr std::uint8_t quorum = 254;
  static constexpr std::uint8_t all = 255;
  std::uint8_t count = bucket_default;

  [[nodiscard]] constexpr bool is_number() const { return count < local; }

  constexpr auto operator<=>(const Quorum&) const = default;
};

/// The name of a record, as users see it.
struct Key {
  BucketId bucket;
  BytesView partition_key;
  BytesView sort_key;
};

/// A place in the notes that one shard keeps for one feed.
struct NotePlace {
  std::uint64_t log = 0;     ///< the random id of these notes; 0 if the reader has seen none
  std::uint64_t number = 0;  ///< the last note before the place. Notes are numbered from 1
  /// The random number of the process that wrote that note. It differs if the number was given
  /// again, after the node had been restored from an old copy.
  std::uint64_t stamp = 0;

  bool operator==(const NotePlace&) const = default;
};

/// The sender's view of the partition. Every request to a replica carries it.
struct ReplicaScope {
  PartitionId partition;
  ConfigurationNumber configuration;
  Generation generation;
};

/// A ballot (storage/records/register.h) without its configuration number. The message's
/// ReplicaScope carries that number.
struct Attempt {
  std::uint64_t counter = 0;
  RunId coordinator;
};

/// The hash at the root of one partition's Merkle tree.
struct TreeRoot {
  PartitionId partition;
  ConfigurationNumber configuration;
  std::uint64_t hash = 0;
};

/// Names one attempt to decide an epoch (ring/paxos/ballot.h). Round 0 means no ballot.
struct EpochBallot {
  std::uint64_t round = 0;
  NodeId proposer;

  bool operator==(const EpochBallot&) const = default;
};

/// How far one shard's log is synced.
struct LogMark {
  std::uint64_t log_id = 0;  // the random id that the log got when it was created; 0 if unknown
  std::uint64_t synced = 0;  // the LogPosition up to which the log is synced

  bool operator==(const LogMark&) const = default;
};

}  // namespace coterie::wire
