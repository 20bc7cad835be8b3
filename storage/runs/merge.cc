#include "storage/runs/merge.h"

#include <algorithm>

#include "base/planted.h"
#include "storage/runs/merged_cursor.h"

namespace coterie::runs {

Result<void> Merge::step(const Sizes& sizes) {
  const auto version = folder_->current();
  const auto has_ended = read(*version, sizes);
  if (has_ended && !*has_ended && !is_draft_full(sizes)) return {};
  auto done = has_ended ? publish(*version, *has_ended ? order_.to : draft_.next)
                        : std::unexpected(has_ended.error());
  if (done && *has_ended) is_done_ = true;
  if (done && !*has_ended) order_.from = draft_.next;
  drop_draft();
  return done;
}

bool Merge::is_draft_full(const Sizes& sizes) const {
  // The writer keeps the hash of each key in memory, so tiny entries count as larger ones.
  constexpr std::uint64_t least_entry_bytes = 128;
  // If most entries are dead, publish before the file is full, so that their space returns soon.
  if (draft_.all_read_bytes >= 8 * sizes.file_bytes) return true;
  if (draft_.file == nullptr) return false;
  const FileFacts& facts = draft_.file->facts();
  return std::max(facts.entry_bytes, facts.entries * least_entry_bytes) >= sizes.file_bytes;
}

/// Reads the entries of one step, and writes those that stay. Returns true at the end of the order.
Result<bool> Merge::read(const Version& version, const Sizes& sizes) {
  const Bytes from = has_draft() ? draft_.next : order_.from;
  MergedCursor cursor(order_.runs_in(version),
                      {.space = order_.space, .from = from, .to = order_.to, .reads_ahead = true});
  const Runs older = older_than(version.runs(order_.space), order_.oldest);
  std::uint64_t step_bytes = 0;
  while (cursor.next()) {
    const RunEntry& entry = cursor.entry();
    const bool is_enough = step_bytes >= sizes.step_bytes || is_draft_full(sizes);
    if (is_enough && !cursor.is_hidden()) {
      draft_.next = entry.key;
      return false;
    }
    const std::uint64_t bytes = entry_bytes(entry);
    folder_->pace().count(bytes);
    step_bytes += bytes;
    draft_.all_read_bytes += bytes;
    draft_.read_bytes[cursor.file()] += bytes;
    if (cursor.is_hidden()) continue;
    // A marker must stay as long as an older run may have its key.
    if (!entry.value && (!may_hold(older, entry.key) || is_planted("dropped markers"))) continue;
    if (auto done = write(version, entry, sizes); !done) return std::unexpected(done.error());
  }
  if (!cursor.result()) return std::unexpected(cursor.result().error());
  return true;
}

Result<void> Merge::write(const Version& version, const RunEntry& entry, const Sizes& sizes) {
  if (draft_.file == nullptr) {
    const std::uint64_t most = sizes_of(order_.runs_in(version)).live_bytes();
    auto file = folder_->new_file(order_.space, std::min(sizes.file_bytes, most));
    if (!file) return std::unexpected(std::move(file).error());
    draft_.file = *std::move(file);
  }
  draft_.dead.add(entry);
  return draft_.file->add(entry);
}

/// Publishes the draft, which covers the keys below `to`.
Result<void> Merge::publish(const Version& version, BytesView to) {
  Version next = version;
  for (Run& run : next.by_space[index_of(order_.space)]) {
    if (order_.covers(order_.space, run.id)) run.cut(order_.from, to, draft_.read_bytes);
  }
  if (draft_.file != nullptr) {
    const Runs older = older_than(version.runs(order_.space), order_.oldest);
    auto file = draft_.file->finish(older, draft_.dead.dead_bytes(older));
    if (!file) return std::unexpected(std::move(file).error());
    next.run(order_.space, order_.oldest).insert(Piece::whole(*std::move(file)));
  }
  return folder_->publish(std::move(next));
}

bool Merge::has_read_from(const MergeOrder& other) const {
  const bool shares_runs =
      other.space == order_.space && other.oldest <= order_.newest && order_.oldest <= other.newest;
  return shares_runs && other.from < draft_.next && (other.to.empty() || order_.from < other.to);
}

}  // namespace coterie::runs
