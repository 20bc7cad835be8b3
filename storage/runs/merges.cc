#include "storage/runs/merges.h"

#include <algorithm>
#include <ranges>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/planted.h"
#include "storage/runs/dead_estimate.h"
#include "storage/runs/merged_cursor.h"
#include "storage/runs/run_folder.h"

namespace coterie::runs {
namespace {

struct DamagedFile {
  const RunFile* file = nullptr;
  std::uint64_t run = 0;  // the id of its run
};

class Salvage {
 public:
  /// `remains` has the entries that can still be read.
  Salvage(RunFolder& folder, const DamagedFile& damaged, const RunFile& remains,
          std::uint64_t file_bytes)
      : folder_(folder),
        file_(*damaged.file),
        remains_(remains),
        space_(file_.facts().space),
        file_bytes_(file_bytes),
        before_(folder.current()),
        older_(older_than(before_->runs(space_), damaged.run)),
        next_(*before_),
        run_(next_.run(space_, damaged.run)),
        held_(run_) {
    std::erase_if(held_.pieces, [&](const Piece& piece) { return piece.file.get() != &file_; });
    for (const Piece& piece : held_.pieces) run_.cut(piece.from, piece.to);
  }

  [[nodiscard]] Result<void> perform() {
    auto done = remains_.read_remains(
        [this](const RunEntry& entry) {
          const auto pieces = held_.pieces_from(entry.key);
          return pieces.empty() || entry.key < pieces.front().from ? Result<void>() : add(entry);
        },
        [this](BytesView from, BytesView to) { return fill_gap(from, to); });
    if (done) done = finish_copy();
    return done ? folder_.publish(std::move(next_)) : done;
  }

 private:
  [[nodiscard]] std::unexpected<Error> give_up(const std::string& why) const {
    return fail(ErrorCode::corrupt,
                "the file " + file_.path() + " " + why +
                    "; see docs/guides/troubleshooting.md, \"A damaged table\"");
  }

  [[nodiscard]] Result<void> fill_gap(BytesView from, BytesView to) {
    for (const Piece& piece : held_.pieces_from(from)) {
      if (piece.from >= to) break;
      if (space_ == Space::meta || space_ == Space::acceptors) {
        return give_up("is damaged, and holds data that only this node has");
      }
      const Table::Loss& loss = next_.losses.emplace_back(
          Table::Loss{.space = space_,
                      .from = Bytes(std::max<BytesView>(from, piece.from)),
                      .to = Bytes(std::min<BytesView>(to, piece.to))});
      if (is_planted("uncovered values")) continue;
      if (auto done = hide_older(loss); !done) return done;
    }
    return {};
  }

  [[nodiscard]] Result<void> hide_older(const Table::Loss& loss) {
    MergedCursor cursor(older_,
                        {.space = space_, .from = loss.from, .to = loss.to, .reads_ahead = true});
    while (cursor.next()) {
      const auto& [key, value] = cursor.entry();
      if (cursor.is_hidden() || !value) continue;
      ++older_keys_;
      if (!file_.may_hold(hash64(key)) || !remains_.may_hold(hash64(key))) continue;
      // An unreadable filter answers "maybe" for every key. Erasing them all would destroy far more
      // than the damage.
      if (++markers_ > 2 * file_.facts().entries + older_keys_ / 16) {
        return give_up("is damaged, and so is its filter");
      }
      if (auto done = add({.key = key, .value = std::nullopt}); !done) return done;
    }
    return cursor.result();
  }

  [[nodiscard]] Result<void> add(const RunEntry& entry) {
    if (copy_ == nullptr) {
      auto made = folder_.new_file(space_, std::min(file_bytes_, file_.facts().entry_bytes));
      if (!made) return std::unexpected(std::move(made).error());
      copy_ = copies_.emplace_back(*std::move(made)).get();
    }
    dead_.add(entry);
    auto done = copy_->add(entry);
    return done && copy_->facts().entry_bytes >= file_bytes_ ? finish_copy() : done;
  }

