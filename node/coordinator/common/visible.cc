#include "node/coordinator/common/visible.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "storage/merging/values.h"
#include "storage/records/attempt_traces.h"
#include "storage/records/versions.h"

namespace coterie::coordinator {

namespace {

bool is_seen(const Sibling& sibling, WallTime now) {
  return !sibling.is_delete &&
         (sibling.expires_ms == 0 || sibling.expires_ms > milliseconds_of(now));
}

wire::SiblingView view(const Sibling& sibling) {
  return {.value = sibling.value, .timestamp = sibling.timestamp, .expires_ms = sibling.expires_ms};
}

}  // namespace

wire::SiblingViews visible(const Record& record, Resolver resolver, WallTime now, Bytes& room) {
  wire::SiblingViews seen;
  if (record.siblings.empty()) return seen;
  if (resolver == Resolver::merge) return merging::shown_value(record, milliseconds_of(now), room);
  if (resolver == Resolver::lww) {
    const auto winner = std::ranges::max_element(record.siblings, {}, [](const Sibling& sibling) {
      return std::tuple(sibling.timestamp, sibling.dot);
    });
    if (is_seen(*winner, now)) seen.push_back(view(*winner));
    return seen;
  }
  seen.reserve(record.siblings.size());
  for (const Sibling& sibling : record.siblings) {
    if (is_seen(sibling, now)) seen.push_back(view(sibling));
  }
  return seen;
}

wire::SiblingViews backed_up(const Record& record, Resolver resolver, WallTime now,
                             std::deque<Bytes>& room) {
  if (resolver == Resolver::merge) return merging::all_values(record, milliseconds_of(now), room);
  return visible(record, resolver, now, room.emplace_back());
}

Bytes context_of(BytesView key, const Record& record) {
  return encode_context(key,
                        {.seen = seen_by_reader(record), .greatest = greatest_timestamp(record)});
}

Bytes context_of_read(BytesView key, const Record& record, Resolver resolver, const Now& now) {
  if (now.trusted_until == WallTime::max() || resolver != Resolver::siblings) {
    return context_of(key, record);
  }
  ClientContext out{.seen = {}, .greatest = greatest_timestamp(record)};
  const VersionVector all = seen_by_reader(record);
  for (const auto& [actor, sequence] : all.entries()) {
    Dot last{.actor = actor, .sequence = sequence};
    for (const Sibling& sibling : record.siblings) {
      const bool is_hidden =
          std::cmp_greater(sibling.expires_ms, now.trusted_until.time_since_epoch().count()) &&
          std::cmp_less_equal(sibling.expires_ms, now.wall.time_since_epoch().count());
      if (!is_hidden) continue;
      if (sibling.dot.actor == actor)
        last.sequence = std::min(last.sequence, sibling.dot.sequence - 1);
      if (dot_of_attempt(sibling.request).actor == actor) last.sequence = 0;
    }
    if (last.sequence != 0) out.seen.add(last);
  }
  return encode_context(key, out);
}

}  // namespace coterie::coordinator
