#include "storage/runs/streamed_runs.h"

#include <algorithm>
#include <ranges>

#include "base/planted.h"
#include "storage/runs/merged_cursor.h"

namespace coterie::runs {
namespace {

std::optional<Gaps> gaps_in(const Run& run, std::span<const Table::Entry* const> entries) {
  Gaps gaps{.run = run.id, .firsts = {}};
  while (!entries.empty()) {
    if (gaps.firsts.size() == limits::streamed_gaps) return std::nullopt;
    gaps.firsts.push_back(entries.front()->key);
    MergedCursor cursor({&run, 1}, {.space = Space::records, .from = gaps.firsts.back(), .to = {}});
    if (!cursor.next()) return cursor.result() ? std::optional(gaps) : std::nullopt;
    const auto end = std::ranges::lower_bound(entries, cursor.entry().key, {}, &Table::Entry::key);
    entries = {end, entries.end()};
  }
  return gaps;
}

}  // namespace

std::optional<Gaps> find_gaps(Runs runs, const Merges& merges,
                              std::span<const Table::Entry* const> entries) {
  for (const Run& run : runs | std::views::reverse) {
    // A merge replaces the range that it has read, and would lose what has been added since.
    if (merges.is_merging(Space::records, run.id) && !is_planted("gaps beside merges")) continue;
    if (run.has_old_file() || run.pieces.size() >= limits::streamed_run_pieces) continue;
    if (run.files().size() >= limits::streamed_run_files) continue;
    if (auto gaps = gaps_in(run, entries)) return gaps;
  }
  return std::nullopt;
}

}  // namespace coterie::runs
