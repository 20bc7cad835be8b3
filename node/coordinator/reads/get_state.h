#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "node/coordinator/common/place_states.h"
#include "node/coordinator/reads/read_plan.h"
#include "storage/records/record.h"

namespace coterie::coordinator {

/// The result of a get: the merged records of all owners that have answered.
struct MergedRecord {
  Bytes record;              ///< the merged record, encoded; empty if no owner has a record
  std::uint64_t digest = 0;  ///< the digest of `record`

  /// Merges `theirs`, the record of one more owner, into the result. Returns the digest of
  /// `theirs`. Errors: corrupt, unsupported_version, too_large (the merged context has too many
  /// actors).
  [[nodiscard]] Result<std::uint64_t> add(BytesView key, BytesView theirs, Resolver resolver);
  /// Returns the record, which is empty if no owner has sent one. It points into this object.
  [[nodiscard]] Record decoded() const;
};

/// The client's request. This part of a get is copied when the get is retried.
struct AskedGet : AskedRead {
  Bytes key;
  /// The bucket's W. Only more than N - W answers are sure to include each acknowledged write.
  std::uint8_t w = 0;
  bool wants_evidence = false;
};

/// What the owners have answered to one attempt of a get. An owner's answer is *settled* once the
/// result includes its version, or if it has no record.
struct GetState : AskedGet, ReadAttempt {
  using Asked = AskedGet;
  enum class Read : std::uint8_t {
    idle,
    digest,   // the owner was asked for its digest
    full,     // the owner was asked for its record
    durable,  // this node has read its own record, and waits until that is durable
    answered,
    failed,
  };
  struct Answer {
    // The digest of the owner's record. 0 if it is not known yet or the owner has no record.
    std::uint64_t digest = 0;
    Generation generation;  // the generation of the owner's copy when it was read
    Instant asked;
  };

  std::uint64_t id = 0;  ///< in the Slab of Gets
  MergedRecord result;
  /// The lowest purge generation in the owners' answers. Repairs of this key are stamped with it.
  Generation generation;
  Generation purged;  ///< the generation of the latest purge that an owner has reported
  PlaceStates<Read, Read::failed> reads;
  /// The nodes whose version of the record has been merged into `result`, or that have no record.
  Places included = 0;
  /// The owners whose copy is damaged or may lack data. Such a copy is repaired after the client
  /// has been answered.
  Places maybe_bare = 0;
  std::array<Answer, places_most> answers{};
  /// The owners that an even split of the gets would not have asked; see PeerLoad.
  Places asked_for_group = 0;
  bool has_full = false;  ///< an owner has sent its record, or said that there is none

  void reset();
  [[nodiscard]] TagParts tag(Purpose purpose, std::uint8_t owner = 0) const {
    return {.operation = id, .kind = Kind::get, .purpose = purpose, .owner = owner};
  }
  void note_generations(std::uint8_t owner, Generation of_copy, Generation of_purge);
  void take_digest(std::uint8_t owner, std::uint64_t digest);
  /// Counts an owner's answer towards R. Either the owner has no record, or its record (identified
  /// by `digest`) is already merged into the result.
  void settle(Parts& parts, std::uint8_t owner, std::uint64_t digest);
  /// Marks the owner as failed, and keeps the error's message.
  void drop(std::uint8_t owner, const Error& error);

  [[nodiscard]] Places settled() const { return reads.in(Read::answered)&included; }
  /// Returns the nodes that have answered or may still answer.
  [[nodiscard]] Places hoped_for() const {
    return ~(reads.in(Read::idle) | reads.in(Read::failed));
  }
  /// Returns the best node that has not been asked yet, if there is one.
  [[nodiscard]] std::optional<std::uint8_t> next_to_ask() const {
    return first_among(worth_asking(settled(), hoped_for()) & reads.in(Read::idle));
  }
  /// Returns the settled nodes whose record is not the result.
  [[nodiscard]] Places differing() const;
  /// Returns true if this node's copy was read, and has the result.
  [[nodiscard]] bool is_own_copy_current() const {
    return (included & only(owners.self)) != 0 && answers[owners.self].digest == result.digest;
  }
  /// Returns true if some owners were read before a purge that another owner has reported.
  [[nodiscard]] bool predates_purge() const;
};

}  // namespace coterie::coordinator
