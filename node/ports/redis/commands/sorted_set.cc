#include "node/ports/redis/commands/sorted_set.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/codec.h"
#include "base/text/text.h"
#include "node/ports/redis/commands/members.h"
#include "node/registers/large_change_limits.h"

namespace coterie::redis {

std::optional<double> SortedSet::score(BytesView name) const {
  const auto value = elements_.find(member_key(name));
  return value ? std::optional(decode_score(*value)) : std::nullopt;
}

Scored SortedSet::element(std::size_t index) const {
  ByteReader key(elements_.at(index).key);
  key.u8();
  return {.score = decode_score(key.raw(8)), .name = key.raw(key.left())};
}

std::vector<Scored> SortedSet::read(Slice ranks, End from) const {
  const std::size_t half = size();
  elements_.want(half + ranks.first, ranks.count);
  std::vector<Scored> members;
  for (std::size_t i = ranks.first; i < std::min(ranks.end(), size()); ++i) {
    members.push_back(element(half + i));
  }
  if (from == End::back) std::ranges::reverse(members);
  return members;
}

std::size_t SortedSet::rank(const Scored& member) const {
  const std::size_t half = size();
  return std::clamp(elements_.position(rank_key(member.score, member.name)), half, 2 * half) - half;
}

void SortedSet::put(const Scored& member) {
  if (const auto old = score(member.name)) {
    elements_.remove(rank_key(*old, member.name));
  }
  elements_.put(member_key(member.name), encode_score(member.score));
  elements_.put(rank_key(member.score, member.name), {});
}

void SortedSet::fill(std::vector<Scored> members) {
  fill_names(members);
  std::sort(members.begin(), members.end());
  Elements::Filler filler(elements_);
  for (const Scored& member : members) filler.add(rank_key(member.score, member.name), {});
}

/// Adds the elements that find these members by their names.
void SortedSet::fill_names(std::span<const Scored> members) {
  std::vector<BytesView> names;
  names.reserve(members.size());
  for (const Scored& member : members) names.push_back(member.name);
  Elements::Filler filler(elements_);
  for (const std::size_t index : stored_order(names)) {
    filler.add(member_key(names[index]), encode_score(members[index].score));
  }
}

bool SortedSet::remove(BytesView name) {
  const auto old = score(name);
  if (!old) return false;
  elements_.remove(rank_key(*old, name));
  return elements_.remove(member_key(name));
}

void SortedSet::remove(Slice ranks) {
  if (ranks.count == 0) return;
  const std::size_t half = size();
  if (ranks.count == half) return elements_.remove_at(0, 2 * half);
  // If many members go, it is quicker to write the names of the others anew. But that counts as
  // growth.
  const std::size_t kept_count = half - ranks.count;
  if (ranks.count > 1000 + half / 8 && kept_count <= limits::large_change_elements / 2 &&
      elements_.has_room()) {
    std::vector<Scored> kept = read({.first = 0, .count = ranks.first}, End::front);
    const auto rest = read({.first = ranks.end(), .count = half - ranks.end()}, End::front);
    kept.insert(kept.end(), rest.begin(), rest.end());
    elements_.remove_at(half + ranks.first, ranks.count);
    elements_.remove_at(0, half);
    return fill_names(kept);
  }
  const std::vector<Scored> members = read(ranks, End::front);
  elements_.remove_at(half + ranks.first, ranks.count);
  for (const Scored& member : members) elements_.remove(member_key(member.name));
}

void answer_scored(Reply& reply, std::span<const Scored> members, bool with_scores) {
  const bool has_pairs = with_scores && reply.version() == Version::resp3;
  reply.array(members.size() * (with_scores && !has_pairs ? 2 : 1));
  for (const Scored& member : members) {
    if (has_pairs) reply.array(2);
    reply.bulk(member.name);
    if (with_scores) reply.number(member.score);
  }
}

void store_scored(Invocation& call, std::vector<Scored> members) {
  const std::size_t count = members.size();
  const bool existed = call.data.remove(call.words[1]);
  SortedSet destination(call.data.open(call.words[1], Type::sorted_set));
  destination.fill(std::move(members));
  call.notify_result(EventClass::sorted_set, lower_case(call.words[0]), call.words[1], existed);
  call.reply.count(count);
}

}  // namespace coterie::redis
