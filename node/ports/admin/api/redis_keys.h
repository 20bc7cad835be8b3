#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "base/bytes.h"
#include "node/common/ring_view.h"
#include "node/shard/inspections.h"
#include "redis_formats/records.h"
#include "storage/records/register.h"

/// Finds Redis keys in the owners' copies, so that `explain` can show them as their users know
/// them. It only looks: unlike a read, it decides no pending change and repairs nothing.
namespace coterie::admin {

/// Returns the layouts in which a bucket may hold Redis keys. They are two while the files name the
/// bucket as a database but the epoch has no layout for it.
[[nodiscard]] std::vector<KeyLayout> layouts_of(const Bucket& bucket, const RingView& view);

/// What one owner holds of a Redis key.
struct RedisCopy {
  /// `unknown` means that the owner did not answer, or lacks a page of the register.
  enum class State : std::uint8_t { unknown, absent, present };

  State state = State::unknown;
  Ballot accepted = {};      ///< the ballot of the owner's register
  bool has_records = false;  ///< true if the register is not empty
  redis::Type type{};
  std::uint64_t revision = 0;
  std::uint64_t expires_ms = 0;
  std::size_t text_bytes = 0;  ///< the length of a string
};

/// Asks all owners for the record with this stored key.
using InspectKey = std::function<Result<std::vector<Inspection>>(Bytes key)>;

/// Looks for `redis_key` in each owner's copy of the register with the stored key `key`. `owners`
/// has the roots of these copies, and `inspect` fetches their pages. `flushes` is that of the
/// bucket.
[[nodiscard]] std::vector<RedisCopy> find_redis_key(BytesView redis_key, BytesView key,
                                                    std::span<const Inspection> owners,
                                                    const InspectKey& inspect,
                                                    std::uint64_t flushes);

}  // namespace coterie::admin
