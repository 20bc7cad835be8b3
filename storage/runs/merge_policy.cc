#include "storage/runs/merge_policy.h"

#include <algorithm>
#include <vector>

#include "storage/runs/run_limits.h"

namespace coterie::runs {
namespace {

/// Returns an order to merge these runs. The oldest run may begin with large files in a range where
/// the newer runs have no keys. The order skips those files. So ascending keys are not rewritten,
/// and an interrupted merge goes on where it was.
MergeOrder merge_of(Space space, Runs runs, const MergeRules& rules) {
  MergeOrder order{.space = space, .newest = runs.front().id, .oldest = runs.back().id};
  BytesView lowest;
  for (const Run& run : runs.first(runs.size() - 1)) {
    const BytesView first = run.pieces.front().from;
    if (lowest.empty() || first < lowest) lowest = first;
  }
  for (const Piece& piece : runs.back().pieces) {
    if (piece.to > lowest || piece.file->facts().file_bytes < rules.file_bytes / 4) break;
    order.from = piece.to;
  }
  return order;
}

std::uint64_t wasted_bytes(const Run::Sizes& sizes) {
  return sizes.cut_bytes + sizes.dead_bytes;
}

bool has_much_dead(Runs runs, const MergeRules& rules) {
  const Run::Sizes sizes = sizes_of(runs);
  // Even on a full disk, merge only if that frees at least this much.
  const std::uint64_t least =
      std::max(sizes.file_bytes / 1024, std::min(rules.file_bytes, limits::small_run_bytes) / 4);
  const std::uint64_t enough = std::min(sizes.file_bytes / 3, rules.room_bytes / 4);
  return wasted_bytes(sizes) >= std::max(least, enough);
}

/// Returns the newest runs that have a similar size. It stops at a run that is more than twice as
/// large as each run before it.
Runs similar_runs(Runs runs, const MergeRules& rules) {
  std::uint64_t largest = std::min(rules.file_bytes, limits::small_run_bytes) / 2;
  std::size_t count = 0;
  for (const Run& run : runs) {
    const std::uint64_t bytes = run.sizes().live_bytes();
    if (count > 0 && bytes > 2 * largest) break;
    largest = std::max(largest, bytes);
    ++count;
  }
  return runs.first(count);
}

}  // namespace

Runs MergeOrder::runs_in(const Version& version) const {
  const Runs from_newest = older_than(version.runs(space), newest + 1);
  return from_newest.first(from_newest.size() - older_than(from_newest, oldest).size());
}

MergeOrder merge_of_all(const Version& version, Space space) {
  const Runs runs = version.runs(space);
  return {.space = space, .newest = runs.front().id, .oldest = runs.back().id};
}

std::optional<MergeOrder> choose_merge(const Version& version, Space space,
                                       const MergeRules& rules) {
  Runs runs = version.runs(space);
  if (runs.empty()) return std::nullopt;
  const auto is_taken = [&](const Run& run) {
    return std::ranges::any_of(rules.running,
                               [&](const auto& order) { return order.covers(space, run.id); });
  };
  if (runs.back().has_old_file()) {
    // Only a compaction merges the file of an earlier release, because that needs room for a copy.
    runs = runs.first(runs.size() - 1);
  } else if (std::ranges::none_of(runs, is_taken) && has_much_dead(runs, rules)) {
    return merge_of(space, runs, rules);
  }
  if (rules.is_newest_growing && !runs.empty()) runs = runs.subspan(1);
  while (!runs.empty()) {
    const Runs similar = similar_runs({runs.begin(), std::ranges::find_if(runs, is_taken)}, rules);
    if (similar.size() >= limits::runs_a_merge) return merge_of(space, similar, rules);
    runs = runs.subspan(1);
  }
  return std::nullopt;
}

std::optional<MergeOrder> choose_cleanup(const Version& version, Space space) {
  const Runs runs = version.runs(space);
  if (runs.empty() || runs.back().has_old_file()) return std::nullopt;
  const Run::Sizes sizes = sizes_of(runs);
  const std::uint64_t enough = std::max(sizes.live_bytes() / 16, limits::run_file_overhead_bytes);
  return sizes.dead_bytes >= enough ? std::optional(merge_of_all(version, space)) : std::nullopt;
}

std::optional<MergeOrder> choose_trim(const Version& version, std::span<const Space> among) {
  std::optional<MergeOrder> best;
  std::uint64_t most_bytes = limits::run_file_overhead_bytes;
  for (const Space space : among) {
    for (const Run& run : version.runs(space)) {
      const RunFile* chosen = nullptr;
      for (const Piece& piece : run.pieces) {
        if (piece.file.get() == chosen) best->to = piece.to;
        const Run::Sizes sizes = run.sizes_of(*piece.file);
        const bool is_worth_it =
            !piece.file->facts().is_old && sizes.cut_bytes >= sizes.file_bytes / 16;
        if (!is_worth_it || sizes.cut_bytes <= most_bytes) continue;
        most_bytes = sizes.cut_bytes;
        chosen = piece.file.get();
        best = {.space = space, .newest = run.id, .oldest = run.id};
        best->from = piece.from;
        best->to = piece.to;
      }
    }
  }
  return best;
}

std::uint64_t merge_debt(const Version& version) {
  std::uint64_t debt = 0;
  for (const auto& runs : version.by_space) {
    debt = std::max<std::uint64_t>(debt, runs.size() - std::min(runs.size(), limits::calm_runs));
  }
  const Run::Sizes sizes = version.sizes();
  if (wasted_bytes(sizes) > sizes.file_bytes / 2) debt += limits::merge_debt_most / 2;
  return std::min(debt, limits::merge_debt_most);
}

double merge_slack(const Version& version, std::uint64_t room_bytes) {
  double slack = 1;
  const auto hurry = [&](limits::Hurry by, std::uint64_t part, std::uint64_t whole) {
    const double value = static_cast<double>(part) / std::max(1.0, static_cast<double>(whole));
    slack = std::clamp((by.late - value) / (by.late - by.unhurried), 0.0, slack);
  };
  const Run::Sizes sizes = version.sizes();
  hurry(limits::hurry_by_dead, sizes.dead_bytes, sizes.file_bytes);
  hurry(limits::hurry_by_dead_and_cut, wasted_bytes(sizes), sizes.file_bytes);
  hurry(limits::hurry_by_room, wasted_bytes(sizes), room_bytes);
  for (const auto& runs : version.by_space) hurry(limits::hurry_by_runs, runs.size(), 1);
  return slack;
}

}  // namespace coterie::runs
