#include "storage/merging/draft.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "storage/records/versions.h"

namespace coterie::merging {
namespace {

constexpr std::size_t searches_without_index = 24;

}  // namespace

Draft::Draft(const Record& record, const Author& author)
    : before_(record), author_(author), next_(author.first) {
  entries_.reserve(record.siblings.size() + 2);
  for (const Sibling& sibling : record.siblings) take(sibling);
  drop_spent_tallies();
  if (author.is_repetition && !is_planted("attempts not adopted")) adopt_earlier_attempts();
  was_deleted_ = !record.context.is_empty() && !has_values(Scope::key) && !has_values(Scope::set) &&
                 !has_values(Scope::map);
}

std::size_t Draft::place_of(Scope scope) {
  return std::min<std::size_t>(std::to_underlying(scope), 4);
}

void Draft::take(const Sibling& sibling) {
  const Element element = element_of(sibling);
  if (!index_.empty()) index_.emplace(element.slot, entries_.size());
  entries_.push_back({.element = element});
  Size& size = sizes_[place_of(element.slot.scope)];
  ++size.elements;
  size.values += element.is_value() ? 1U : 0U;
  size.bytes += sibling.value.size();
}

/// Drops the parts of counters that no longer affect any count:
/// - A share that a cancel covers. Such a share remains if a delete was concurrent with a fold.
/// - The cancels of one of the author's own chains, if that chain has no share left.
void Draft::drop_spent_tallies() {
  const auto is_cancel = [](const Entry& entry) {
    return entry.element.kind == ElementKind::cancel;
  };
  if (std::ranges::none_of(entries_, is_cancel)) return;
  struct Share {
    Tally tally;
    const Entry* entry = nullptr;
  };
  const auto chain_of = [](const Share& share) { return share.tally.chain; };
  SmallVector<Share, 4> shares;
  for (const Entry& entry : entries_) {
    if (entry.element.kind == ElementKind::share)
      shares.push_back({tally_of(entry.element), &entry});
  }
  std::ranges::sort(shares, {}, chain_of);
  SmallVector<Element, 4> own;
  for (const Entry& entry : entries_) {
    if (!is_cancel(entry)) continue;
    const Tally cancel = tally_of(entry.element);
    if (may_end(cancel.chain)) own.push_back(entry.element);
    for (const Share& share : std::ranges::equal_range(shares, cancel.chain, {}, chain_of)) {
      if (share.entry->is_dropped || is_planted("cancelled share stays")) continue;
      if (share.tally.step <= cancel.step) drop(share.entry->element);
    }
  }
  shares.erase_if([](const Share& share) { return share.entry->is_dropped; });
  for (const Element& cancel : own) {
    const bool is_live = std::ranges::binary_search(shares, tally_of(cancel).chain, {}, chain_of);
    if (is_live ? is_planted("live chain ended") : !is_planted("ended chain goes on")) {
      drop(cancel);
    }
  }
}

/// The new context will overwrite what the earlier attempts have written, wherever it lies. But an
/// attempt has also dropped old elements. So those of its elements that are here must stay.
void Draft::adopt_earlier_attempts() {
  for (std::size_t i = 0; i < before_.siblings.size(); ++i) {
    const Element element = entries_[i].element;
    const RequestId& request = element.sibling->request;
    if (request.high != author_.request.high || request.low >= author_.request.low) continue;
    if (request.is_zero() || entries_[i].is_dropped) continue;
    drop(element);
    // An attempt may only have renewed the expiry, which must not make it the newest.
    const bool is_expiry = element.kind == ElementKind::expiry;
    add(element.slot, element.kind, element.body, element.sibling->expires_ms,
        is_expiry ? element.sibling->timestamp : author_.timestamp);
  }
}

std::optional<ValueType> Draft::type() {
  if (has_values(Scope::map)) return ValueType::map;
  if (has_values(Scope::set)) return ValueType::set;
  if (!has_values(Scope::key)) return std::nullopt;
  return newest(cell({}), ElementKind::share) != nullptr ? ValueType::counter : ValueType::text;
}

std::uint64_t Draft::expires_ms() {
  const Cell expiries = cell({.scope = Scope::expiry});
  const Element* expiry = newest(expiries, ElementKind::expiry);
  return expiry == nullptr ? 0 : expiry->sibling->expires_ms;
}

Cell Draft::cell(const Slot& slot) {
  Cell out;
  if (size(slot.scope).elements == 0) return out;
  if (searches_++ < searches_without_index) {
    for (const Entry& entry : entries_) {
      if (!entry.is_dropped && entry.element.slot == slot) out.push_back(entry.element);
    }
    return out;
  }
  for (std::size_t i = index_.empty() ? 0 : entries_.size(); i < entries_.size(); ++i) {
    index_.emplace(entries_[i].element.slot, i);
  }
  for (auto [at, end] = index_.equal_range(slot); at != end;) {
    if (entries_[at->second].is_dropped) {
      at = index_.erase(at);
    } else {
      out.push_back(entries_[at++->second].element);
    }
  }
  return out;
}

void Draft::for_each_cell(Scope scope, const std::function<void(const Cell&)>& visit) {
  if (size(scope).elements == 0) return;
  visits_ += entries_.size();
  std::vector<std::pair<BytesView, std::size_t>> order;
  order.reserve(size(scope).elements);
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    const Slot& slot = entries_[i].element.slot;
    if (!entries_[i].is_dropped && slot.scope == scope) order.emplace_back(slot.name, i);
  }
  std::ranges::sort(order);
  for (std::size_t i = 0; i < order.size();) {
    Cell same;
    for (const BytesView name = order[i].first; i < order.size() && order[i].first == name; ++i) {
      same.push_back(entries_[order[i].second].element);
    }
    visit(same);
  }
}

