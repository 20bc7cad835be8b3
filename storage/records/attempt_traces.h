#pragma once

#include <cstddef>
#include <cstdint>

#include "base/hlc.h"
#include "base/ids.h"
#include "base/wire/write_names.h"
#include "storage/records/record.h"

/// A *trace* is an entry of a context that stands for attempts of a write, and not for the dots of
/// an actor (docs/internals/repeated-writes.md). A merge needs no rule for traces: it drops each
/// sibling whose request id a context covers (dot_of_attempt()).
namespace coterie {

/// Traces have this bit in their sequence, and a timestamp in the bits below it.
inline constexpr std::uint64_t trace_bit = std::uint64_t{1} << 60;

[[nodiscard]] inline bool is_trace(const VersionVector::Entry& entry) {
  return entry.second / trace_bit == 1;
}
[[nodiscard]] std::size_t count_traces(const VersionVector& context);
[[nodiscard]] VersionVector without_traces(const VersionVector& context);
/// Returns the greatest timestamp in the traces, or 0.
[[nodiscard]] Timestamp newest_trace(const VersionVector& context);

/// Returns the request id under which a repetition stores its value.
[[nodiscard]] RequestId id_of_repetition(const WriteName& name);
/// Returns the trace that covers the repetitions before this one. A first attempt finds it in a
/// record that has seen any attempt of its write.
[[nodiscard]] Dot trace_before(const WriteName& name);
/// Returns the trace of a first attempt, which covers all repetitions of its write.
[[nodiscard]] Dot trace_of_first(const WriteName& name);
/// Makes `seen` cover every attempt of the write.
void cover_attempts(VersionVector& seen, const WriteName& name);
/// Makes `seen` cover every attempt of the write, if `sibling` of `record` is a repetition.
void cover_attempts_of(VersionVector& seen, const Record& record, const Sibling& sibling);

/// Returns the trace which says that a first attempt may have been executed until this time.
[[nodiscard]] Dot window_trace(std::uint64_t until_ms);
/// Returns the last timestamp that such an attempt may have, or 0.
[[nodiscard]] Timestamp end_of_windows(const VersionVector& context);

/// Returns the context for a client that has seen all siblings of the record. It covers all
/// attempts of their writes, and lacks the traces of other writes.
[[nodiscard]] VersionVector seen_by_reader(const Record& record);

}  // namespace coterie
