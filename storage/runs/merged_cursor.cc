#include "storage/runs/merged_cursor.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"
#include "storage/key_order.h"
#include "storage/runs/key_filter.h"

namespace coterie::runs {

MergedCursor::MergedCursor(Runs runs, const Range& range)
    : range_(range),
      prefix_hash_(shared_prefix_hash(range.space, range.from, range.to)),
      sources_(runs.size()) {
  order_.reserve(runs.size());
  range.order == ScanOrder::ascending ? start<ScanOrder::ascending>(runs)
                                      : start<ScanOrder::descending>(runs);
}

template <ScanOrder order>
void MergedCursor::start(Runs runs) {
  for (std::size_t i = 0; i < runs.size(); ++i) {
    sources_[i].pieces = order == ScanOrder::ascending ? runs[i].pieces_from(range_.from)
                                                       : runs[i].pieces_below(range_.to);
    if (!enter_piece<order>(sources_[i])) continue;
    order_.insert(order_.begin(), &sources_[i]);
    sort_in_front<order>();
  }
}

/// Returns true if the source's cursor is at an entry that the reader wants.
template <ScanOrder order>
bool MergedCursor::is_inside(Source& source, FileCursor::Found found) {
  if (found == FileCursor::Found::damage) result_ = source.cursor->damage();
  if (found != FileCursor::Found::item) return false;
  const bool is_below_end = is_key_below(source.cursor->entry().key, source.end);
  if (is_below_end != (order == ScanOrder::ascending)) return false;
  const bool is_long = ++passed_ > 2 * limits::scan_page_records;
  if (is_long || (range_.reads_ahead && !prefix_hash_)) source.cursor->read_ahead(order);
  return true;
}

/// Moves to the first wanted entry of the source's pieces. Returns false if there is none.
template <ScanOrder order>
bool MergedCursor::enter_piece(Source& source) {
  constexpr bool ascends = order == ScanOrder::ascending;
  for (; result_ && !source.pieces.empty(); source.leave_piece(order)) {
    const Piece& piece = source.piece(order);
    if (ascends ? !range_.to.empty() && piece.from >= range_.to : piece.to <= range_.from) break;
    if (prefix_hash_ && !piece.file->may_hold(*prefix_hash_)) continue;
    const BytesView from = std::max<BytesView>(piece.from, range_.from);
    const BytesView to = range_.to.empty() ? piece.to : std::min<BytesView>(piece.to, range_.to);
    source.end = ascends ? to : from;
    FileCursor& cursor = source.cursor.emplace(*piece.file);
    if (is_inside<order>(source, ascends ? cursor.seek(from) : cursor.seek_below(to))) return true;
  }
  return false;
}

template <ScanOrder order>
bool MergedCursor::advance(Source& source) {
  const auto found =
      order == ScanOrder::ascending ? source.cursor->next() : source.cursor->previous();
  if (is_inside<order>(source, found)) return true;
  source.leave_piece(order);
  return enter_piece<order>(source);
}

/// Moves the first source back to its place. It seldom goes far, because the oldest run has most of
/// the keys.
template <ScanOrder order>
void MergedCursor::sort_in_front() {
  for (std::size_t i = 1; i < order_.size(); ++i) {
    const BytesView front = order_[i - 1]->cursor->entry().key;
    const BytesView back = order_[i]->cursor->entry().key;
    // `sources_` has the newest run first, so the lower address belongs to the newer run.
    const bool is_newer = order_[i - 1] < order_[i];
    if (is_newer ? !comes_before<order>(back, front) : comes_before<order>(front, back)) return;
    std::swap(order_[i - 1], order_[i]);
  }
}

template <ScanOrder order>
bool MergedCursor::step() {
  if (!result_ || order_.empty()) return false;
  if (!std::exchange(has_begun_, true)) return true;
  const Source* const moved = order_.front();
  const BytesView before = entry().key;
  if (advance<order>(*order_.front())) {
    sort_in_front<order>();
  } else {
    order_.erase(order_.begin());
  }
  if (!result_ || order_.empty()) return false;
  is_hidden_ = order_.front() != moved && entry().key == before;
  return true;
}

template bool MergedCursor::step<ScanOrder::ascending>();
template bool MergedCursor::step<ScanOrder::descending>();

}  // namespace coterie::runs
