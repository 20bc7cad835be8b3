#include "storage/runs/merges.h"

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "base/planted.h"
#include "storage/runs/salvage.h"

namespace coterie::runs {
namespace {

/// Returns the oldest damaged file, because a salvage reads the runs below its file.
std::optional<DamagedFile> find_damaged(const Version& version) {
  for (const auto& runs : version.by_space) {
    for (const Run& run : runs | std::views::reverse) {
      for (const Piece& piece : run.pieces) {
        // An old file has no checksums, so nothing tells its good entries from the bad ones.
        if (!piece.file->is_damaged() || piece.file->facts().is_old) continue;
        return DamagedFile{.file = piece.file.get(), .run = run.id};
      }
    }
  }
  return std::nullopt;
}

}  // namespace

std::uint64_t Merges::file_bytes(const Run::Sizes& table) const {
  return std::min(std::max(options_.file_bytes, table.file_bytes / options_.files),
                  options_.file_bytes_most);
}

bool Merges::is_merging(Space space, std::uint64_t run) const {
  return std::ranges::any_of(jobs_,
                             [&](const Job& job) { return job.merge.order().covers(space, run); });
}

void Merges::add(const Version& version, MergeOrder order, bool is_compaction) {
  const std::uint64_t bytes = sizes_of(order.runs_in(version)).live_bytes() + 1;
  jobs_.push_back(
      {.merge = {folder_, std::move(order)}, .bytes = bytes, .is_compaction = is_compaction});
}

void Merges::plan(const Version& version, std::uint64_t file_bytes) {
  std::vector<MergeOrder> running;
  for (const Job& job : jobs_) running.push_back(job.merge.order());
  const std::uint64_t room = folder_.room_bytes();
  for (const Space space : all_spaces) {
    auto order = choose_merge(version, space,
                              {.file_bytes = file_bytes,
                               .room_bytes = room,
                               .running = running,
                               .is_newest_growing = is_growing_[index_of(space)]});
    if (order) add(version, *std::move(order), false);
  }
  if (jobs_.empty()) return;
  // A step may need one file, and a trim after it another. Trim while there is room for both.
  const Job& next = *std::ranges::min_element(jobs_, {}, &Job::bytes);
  if (next.bytes == 0 || next.merge.has_draft() || room >= 3 * file_bytes) return;
  if (auto trim = choose_trim(version)) jobs_.push_back({.merge = {folder_, *std::move(trim)}});
}

Result<bool> Merges::salvage_next() {
  if (!lasting_) return std::unexpected(lasting_.error());
  const auto version = folder_.current();
  const auto damaged = find_damaged(*version);
  if (!damaged) return false;
  for (Job& job : jobs_) job.merge.drop_draft();
  const auto done = salvage(folder_, *damaged, file_bytes(version->sizes()));
  if (done || find_damaged(*version)->file != damaged->file) return true;
  if (done.error().code == ErrorCode::read_only) folder_.reserve().note_no_room();
  if (done.error().code == ErrorCode::corrupt) lasting_ = done;
  return std::unexpected(done.error());
}

Result<bool> Merges::step() {
  folder_.close_removed();
  if (auto salvaged = salvage_next(); !salvaged || *salvaged) return salvaged;
  const auto version = folder_.current();
  const std::uint64_t bytes = file_bytes(version->sizes());
  // On a nearly full disk, the next step needs the space of the removed files.
  if (folder_.has_removed_files() && folder_.room_bytes() < 3 * bytes) return false;
  plan(*version, bytes);
  if (jobs_.empty()) return false;
  const auto job = std::ranges::min_element(jobs_, {}, &Job::bytes);
  // An urgent job may change a range that another merge has read. That merge must publish its
  // draft first. Otherwise the draft would bring old entries back.
  const auto in_the_way = std::ranges::find_if(jobs_, [&](const Job& other) {
    return &other != &*job && other.merge.has_read_from(job->merge.order());
  });
  if (in_the_way != jobs_.end() && !is_planted("stale drafts")) return step_job(in_the_way, 0);
  return step_job(job, bytes);
}

Result<bool> Merges::step_job(std::list<Job>::iterator job, std::uint64_t file_bytes) {
  const auto done = job->merge.step({.file_bytes = file_bytes, .step_bytes = options_.step_bytes});
  if (done) {
    if (job->is_compaction && !job->merge.has_draft()) room_retries_ = 0;
    if (job->merge.is_done()) jobs_.erase(job);
    return true;
  }
  const ErrorCode code = done.error().code;
  if (code == ErrorCode::corrupt && find_damaged(*folder_.current())) return true;
  if (code == ErrorCode::read_only) {
    folder_.reserve().note_no_room();
    for (Job& other : jobs_) other.merge.drop_draft();
    // Another shard may have taken the space that the reserve has just freed. An error would end
    // the compaction, although the reserve has more.
    if (std::ranges::any_of(jobs_, &Job::is_compaction) &&
        room_retries_++ < limits::compaction_room_retries) {
      return true;
    }
  }
  // plan() orders a normal merge again. Nothing orders a compaction again, so its job stays.
  if (!job->is_compaction) jobs_.erase(job);
  return std::unexpected(done.error());
}

void Merges::pay_for(std::uint64_t commit_bytes) {
  const std::uint64_t owed = merge_debt(*folder_.current()) * commit_bytes;
  for (std::uint64_t paid = 0; paid < owed; paid += options_.step_bytes) {
    if (!step().value_or(false)) return;
  }
}

void Merges::clear_range(Space space, Bytes from, Bytes to) {
  const auto version = folder_.current();
  std::size_t pieces = 0;
  for (const Run& run : version->runs(space)) pieces += run.pieces.size() - run.files().size();
  const auto urgent = std::ranges::count(jobs_, std::uint64_t{0}, &Job::bytes);
  if (version->runs(space).empty() || pieces >= limits::run_pieces) return;
  if (std::cmp_greater_equal(urgent, limits::dead_ranges_waiting)) return;
  MergeOrder order = merge_of_all(*version, space);
  order.from = std::move(from);
  order.to = std::move(to);
  jobs_.push_back({.merge = {folder_, std::move(order)}});
}

void Merges::begin_compaction() {
  jobs_.clear();
  room_retries_ = 0;
  compacted_through_ = folder_.new_number();
  const auto version = folder_.current();
  for (const Space space : all_spaces) {
    if (version->runs(space).empty()) continue;
    // An interrupted conversion first continues with the old file, because that part may fail
    // again.
    const auto& pieces = version->runs(space).back().pieces;
    const auto old =
        std::ranges::find_if(pieces, [](auto& one) { return one.file->facts().is_old; });
    MergeOrder order = merge_of_all(*version, space);
    if (old != pieces.end() && old != pieces.begin()) {
      MergeOrder converted = order;
      converted.to = order.from = old->from;
      jobs_.push_back({.merge = {folder_, converted}, .bytes = UINT64_MAX, .is_compaction = true});
    }
    add(*version, order, true);
  }
}

void Merges::cancel_compaction() {
  std::erase_if(jobs_, [](const Job& job) { return job.is_compaction; });
}

std::optional<std::uint64_t> Merges::compaction_bytes() const {
  if (std::ranges::none_of(jobs_, &Job::is_compaction)) return std::nullopt;
  std::uint64_t bytes = 0;
  for (const auto version = folder_.current(); const auto& runs : version->by_space) {
    for (const Run& run : runs) {
      for (const RunFile* file : run.files()) {
        if (file->facts().number <= compacted_through_) bytes += run.sizes_of(*file).live_bytes();
      }
    }
  }
  return bytes;
}

}  // namespace coterie::runs