  /// Puts the copy into the ranges that the damaged file had. Other files may lie between them.
  [[nodiscard]] Result<void> finish_copy() {
    if (copy_ == nullptr) return {};
    auto file =
        std::exchange(copy_, nullptr)->finish(older_, std::exchange(dead_, {}).dead_bytes(older_));
    if (!file) return std::unexpected(std::move(file).error());
    const Piece whole = Piece::whole(*std::move(file));
    for (const Piece& old : held_.pieces) {
      Piece piece{whole.file, std::max(old.from, whole.from), std::min(old.to, whole.to)};
      if (piece.from < piece.to) run_.insert(std::move(piece));
    }
    return {};
  }

  RunFolder& folder_;
  const RunFile& file_;
  const RunFile& remains_;
  const Space space_;
  const std::uint64_t file_bytes_;
  const std::shared_ptr<const Version> before_;
  const Runs older_;
  std::vector<std::unique_ptr<RunFolder::NewFile>> copies_;
  RunFolder::NewFile* copy_ = nullptr;  // the one that is being written
  DeadEstimate dead_;
  Version next_;
  Run& run_;  // in next_
  Run held_;  // the pieces of the damaged file
  std::uint64_t older_keys_ = 0;
  std::uint64_t markers_ = 0;
};

/// Replaces a damaged file by copies of its good entries. A copy is closed at `file_bytes`.
///
/// Where entries are missing, older runs may have outdated values for their keys. The file's filter
/// still knows these keys, so the copy gets a marker for each of them. The range is noted as a
/// loss.
///
/// Errors: read_only, io. corrupt if no other node could replace the lost entries (in Space::meta
/// and Space::acceptors), if the filter is lost too, or if an older file is damaged.
Result<void> salvage(RunFolder& folder, const DamagedFile& damaged, std::uint64_t file_bytes) {
  const auto remains = folder.open_remains(*damaged.file);
  if (!remains) return std::unexpected(remains.error());
  return Salvage(folder, damaged, *remains ? **remains : *damaged.file, file_bytes).perform();
}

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
    plan_reclaiming(version, space);
  }
  if (jobs_.empty()) return;
  // A step may need one file, and a trim after it another. Trim while there is room for both.
  const Job& next = *std::ranges::min_element(jobs_, {}, &Job::bytes);
  if (next.bytes == 0 || next.merge.has_draft() || room >= 3 * file_bytes) return;
  if (auto trim = choose_trim(version, all_spaces)) {
    jobs_.push_back({.merge = {folder_, *std::move(trim)}});
  }
}

/// Orders one merge at a time, and only while the space has no other.
void Merges::plan_reclaiming(const Version& version, Space space) {
  Reclaiming& left = reclaiming_[index_of(space)];
  const auto is_here = [space](const Job& job) { return job.merge.order().space == space; };
  if (left == Reclaiming::nothing || std::ranges::any_of(jobs_, is_here)) return;
  auto order = left == Reclaiming::dead_and_cut ? choose_cleanup(version, space) : std::nullopt;
  if (!order) order = choose_trim(version, {&space, 1});
  left = order ? Reclaiming::cut : Reclaiming::nothing;
  if (order) add(version, *std::move(order), false);
}

void Merges::drop_drafts_in(const Table::Range& range) {
  if (is_planted("cut beside drafts")) return;
  const MergeOrder all{
      .space = range.space, .newest = UINT64_MAX, .from = range.from, .to = range.to};
  for (Job& job : jobs_) {
    if (job.merge.has_read_from(all)) job.merge.drop_draft();
  }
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
  const bool frees_room = reclaiming_[index_of(job->merge.order().space)] != Reclaiming::nothing;
  folder_.pace().set_awaited(job->is_compaction || job->bytes == 0 || frees_room);
  const auto done = job->merge.step({.file_bytes = file_bytes, .step_bytes = options_.step_bytes});
  folder_.pace().set_awaited(false);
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
