#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "storage/key_order.h"
#include "storage/runs/version.h"

namespace coterie::runs {

/// Reads all entries of several runs in ascending or descending key order, including markers and
/// hidden entries. Of the entries with one key, the newest comes first. The runs must outlive the
/// cursor.
class MergedCursor {
 public:
  struct Range {
    Space space = Space::records;
    BytesView from;
    BytesView to;  // empty if there is no upper bound
    /// True if the reader will probably read megabytes.
    bool reads_ahead = false;
    ScanOrder order = ScanOrder::ascending;
  };
  /// The keys of `range` must outlive the cursor.
  MergedCursor(Runs runs, const Range& range);

  /// Moves to the next entry, or to the first one. Returns false at the end, or after an error.
  [[nodiscard]] bool next() {
    return range_.order == ScanOrder::ascending ? step<ScanOrder::ascending>()
                                                : step<ScanOrder::descending>();
  }
  /// Errors: corrupt.
  [[nodiscard]] const Result<void>& result() const { return result_; }

  [[nodiscard]] const RunEntry& entry() const { return order_.front()->cursor->entry(); }
  /// True if a newer run also has an entry for this key.
  [[nodiscard]] bool is_hidden() const { return is_hidden_; }
  /// The number of the file that has the entry.
  [[nodiscard]] std::uint64_t file() const {
    return order_.front()->piece(range_.order).file->facts().number;
  }

 private:
  /// The position in one run.
  struct Source {
    std::span<const Piece> pieces;  // the current piece and those that are still to be read
    std::optional<FileCursor> cursor;
    BytesView end;  // where reading stops in the current piece

    [[nodiscard]] const Piece& piece(ScanOrder order) const {
      return order == ScanOrder::ascending ? pieces.front() : pieces.back();
    }
    void leave_piece(ScanOrder order) {
      pieces = pieces.subspan(order == ScanOrder::ascending ? 1 : 0, pieces.size() - 1);
    }
  };

  // The order is a template argument, so that no comparison of keys has to test it.
  template <ScanOrder order>
  void start(Runs runs);
  template <ScanOrder order>
  [[nodiscard]] bool step();
  template <ScanOrder order>
  [[nodiscard]] bool enter_piece(Source& source);
  template <ScanOrder order>
  [[nodiscard]] bool advance(Source& source);
  template <ScanOrder order>
  [[nodiscard]] bool is_inside(Source& source, FileCursor::Found found);
  template <ScanOrder order>
  void sort_in_front();

  const Range range_;
  const std::optional<std::uint64_t> prefix_hash_;
  std::vector<Source> sources_;
  // The sources that have entries left, in the order of their keys, and then of their age.
  std::vector<Source*> order_;
  std::size_t passed_ = 0;
  bool has_begun_ = false;
  bool is_hidden_ = false;
  Result<void> result_;
};

}  // namespace coterie::runs
