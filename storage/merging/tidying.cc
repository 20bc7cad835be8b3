#include "storage/merging/tidying.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"
#include "base/planted.h"
#include "base/wire/merging_limits.h"
#include "storage/merging/draft.h"

namespace coterie::merging {
namespace {

/// One round seals at most this many counters of a map. Their number is the low part of a dot.
constexpr std::size_t seals_a_round = 4095;

bool is_seal(const Sibling& sibling) {
  return element_of(sibling).kind == ElementKind::seal;
}

/// Returns true for a cancel or a seal, also in an outline.
bool is_trace(const Sibling& sibling) {
  return sibling.is_delete && sibling.timestamp == Timestamp{};
}

/// Returns the dot of the first element that the work makes.
Dot first_dot(const Record& record, const Due& work, Generation generation) {
  if (work.what == wire::Purging::expire) return {.actor = ActorId{work.digest}, .sequence = 1};
  // Two rounds may run at once under one generation. The digest keeps their seals apart.
  const std::uint64_t of_round = generation.value << 24 | (work.digest & 4095) << 12 | 1;
  if (work.what == wire::Purging::seal) return {.actor = sealing_actor, .sequence = of_round};
  // Owners may fold the same seals in different rounds. Their shares must get the same dots, or a
  // later fold of another counter would cover each owner's share with the other's context.
  const auto seal = std::ranges::find_if(record.siblings, is_seal);
  check(seal != record.siblings.end(), "a record that is due for a fold has a seal");
  return {.actor = folding_actor,
          .sequence = is_planted("fold dots by round") ? of_round : seal->dot.sequence};
}

bool needs_seal(const Chains& chains) {
  return chains.size() > limits::chains_a_counter || !std::ranges::all_of(chains, &Chain::is_live);
}

Bytes listed(const Chains& chains) {
  std::vector<Dot> ids;
  for (const Chain& chain : chains) ids.push_back(chain.id);
  return encode_chains(ids);
}

/// Visits the counters that a seal or a fold works on.
void for_each_due(Draft& draft, wire::Purging what,
                  const std::function<void(const Cell&, const Chains&)>& visit) {
  std::size_t visited = 0;
  for (const Scope scope : {Scope::key, Scope::map}) {
    draft.for_each_cell(scope, [&](const Cell& cell) {
      if (visited == seals_a_round) return;
      if (what == wire::Purging::fold && newest(cell, ElementKind::seal) == nullptr) return;
      const Chains chains = chains_in(cell);
      if (what == wire::Purging::seal && !needs_seal(chains)) return;
      ++visited;
      visit(cell, chains);
    });
  }
}

/// Returns true for a seal, and for the shares and cancels of its chains.
bool is_folded(const Element& element, const Chains& chains) {
  if (element.kind == ElementKind::seal) return true;
  if (!is_of_counter(element.kind)) return false;
  return std::ranges::lower_bound(chains, tally_of(element).chain, {}, &Chain::id)->is_sealed;
}

/// Returns 0 if no counter needs this work.
std::uint64_t digest_of_work(Draft& draft, wire::Purging what) {
  Bytes subject;
  ByteWriter writer(subject);
  for_each_due(draft, what, [&](const Cell& cell, const Chains& chains) {
    if (what == wire::Purging::seal) {
      return writer.sized(encode_element(cell.front().slot, ElementKind::seal, listed(chains)));
    }
    for (const Element& element : cell) {
      if (!is_folded(element, chains)) continue;
      writer.u64(element.sibling->dot.actor.value);
      writer.varint(element.sibling->dot.sequence);
      writer.sized(element.sibling->value);
    }
  });
  return subject.empty() ? 0 : std::max<std::uint64_t>(1, hash64(subject));
}

void fold(Draft& draft, const Cell& cell, const Chains& chains) {
  Tally sum{.chain = newest(cell, ElementKind::seal)->sibling->dot};
  Timestamp latest;
  for (const Chain& chain : chains) {
    if (!chain.is_sealed || !chain.is_live()) continue;
    sum.step = 1;
    sum.total += chain.value();
    if (!is_planted("fold forgets time")) latest = std::max(latest, chain.written);
  }
  for (const Element& element : cell) {
    if (is_folded(element, chains)) draft.drop(element);
  }
  if (sum.step != 0) draft.add(cell.front().slot, ElementKind::share, encode_tally(sum), 0, latest);
}

}  // namespace

std::optional<Due> due(const Record& record, std::uint64_t expired_ms) {
  Draft draft(record);
  if (draft.expire(expired_ms)) return Due{.what = wire::Purging::expire, .digest = digest(record)};
  // digest_of_work() sorts the elements, so call it at most once.
  if (std::ranges::none_of(record.siblings, &Sibling::is_delete)) return std::nullopt;
  const bool has_seal = std::ranges::any_of(record.siblings, is_seal);
  const auto what = has_seal ? wire::Purging::fold : wire::Purging::seal;
  const std::uint64_t work = digest_of_work(draft, what);
  if (work == 0) return std::nullopt;
  return Due{.what = what, .digest = work};
}

bool is_urgent(const Record& record) {
  return record.siblings.size() >= traces_of_urgent_key &&
         std::cmp_greater_equal(std::ranges::count_if(record.siblings, is_trace),
                                traces_of_urgent_key);
}

bool may_be_due(const Record& outline, std::uint64_t expired_ms) {
  std::set<ActorId> counting;
  for (const Sibling& sibling : outline.siblings) {
    if (sibling.expires_ms != 0 && sibling.expires_ms <= expired_ms) return true;
    if (is_trace(sibling)) return true;
    if (sibling.is_delete) counting.insert(sibling.dot.actor);
  }
  return counting.size() > limits::chains_a_counter;
}

std::optional<Bytes> tidied(BytesView key, const Record& record, const Due& work,
                            Generation generation) {
  const Dot first = first_dot(record, work, generation);
  if (record.context.covers(first)) return std::nullopt;
  // A trim may have forgotten the later seal, but the dots of its fold would block this one's.
  if (work.what == wire::Purging::seal && !is_planted("late seal") &&
      record.context.sequence(folding_actor) >= first.sequence) {
    return std::nullopt;
  }
  Draft draft(record, {.first = first});
  if (work.what == wire::Purging::expire) {
    draft.expire(UINT64_MAX);
  } else {
    for_each_due(draft, work.what, [&](const Cell& cell, const Chains& chains) {
      if (work.what == wire::Purging::fold) return fold(draft, cell, chains);
      draft.add(cell.front().slot, ElementKind::seal, listed(chains));
    });
  }
  return encode_record(key, draft.record());
}

}  // namespace coterie::merging