void Draft::add(const Slot& slot, ElementKind kind, BytesView body, std::uint64_t expires_ms,
                Timestamp timestamp) {
  Added& added = added_.emplace_front();
  added.value = encode_element(slot, kind, body);
  added.sibling = {.dot = next_,
                   .timestamp = timestamp,
                   .expires_ms = expires_ms,
                   .request = is_of_counter(kind) ? RequestId{} : author_.request,
                   .is_delete = is_of_counter(kind),
                   .value = added.value};
  ++next_.sequence;
  take(added.sibling);
}

void Draft::drop(const Element& element) {
  const Sibling* old = before_.siblings.data();
  const bool is_old = !std::less()(element.sibling, old) &&
                      std::less()(element.sibling, old + before_.siblings.size());
  const std::size_t place =
      is_old ? static_cast<std::size_t>(element.sibling - old)
             : before_.siblings.size() + (element.sibling->dot.sequence - author_.first.sequence);
  entries_[place].is_dropped = true;
  Size& size = sizes_[place_of(element.slot.scope)];
  --size.elements;
  size.values -= element.is_value() ? 1U : 0U;
  size.bytes -= element.sibling->value.size();
}

void Draft::drop(const Cell& cell, ElementKind kind) {
  for (const Element& element : cell) {
    if (element.kind == kind) drop(element);
  }
}

void Draft::cancel(const Cell& cell) {
  if (newest(cell, ElementKind::share) == nullptr) return;
  const Slot& slot = cell.front().slot;
  // Old cancels get new dots, too. A concurrent fold drops the old ones, but their chains may go
  // on.
  drop(cell, ElementKind::share);
  if (!is_planted("old cancels kept")) drop(cell, ElementKind::cancel);
  if (is_planted("no cancels")) return;
  for (const Chain& chain : chains_in(cell)) {
    if (may_end(chain.id) || (!chain.is_live() && is_planted("old cancels kept"))) continue;
    add(slot, ElementKind::cancel, encode_tally(chain.last()));
  }
  if (is_planted("delete ignores seals")) return;
  for (const Element& seal : cell) {
    if (seal.kind != ElementKind::seal) continue;
    add(slot, ElementKind::cancel, encode_tally({.chain = seal.sibling->dot, .step = 1}));
    drop(seal);
  }
}

bool Draft::expire(std::uint64_t now_ms) {
  const std::uint64_t end_ms = expires_ms();
  if (end_ms == 0 || end_ms > now_ms) return drop_lone_expiry();
  const Cell expiries = cell({.scope = Scope::expiry});
  const Timestamp set_at = newest(expiries, ElementKind::expiry)->sibling->timestamp;
  const auto is_later = [&](const Element& element) {
    if (is_planted("expiry ends later writes")) return false;
    const Timestamp written = element.sibling->timestamp;
    return element.is_value() && written.wall_ms() >= end_ms && written > set_at;
  };
  for (const Scope scope : {Scope::key, Scope::set, Scope::map}) {
    for_each_cell(scope, [&](const Cell& same) {
      // A counter stays or goes as a whole, because a fold does not keep the time of each share.
      bool has_later_share = false;
      for (const Element& element : same) {
        if (element.kind == ElementKind::share) has_later_share |= is_later(element);
        if (!is_of_counter(element.kind) && !is_later(element)) drop(element);
      }
      if (has_later_share) return;
      is_planted("expiry without cancels") ? drop(same, ElementKind::share) : cancel(same);
    });
  }
  drop(expiries, ElementKind::expiry);
  return true;
}

bool Draft::drop_lone_expiry() {
  const bool has_value = has_values(Scope::key) || has_values(Scope::set) || has_values(Scope::map);
  if (has_value || size(Scope::expiry).elements == 0) return false;
  drop(cell({.scope = Scope::expiry}), ElementKind::expiry);
  return true;
}

Dot Draft::last_dot() const {
  return {.actor = next_.actor, .sequence = std::max(author_.first.sequence, next_.sequence - 1)};
}

Record Draft::record() const {
  Record out{.context = before_.context, .optional_fields = before_.optional_fields};
  out.context.add(last_dot());
  if (author_.is_repetition && !is_planted("attempts stay")) {
    out.context.add(dot_of_attempt({.high = author_.request.high, .low = author_.request.low - 1}));
  }
  out.siblings.reserve(entries_.size());
  const auto keep = [&](std::size_t from, std::size_t to) {
    for (std::size_t i = from; i < to; ++i) {
      if (!entries_[i].is_dropped) out.siblings.push_back(*entries_[i].element.sibling);
    }
  };
  const auto& old = before_.siblings;
  const auto lower = static_cast<std::size_t>(
      std::ranges::lower_bound(old, author_.first, {}, &Sibling::dot) - old.begin());
  keep(0, lower);
  keep(old.size(), entries_.size());
  keep(lower, old.size());
  return out;
}

}  // namespace coterie::merging
