#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/wire/messages.h"
#include "storage/records/record.h"

/// The work of purges on the keys of merging buckets (docs/internals/merging.md). Every owner makes
/// the same new elements with the same dots, so no record has to be sent.
namespace coterie::merging {

/// Seals and folds always use these two actors, so a busy counter's context does not grow.
inline constexpr ActorId sealing_actor{0x7365616c73656173};
inline constexpr ActorId folding_actor{0x666f6c64666f6c64};

/// The number of cancels and seals at which a key is tidied at once. They slow down each change.
inline constexpr std::size_t traces_of_urgent_key = 256;

struct Due {
  wire::Purging what = wire::Purging::expire;
  /// Covers only the elements that the work depends on. So the owners can agree on a seal and a
  /// fold while clients keep adding to the counter.
  std::uint64_t digest = 0;

  bool operator==(const Due&) const = default;
};

/// Returns the first of these that the record needs, or nullopt:
/// - `expire` deletes a key that has expired before `expired_ms`, as a client would.
/// - `fold` replaces the sealed chains of each counter by one share. Do this only after all owners
///   have applied the purge's generation, and have then still had the same digest.
/// - `seal` closes the chains of each counter that has too many, or has one that no longer counts.
[[nodiscard]] std::optional<Due> due(const Record& record, std::uint64_t expired_ms);

/// Returns true if the work on this record should not wait for the next pass of the purge.
[[nodiscard]] bool is_urgent(const Record& record);

/// Returns false if the outline of a large record shows that its values need not be read for due().
[[nodiscard]] bool may_be_due(const Record& outline, std::uint64_t expired_ms);

/// Does the work that due() has returned for this record, and returns the encoded result. Returns
/// nullopt if the record already reflects a later purge than `generation`.
[[nodiscard]] std::optional<Bytes> tidied(BytesView key, const Record& record, const Due& work,
                                          Generation generation);

}  // namespace coterie::merging
