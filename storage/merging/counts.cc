#include "storage/merging/counts.h"

#include <algorithm>
#include <tuple>
#include <vector>

#include "base/planted.h"
#include "base/wire/merging.h"
#include "storage/records/versions.h"

namespace coterie::merging {
namespace {

/// `seen` lacks the chain's share. Returns true if it also lacks every other addition since the
/// chain's last cancel.
bool is_wholly_unseen(const Chain& chain, const Element& share, const VersionVector& seen) {
  // A fold's share has another actor than its chain. It does not say which additions it sums up.
  if (share.sibling->dot.actor != chain.id.actor) return false;
  return !seen.covers(chain.id) || chain.share.step == chain.cancel.step + 1;
}

}  // namespace

Chains chains_in(const Cell& cell) {
  Chains chains;
  for (const Element& element : cell) {
    if (element.kind != ElementKind::share && element.kind != ElementKind::cancel) continue;
    const Tally tally = tally_of(element);
    auto chain = std::ranges::lower_bound(chains, tally.chain, {}, &Chain::id);
    if (chain == chains.end() || chain->id != tally.chain) {
      const auto place = chain - chains.begin();
      chains.insert(chain, Chain{.id = tally.chain});
      chain = chains.begin() + place;
    }
    Tally& known = element.kind == ElementKind::share ? chain->share : chain->cancel;
    if (tally.step == known.step && is_planted("equal tallies add up")) known.total += tally.total;
    if (tally.step <= known.step) continue;
    known = tally;
    if (element.kind == ElementKind::share) chain->written = element.sibling->timestamp;
  }
  for (const Element& element : cell) {
    if (element.kind != ElementKind::seal) continue;
    const std::vector<Dot> sealed = chains_of(element);
    for (Chain& chain : chains) chain.is_sealed |= std::ranges::binary_search(sealed, chain.id);
  }
  return chains;
}

const Element* newest(const Cell& cell, ElementKind kind) {
  const auto rank = [](const Element& element) {
    return std::tuple(element.sibling->timestamp, element.sibling->dot);
  };
  const Element* out = nullptr;
  for (const Element& element : cell) {
    if (element.kind == kind && (out == nullptr || rank(element) > rank(*out))) out = &element;
  }
  return out;
}

std::optional<Total> count_of(const Cell& cell, const Chains& chains) {
  if (std::ranges::none_of(chains, &Chain::is_live)) return std::nullopt;
  const Element* text = newest(cell, ElementKind::text);
  Total count = text == nullptr ? 0 : whole_number(text->body).value_or(0);
  for (const Chain& chain : chains) count += chain.value();
  return count;
}

Cell seen_part(const Cell& cell, const VersionVector& seen) {
  const Chains chains = chains_in(cell);
  std::vector<Dot> staying;
  for (const Element& share : cell) {
    if (share.kind != ElementKind::share || seen.covers(share.sibling->dot)) continue;
    if (is_planted("unseen shares cancelled")) continue;
    const Chain& chain = *std::ranges::lower_bound(chains, tally_of(share).chain, {}, &Chain::id);
    // A removal also cancels what a concurrent fold makes of the sealed chains.
    if (chain.is_sealed && !is_planted("sealed chains split")) return {};
    if (!is_wholly_unseen(chain, share, seen)) return {};
    staying.push_back(chain.id);
  }
  std::ranges::sort(staying);
  Cell out;
  for (const Element& element : cell) {
    const bool is_tally = element.kind == ElementKind::share || element.kind == ElementKind::cancel;
    const bool stays = is_tally
                           ? std::ranges::binary_search(staying, tally_of(element).chain)
                           : !is_of_counter(element.kind) && !overwrites(seen, *element.sibling);
    if (!stays) out.push_back(element);
  }
  return out;
}

std::int64_t saturated(Total count) {
  return static_cast<std::int64_t>(std::clamp<Total>(count, INT64_MIN, INT64_MAX));
}

}  // namespace coterie::merging
