#include "storage/runs/new_runs.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/planted.h"
#include "storage/runs/streamed_runs.h"

namespace coterie::runs {
namespace {

RunEntry run_entry(const Table::Entry& entry) {
  return {.key = entry.key, .value = entry.value};
}

bool is_unchanged(Runs runs, const Table::Entry& entry) {
  const auto stored = find_newest(runs, entry.key);
  return stored && entry.value == stored->value_or(RunEntry{}).value;
}

/// Returns the id of the run for entries that begin at `first`. The parts of a checkpoint have
/// ascending keys, so each part can go on with the run of the part before.
std::uint64_t run_for(RunFolder& folder, const Merges& merges, Runs runs,
                      const Table::Entry& first) {
  // Small commits with ascending keys must not add files to one run for ever.
  constexpr std::size_t pieces_most = 24;
  const bool goes_on = !runs.empty() && runs.front().pieces.back().to <= first.key &&
                       runs.front().pieces.size() < pieces_most && !runs.front().has_old_file() &&
                       !merges.is_merging(first.space, runs.front().id);
  return goes_on ? runs.front().id : folder.new_number();
}

}  // namespace

NewRuns::NewRuns(const Version& version, std::span<const Table::Entry> entries,
                 bool skips_unchanged) {
  std::array<DeadEstimate, spaces> estimates;
  for (const Table::Entry& entry : entries) {
    const Runs runs = version.runs(entry.space);
    if (!entry.value && !may_hold(runs, entry.key)) continue;
    if (skips_unchanged && is_unchanged(runs, entry)) continue;
    Part& part = parts_[index_of(entry.space)];
    part.entries.push_back(&entry);
    part.entry_bytes += entry_bytes(run_entry(entry));
    estimates[index_of(entry.space)].add(run_entry(entry));
  }
  for (const Space space : all_spaces) {
    parts_[index_of(space)].dead_bytes = estimates[index_of(space)].dead_bytes(version.runs(space));
  }
}

std::uint64_t NewRuns::file_bytes() const {
  std::uint64_t bytes = 0;
  for (const Part& part : parts_) {
    if (!part.entries.empty()) bytes += part.entry_bytes + limits::run_file_overhead_bytes;
  }
  return bytes;
}

bool NewRuns::frees_room() const {
  std::uint64_t written = 0;
  std::uint64_t dead = 0;
  for (const Part& part : parts_) {
    written += part.entry_bytes;
    dead += part.dead_bytes;
  }
  return dead >= written;
}

Result<void> NewRuns::write(RunFolder& folder, const Merges& merges, Version& next) {
  if (auto done = write_streamed(folder, merges, next); !done) return done;
  const std::uint64_t most_bytes = merges.file_bytes(next.sizes());
  for (const Space space : all_spaces) {
    const Part& part = parts_[index_of(space)];
    if (part.entries.empty()) continue;
    Run& run = next.run(space, run_for(folder, merges, next.runs(space), *part.entries.front()));
    for (Entries left = part.entries; !left.empty();) {
      auto file = write_file(folder, most_bytes, older_than(next.runs(space), run.id), part, left);
      if (!file) return std::unexpected(std::move(file).error());
      run.insert(Piece::whole(*std::move(file)));
    }
  }
  return {};
}

/// A key that no run has may go into any run. So streamed records need no merge to reach the run in
/// which they stay.
Result<void> NewRuns::write_streamed(RunFolder& folder, const Merges& merges, Version& next) {
  Part& others = parts_[index_of(Space::records)];
  if (std::ranges::none_of(others.entries, &Table::Entry::is_streamed)) return {};
  Part streamed;
  std::vector<const Table::Entry*> rest;
  for (const Table::Entry* entry : others.entries) {
    const bool is_new =
        entry->is_streamed && entry->value &&
        (!may_hold(next.runs(Space::records), entry->key) || is_planted("streams below markers"));
    (is_new ? streamed.entries : rest).push_back(entry);
    if (is_new) streamed.entry_bytes += entry_bytes(run_entry(*entry));
  }
  const std::uint64_t most_bytes = merges.file_bytes(next.sizes());
  if (streamed.entry_bytes <= most_bytes / limits::streamed_file_part) return {};
  others.entries = std::move(rest);
  const auto found = find_gaps(next.runs(Space::records), merges, streamed.entries);
  const Gaps gaps = found ? *found : Gaps{.run = folder.new_number(), .firsts = {}};
  Run& run = next.run(Space::records, gaps.run);
  const Runs older = older_than(next.runs(Space::records), run.id);
  for (Entries left = streamed.entries; !left.empty();) {
    Entries taken = left;
    const auto file = write_file(folder, most_bytes, older, streamed, left);
    if (!file) return std::unexpected(file.error());
    for (taken = taken.first(taken.size() - left.size()); !taken.empty();) {
      const auto next_gap = std::ranges::upper_bound(gaps.firsts, taken.front()->key);
      const auto end = next_gap == gaps.firsts.end()
                           ? taken.end()
                           : std::ranges::lower_bound(taken, *next_gap, {}, &Table::Entry::key);
      Piece piece{*file, Bytes(taken.front()->key), key_after((*std::prev(end))->key)};
      run.cut(piece.from, piece.to);
      run.insert(std::move(piece));
      taken = {end, taken.end()};
    }
  }
  return {};
}

Result<std::shared_ptr<const RunFile>> NewRuns::write_file(RunFolder& folder,
                                                           std::uint64_t most_bytes, Runs older,
                                                           const Part& part, Entries& entries) {
  std::size_t count = 0;
  std::uint64_t bytes = 0;
  while (count < entries.size() && bytes < most_bytes) {
    bytes += entry_bytes(run_entry(*entries[count++]));
  }
  auto made = folder.new_file(entries.front()->space, std::min(bytes, most_bytes));
  if (!made) return std::unexpected(std::move(made).error());
  RunFolder::NewFile& file = *files_.emplace_back(*std::move(made));
  for (const Table::Entry* entry : entries.first(count)) {
    if (auto done = file.add(run_entry(*entry)); !done) return std::unexpected(done.error());
    folder.pace().count(entry_bytes(run_entry(*entry)));
  }
  entries = entries.subspan(count);
  return file.finish(older, part.dead_bytes * count / part.entries.size());
}

}  // namespace coterie::runs
