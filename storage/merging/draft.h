#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/wire/merging.h"
#include "storage/merging/counts.h"

namespace coterie::merging {

/// What the new elements of a draft are stamped with.
struct Author {
  Dot first;                 ///< the dot of the first new element; the others follow it
  Timestamp timestamp = {};  ///< must exceed all timestamps in the record
  /// If not zero, a later attempt of this request can replace the new texts and expiries.
  RequestId request = {};
  /// If true, the draft replaces the earlier attempts of `request` (Put::repeats_after_ms).
  bool is_repetition = false;
  /// If true, the draft ends each chain of this actor that has no share left: it drops the chain's
  /// cancels, and the actor never continues the chain. The record must reflect all earlier dots of
  /// the actor.
  bool ends_own_chains = false;
};

/// A record while its elements are dropped and added. It points into the record that it began with.
class Draft {
 public:
  explicit Draft(const Record& record, const Author& author = {});
  Draft(const Draft&) = delete;
  Draft& operator=(const Draft&) = delete;

  /// Returns nullopt if the key has no value. Concurrent writes can give a key several types. It
  /// then shows the first of map, set, counter and text.
  [[nodiscard]] std::optional<ValueType> type();
  [[nodiscard]] bool has_values(Scope scope) const { return size(scope).values != 0; }
  /// Returns true if the key had no value when the draft began, but had been written before.
  [[nodiscard]] bool was_deleted() const { return was_deleted_; }
  /// Returns the newest expiry, or 0 if the key does not expire.
  [[nodiscard]] std::uint64_t expires_ms();
  [[nodiscard]] Cell cell(const Slot& slot);
  /// Visits the cells of a scope by ascending name. `visit` may change the cell that it gets.
  void for_each_cell(Scope scope, const std::function<void(const Cell&)>& visit);
  /// Returns how many elements for_each_cell() has looked at so far.
  [[nodiscard]] std::size_t visits() const { return visits_; }

  struct Size {
    std::size_t elements = 0;
    std::size_t values = 0;  ///< the elements that are values
    std::size_t bytes = 0;   ///< of all elements
  };
  [[nodiscard]] const Size& size(Scope scope) const { return sizes_[place_of(scope)]; }

  [[nodiscard]] Timestamp timestamp() const { return author_.timestamp; }
  [[nodiscard]] Dot next_dot() const { return next_; }
  void add(const Slot& slot, ElementKind kind, BytesView body, std::uint64_t expires_ms = 0) {
    const bool is_timeless = kind == ElementKind::cancel || kind == ElementKind::seal;
    add(slot, kind, body, expires_ms, is_timeless ? Timestamp{} : author_.timestamp);
  }
  void add(const Slot& slot, ElementKind kind, BytesView body, std::uint64_t expires_ms,
           Timestamp timestamp);
  /// `element` must come from cell() or for_each_cell(), and must not have been dropped.
  void drop(const Element& element);
  /// Drops the cell's elements of one kind.
  void drop(const Cell& cell, ElementKind kind);
  /// Takes back the additions that the cell shows. Concurrent additions still count.
  void cancel(const Cell& cell);
  /// Removes what an expiry has ended by `now_ms`. A write from after the expiry stays, because its
  /// coordinator cannot have known of the expiry. Also drops an expiry that has no value left.
  /// Returns true if it has dropped anything.
  bool expire(std::uint64_t now_ms);
  /// Drops the expiry if the key has no value. Returns true if there was one.
  bool drop_lone_expiry();

  /// Returns the changed record, which points into this draft. It has at least one new dot.
  [[nodiscard]] Record record() const;
  [[nodiscard]] Dot last_dot() const;

 private:
  /// The old siblings, and then the new ones, in the order of their dots.
  struct Entry {
    Element element;
    bool is_dropped = false;
  };
  struct Added {
    Bytes value;
    Sibling sibling;
  };

  [[nodiscard]] static std::size_t place_of(Scope scope);
  void take(const Sibling& sibling);
  [[nodiscard]] bool may_end(const Dot& chain) const {
    return author_.ends_own_chains && chain.actor == author_.first.actor;
  }
  void drop_spent_tallies();
  void adopt_earlier_attempts();

  const Record& before_;
  Author author_;
  Dot next_;
  std::vector<Entry> entries_;
  std::forward_list<Added> added_;
  std::array<Size, 5> sizes_{};
  /// The first searches read all entries, because that is quicker than building the index.
  std::size_t searches_ = 0;
  std::multimap<Slot, std::size_t> index_;
  std::size_t visits_ = 0;
  bool was_deleted_ = false;
};

}  // namespace coterie::merging
