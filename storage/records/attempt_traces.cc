#include "storage/records/attempt_traces.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "storage/records/versions.h"

namespace coterie {
namespace {

constexpr ActorId actor_of_windows{0x636f746572696536};

/// A write has the numbers from its stamp on. Its repetitions count up, and the last number belongs
/// to its first attempt.
std::uint64_t number_of(const WriteName& name, std::uint64_t attempt) {
  return trace_bit + name.stamp + attempt;
}

WriteName name_in(const RequestId& id) {
  return {.stamp = id.low % trace_bit / stamp_step * stamp_step, .lane = id.high};
}

bool is_trace_of_sibling(const VersionVector::Entry& trace, const Record& record) {
  // dot_of_attempt() is its own inverse.
  const std::uint64_t lane = dot_of_attempt({.high = trace.first.value, .low = 1}).actor.value;
  const std::uint64_t high = name_in({.high = lane, .low = trace.second}).request_high();
  return std::ranges::any_of(
      record.siblings, [high](const Sibling& sibling) { return sibling.request.high == high; });
}

template <class Predicate>
VersionVector without_entries(const VersionVector& context, Predicate goes) {
  VersionVector::Entries kept(context.entries().begin(), context.entries().end());
  kept.erase_if(goes);
  return VersionVector::from_sorted(std::move(kept)).value();
}

}  // namespace

std::size_t count_traces(const VersionVector& context) {
  return static_cast<std::size_t>(std::ranges::count_if(context.entries(), is_trace));
}

VersionVector without_traces(const VersionVector& context) {
  return count_traces(context) == 0 ? context : without_entries(context, is_trace);
}

Timestamp newest_trace(const VersionVector& context) {
  Timestamp newest;
  for (const VersionVector::Entry& entry : context.entries()) {
    if (is_trace(entry)) newest = std::max(newest, Timestamp{entry.second - trace_bit});
  }
  return newest;
}

RequestId id_of_repetition(const WriteName& name) {
  return {.high = name.lane, .low = number_of(name, name.repetition)};
}

Dot trace_before(const WriteName& name) {
  const std::uint64_t before = name.repetition == 0 ? 0 : name.repetition - 1U;
  return dot_of_attempt({.high = name.lane, .low = number_of(name, before)});
}

Dot trace_of_first(const WriteName& name) {
  return dot_of_attempt({.high = name.lane, .low = number_of(name, stamp_step - 1)});
}

void cover_attempts(VersionVector& seen, const WriteName& name) {
  seen.add(trace_of_first(name));
  if (is_planted("first attempt stays")) return;
  seen.add(dot_of_attempt({.high = name.request_high(), .low = number_of(name, 0)}));
}

void cover_attempts_of(VersionVector& seen, const Record& record, const Sibling& sibling) {
  // The id of another write may be any number, but its high half is then no actor of the record.
  const Dot own = dot_of_attempt(sibling.request);
  if (is_trace({own.actor, own.sequence}) && record.context.sequence(own.actor) != 0) {
    cover_attempts(seen, name_in(sibling.request));
  }
}

Dot window_trace(std::uint64_t until_ms) {
  return {.actor = actor_of_windows, .sequence = trace_bit + (until_ms << 16 | UINT16_MAX)};
}

Timestamp end_of_windows(const VersionVector& context) {
  return {context.sequence(actor_of_windows) % trace_bit};
}

VersionVector seen_by_reader(const Record& record) {
  if (std::ranges::none_of(record.context.entries(), is_trace)) return record.context;
  VersionVector seen = without_entries(record.context, [&](const VersionVector::Entry& entry) {
    return is_trace(entry) && entry.first != actor_of_windows &&
           !is_trace_of_sibling(entry, record);
  });
  for (const Sibling& sibling : record.siblings) cover_attempts_of(seen, record, sibling);
  return seen;
}

}  // namespace coterie
