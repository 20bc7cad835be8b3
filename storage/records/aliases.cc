#include "storage/records/aliases.h"

#include <algorithm>

#include "base/limits.h"

namespace coterie {
namespace {

/// The distance between two aliases. Restores and tests use small numbers as actors.
constexpr std::uint64_t alias_stride = std::uint64_t{1} << 32;

}  // namespace

bool is_alias_of(ActorId actor, ActorId alias) {
  const std::uint64_t distance = alias.value - actor.value;
  return distance % alias_stride == 0 && distance / alias_stride < aliases_most;
}

std::uint64_t highest_of_aliases(const VersionVector& context, ActorId actor) {
  std::uint64_t highest = 0;
  for (const auto& [other, sequence] : context.entries()) {
    if (is_alias_of(actor, other)) highest = std::max(highest, sequence);
  }
  return highest;
}

std::optional<ActorId> free_alias(const Record& record, const VersionVector& seen, ActorId actor) {
  const bool has_room = record.context.size() < aliases_most;
  for (std::uint64_t i = 0; i < aliases_most; ++i) {
    const ActorId alias{actor.value + i * alias_stride};
    const std::uint64_t last = record.context.sequence(alias);
    if (last == 0 ? has_room || i == 0 : last <= seen.sequence(alias)) return alias;
  }
  // This is only the second choice. An owner that lags would drop an overwritten value before it
  // has the write that has replaced it, and a read below the bucket's R would then show neither.
  for (std::uint64_t i = 0; i < aliases_most; ++i) {
    const ActorId alias{actor.value + i * alias_stride};
    const auto is_unseen = [&](const Sibling& sibling) {
      return sibling.dot.actor == alias && !seen.covers(sibling.dot);
    };
    if (std::ranges::none_of(record.siblings, is_unseen)) return alias;
  }
  return std::nullopt;
}

ClientContext context_after_retry(const Record& record, const ClientContext& before, const Dot& dot,
                                  Timestamp timestamp, Resolver resolver) {
  ClientContext out = context_after(record, before, dot, timestamp, resolver);
  // If no earlier dot of its actor is a sibling, a context that covers `dot` hides nothing.
  const auto first = std::ranges::find(record.siblings, dot.actor,
                                       [](const Sibling& sibling) { return sibling.dot.actor; });
  const bool is_first = first != record.siblings.end() && first->dot == dot;
  const bool fits = out.seen.size() < limits::context_actors;
  if (resolver == Resolver::siblings && is_first && fits) out.seen.add(dot);
  name_write(out.seen, dot);
  return out;
}

}  // namespace coterie
