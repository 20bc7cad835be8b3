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
  for (std::size_t i = 0; i < runs.size(); ++i) {
    sources_[i].pieces = runs[i].pieces_from(range.from);
    if (!enter_piece(sources_[i])) continue;
    order_.insert(order_.begin(), &sources_[i]);
    sort_in_front();
  }
}

/// Returns true if the source's cursor is at an entry that the reader wants.
bool MergedCursor::is_inside(Source& source, FileCursor::Found found) {
  if (found == FileCursor::Found::damage) result_ = source.cursor->damage();
  if (found != FileCursor::Found::item) return false;
  if (!is_key_below(source.cursor->entry().key, source.end)) return false;
  const bool is_long = ++passed_ > 2 * limits::scan_page_records;
  if (is_long || (range_.reads_ahead && !prefix_hash_)) source.cursor->read_ahead();
  return true;
}

/// Moves to the first wanted entry of the source's pieces. Returns false if there is none.
bool MergedCursor::enter_piece(Source& source) {
  for (; result_ && !source.pieces.empty(); source.pieces = source.pieces.subspan(1)) {
    const Piece& piece = source.pieces.front();
    if (!range_.to.empty() && piece.from >= range_.to) break;
    if (prefix_hash_ && !piece.file->may_hold(*prefix_hash_)) continue;
    source.end = range_.to.empty() ? piece.to : std::min<BytesView>(piece.to, range_.to);
    source.cursor.emplace(*piece.file);
    if (is_inside(source, source.cursor->seek(std::max<BytesView>(piece.from, range_.from)))) {
      return true;
    }
  }
  return false;
}

bool MergedCursor::advance(Source& source) {
  if (is_inside(source, source.cursor->next())) return true;
  source.pieces = source.pieces.subspan(1);
  return enter_piece(source);
}

/// Moves the first source back to its place. It seldom goes far, because the oldest run has most of
/// the keys.
void MergedCursor::sort_in_front() {
  for (std::size_t i = 1; i < order_.size(); ++i) {
    const BytesView front = order_[i - 1]->cursor->entry().key;
    const BytesView back = order_[i]->cursor->entry().key;
    // `sources_` has the newest run first, so the lower address belongs to the newer run.
    const bool is_newer = order_[i - 1] < order_[i];
    if (is_newer ? !is_key_below(back, front) : is_key_below(front, back)) return;
    std::swap(order_[i - 1], order_[i]);
  }
}

bool MergedCursor::next() {
  if (!result_ || order_.empty()) return false;
  if (!std::exchange(has_begun_, true)) return true;
  const Source* const moved = order_.front();
  const BytesView before = entry().key;
  if (advance(*order_.front())) {
    sort_in_front();
  } else {
    order_.erase(order_.begin());
  }
  if (!result_ || order_.empty()) return false;
  is_hidden_ = order_.front() != moved && entry().key == before;
  return true;
}

}  // namespace coterie::runs
