#pragma once

#include <cstdint>

#include "base/error.h"
#include "node/replica/mint.h"
#include "storage/records/versions.h"

/// The rules that give all attempts of a write one effect (docs/internals/repeated-writes.md).
namespace coterie::replica {

/// What mint() does with an attempt.
enum class Attempt : std::uint8_t {
  plain,  ///< it has no name, and is executed
  first,
  repetition,  ///< the record shows no sign of an earlier attempt, so this one is executed
  /// The record has seen an earlier attempt, or a write that beats this one. The repetition changes
  /// no value, but gets a dot, and so brings the record to W owners.
  done,
  replacement,  ///< it is another write, and takes the place of all attempts with its name
};

/// `repeated_at` is the timestamp that a repetition would get in an lww bucket. Errors:
/// - invalid_argument: the name is malformed.
/// - expired: a first attempt has come after a later one.
/// - refused, with the reason `not_repeatable`: the first attempt must come without a name.
/// - unsure, with that reason: this copy cannot tell whether the write was executed.
/// - unknown_outcome, with that reason: no other copy can tell it either.
[[nodiscard]] Result<Attempt> judge_attempt(const Record& before, const MintRequest& request,
                                            Timestamp repeated_at);

/// Returns the request id for the siblings that the attempt writes.
[[nodiscard]] RequestId stored_id(Attempt attempt, const MintRequest& request);
/// Adds the traces that the attempt leaves in its record.
void add_traces(VersionVector& context, Attempt attempt, const MintRequest& request);
/// Makes the context of a reply cover the other attempts of the write.
void add_traces_for_writer(VersionVector& seen, Attempt attempt, const MintRequest& request);

/// The error for an attempt that must not be executed, because an earlier one may have been.
[[nodiscard]] Error cannot_repeat(const char* why);

}  // namespace coterie::replica
