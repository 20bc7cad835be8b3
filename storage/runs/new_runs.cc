#include "storage/runs/new_runs.h"

#include <algorithm>
#include <utility>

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
  const std::uint64_t most_bytes = merges.file_bytes(next.sizes());
  for (const Space space : all_spaces) {
    const Part& part = parts_[index_of(space)];
    if (part.entries.empty()) continue;
    Run& run = next.run(space, run_for(folder, merges, next.runs(space), *part.entries.front()));
    std::uint64_t left_bytes = part.entry_bytes;
    for (auto at = part.entries.begin(); at != part.entries.end();) {
      auto made = folder.new_file(space, std::min(left_bytes, most_bytes));
      if (!made) return std::unexpected(std::move(made).error());
      RunFolder::NewFile& file = *files_.emplace_back(*std::move(made));
      for (; at != part.entries.end() && file.facts().entry_bytes < most_bytes; ++at) {
        if (auto done = file.add(run_entry(**at)); !done) return done;
      }
      left_bytes -= file.facts().entry_bytes;
      auto finished = file.finish(older_than(next.runs(space), run.id),
                                  part.dead_bytes * file.facts().entries / part.entries.size());
      if (!finished) return std::unexpected(std::move(finished).error());
      run.insert(Piece::whole(*std::move(finished)));
    }
  }
  return {};
}

}  // namespace coterie::runs
