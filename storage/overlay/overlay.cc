#include "storage/overlay/overlay.h"

#include <algorithm>
#include <new>

#include "base/check.h"
#include "base/hash.h"
#include "base/limits.h"
#include "storage/key_order.h"
#include "storage/table/table.h"

namespace coterie {

namespace {

constexpr std::size_t filter_from_records = 8192;

/// Returns the mask of the three bits that a key sets in one word of the Bloom filter. The high
/// bits of the key's hash select these bits, and the low bits select the word.
std::uint64_t filter_bits(std::uint64_t hash) {
  constexpr unsigned bits = 6;
  std::uint64_t mask = 0;
  for (unsigned i = 1; i <= 3; ++i) mask |= std::uint64_t{1} << (hash >> (64 - i * bits) & 63);
  return mask;
}

/// Iterates in order over a key range of up to two overlays. If both contain a key, the newer
/// overlay's entry wins.
template <ScanOrder order>
class OverlayCursor {
 public:
  OverlayCursor(const Overlay* newer, const Overlay* older, Space space, BytesView from,
                BytesView to)
      : end_(ascends ? to : from) {
    const auto start = [&](const EntryTree& tree) {
      return ascends ? tree.lower_bound(from) : tree.last_below(to);
    };
    if (newer != nullptr) newer_ = start(newer->entries(space));
    if (older != nullptr) older_ = start(older->entries(space));
    choose();
  }

  /// Returns the current entry, or null at the end of the range.
  [[nodiscard]] const OverlayEntry* current() const { return current_; }

  void advance() {
    const auto* older = older_.entry();
    if (older != nullptr && older->key() == current_->key()) step(older_);
    if (newer_.entry() == current_) step(newer_);
    choose();
  }

 private:
  static constexpr bool ascends = order == ScanOrder::ascending;

  static void step(EntryTree::Cursor& cursor) { ascends ? cursor.advance() : cursor.retreat(); }

  void choose() {
    const auto* newer = newer_.entry();
    const auto* older = older_.entry();
    const bool is_older =
        newer == nullptr || (older != nullptr && comes_before<order>(older->key(), newer->key()));
    current_ = is_older ? older : newer;
    if (current_ != nullptr && !end_.empty() && is_key_below(current_->key(), end_) != ascends) {
      current_ = nullptr;
    }
  }

  EntryTree::Cursor newer_;
  EntryTree::Cursor older_;
  BytesView end_;  // the bound of the range at which the cursor stops; empty if there is none
  const OverlayEntry* current_ = nullptr;
};

template <ScanOrder order>
Result<void> scan_layers(const Overlay* newer, const Overlay* older, const TableView& table,
                         Space space, BytesView from, BytesView to, const Store::Visitor& visit) {
  OverlayCursor<order> cursor(newer, older, space, from, to);
  bool goes_on = true;
  // Visits the overlays' entries as far as `key`, or all remaining entries if `key` is null.
  // Returns true if an overlay has an entry for `key` itself. The table's entry for this key is
  // then outdated.
  const auto show_before = [&](const BytesView* key) {
    while (goes_on) {
      const auto* entry = cursor.current();
      if (entry == nullptr || (key != nullptr && comes_before<order>(*key, entry->key())))
        return false;
      const bool is_same = key != nullptr && *key == entry->key();
      const auto value = entry->value();
      goes_on = value ? visit(entry->key(), *value) : table.may_pass(entry->key());
      cursor.advance();
      if (is_same) return true;
    }
    return false;
  };
  auto scanned = table.scan_in(order, space, from, to, [&](BytesView key, BytesView value) {
    const bool is_hidden = show_before(&key);
    if (goes_on && !is_hidden) goes_on = visit(key, value);
    return goes_on;
  });
  if (!scanned) return scanned;
  const BytesView unread = table.unread();
  show_before(unread.empty() ? nullptr : &unread);
  return {};
}

}  // namespace

void Overlay::apply(LogPosition position, Space space, BytesView key,
                    std::optional<BytesView> value) {
  check(position >= last_, "an overlay is filled in the log's order");
  last_ = position;
  entry_for(index_of(space), key).set(arena_, position, value);
}

void Overlay::apply(LogPosition position, Write& write) {
  check(position >= last_, "an overlay is filled in the log's order");
  last_ = position;
  OverlayEntry& entry = entry_for(index_of(write.space), write.key);
  if (!write.value || write.value->size() < limits::adopted_value_bytes) {
    entry.set(arena_, position, write.value);
  } else {
    entry.adopt(arena_, position, std::move(*write.value));
  }
  if (write.is_streamed) entry.mark_streamed();
}

OverlayEntry& Overlay::entry_for(std::size_t space, BytesView key) {
  const auto found = trees_[space].find_or_make(arena_, key);
  if (!found.is_new) return *found.entry;
  records_ += 1;
  if (filter_ != nullptr) {
    note(hash64(key));
  } else if (records_ == filter_from_records) {
    make_filter();
  }
  return *found.entry;
}

void Overlay::make_filter() {
  filter_ = new (arena_.allocate(sizeof(Filter))) Filter();
  for (const auto& tree : trees_) {
    for (auto at = tree.begin(); const auto* entry = at.entry(); at.advance()) {
      note(hash64(entry->key()));
    }
  }
}

void Overlay::note(std::uint64_t hash) {
  (*filter_)[hash % filter_->size()] |= filter_bits(hash);
}

void Overlay::merge(const Overlay& newer) {
  check(newer.is_empty() || newer.last_ >= last_, "overlays are merged in the log's order");
  for (std::size_t space = 0; space < spaces; ++space) {
    for (auto at = newer.trees_[space].begin(); const auto* entry = at.entry(); at.advance()) {
      OverlayEntry& own = entry_for(space, entry->key());
      own.set(arena_, entry->position(), entry->value());
      if (entry->is_streamed()) own.mark_streamed();
    }
  }
  last_ = std::max(last_, newer.last_);
}

const OverlayEntry* Overlay::find(Space space, BytesView key) const {
  if (filter_ != nullptr) {
    const auto hash = hash64(key);
    const auto bits = filter_bits(hash);
    if (((*filter_)[hash % filter_->size()] & bits) != bits) return nullptr;
  }
  return trees_[index_of(space)].find(key);
}

const EntryTree& Overlay::entries(Space space) const {
  return trees_[index_of(space)];
}

Result<void> scan_merged(const Overlay* newer, const Overlay* older, const TableView& table,
                         Space space, BytesView from, BytesView to, const Store::Visitor& visit,
                         ScanOrder order) {
  using enum ScanOrder;
  return order == ascending ? scan_layers<ascending>(newer, older, table, space, from, to, visit)
                            : scan_layers<descending>(newer, older, table, space, from, to, visit);
}

}  // namespace coterie
