#pragma once

#include <array>
#include <cstdint>
#include <list>

#include "storage/runs/merge.h"
#include "storage/runs/run_limits.h"

namespace coterie::runs {

/// All background work of a table. Several merges can be under way, and each step goes to the
/// smallest. So a merge of hours does not let small runs pile up. Only the checkpoint thread uses
/// this class.
class Merges {
 public:
  struct Options {
    /// A merge closes its file at `file_bytes`, or later if the table would otherwise have more
    /// than `files` files. No file exceeds `file_bytes_most`.
    std::uint64_t file_bytes = limits::run_file_bytes;
    std::uint64_t files = limits::run_files;
    std::uint64_t file_bytes_most = limits::run_file_bytes_most;
    std::uint64_t step_bytes = limits::merge_step_bytes;
  };

  Merges(RunFolder& folder, const Options& options) : folder_(folder), options_(options) {}

  /// Salvages a damaged file, or does a step of a merge. Returns false if there is nothing to do.
  /// Errors: read_only, corrupt, io. The table keeps its data, and a later step tries again.
  [[nodiscard]] Result<bool> step();
  /// Salvages one damaged file. Returns false if no read has met one.
  [[nodiscard]] Result<bool> salvage_next();
  /// If merges have fallen behind, does steps in proportion to the size of a commit.
  void pay_for(std::uint64_t commit_bytes);
  /// Merges a range through all runs, because it has only dead entries.
  void clear_range(Space space, Bytes from, Bytes to);
  /// Call this when a range is cut out of all runs. A draft would bring its entries back.
  void drop_drafts_in(const Table::Range& range);
  /// See Table::reclaim().
  void reclaim() { reclaiming_.fill(Reclaiming::dead_and_cut); }

  /// Begins to rewrite all runs. The merges that are under way are dropped.
  void begin_compaction();
  void cancel_compaction();
  /// Returns how many bytes the compaction has still to read, or nullopt if it is done.
  [[nodiscard]] std::optional<std::uint64_t> compaction_bytes() const;

  [[nodiscard]] bool is_merging(Space space, std::uint64_t run) const;
  void set_growing(Space space, bool is_growing) { is_growing_[index_of(space)] = is_growing; }
  /// Returns the size at which merges close their files now.
  [[nodiscard]] std::uint64_t file_bytes(const Run::Sizes& table) const;
  /// An error after which the table must take no commits.
  [[nodiscard]] const Result<void>& lasting() const { return lasting_; }

 private:
  struct Job {
    Merge merge;
    std::uint64_t bytes = 0;  // the size of its runs when it began; 0 puts it first
    bool is_compaction = false;
  };

  /// The unused bytes of a space that are yet to be given back.
  enum class Reclaiming : std::uint8_t { cut, dead_and_cut, nothing };

  void plan_reclaiming(const Version& version, Space space);
  void add(const Version& version, MergeOrder order, bool is_compaction);
  void plan(const Version& version, std::uint64_t file_bytes);
  [[nodiscard]] Result<bool> step_job(std::list<Job>::iterator job, std::uint64_t file_bytes);

  RunFolder& folder_;
  const Options options_;
  std::list<Job> jobs_;
  std::array<bool, spaces> is_growing_{};
  // Each space begins with `cut`, because a restart may have interrupted its trims.
  std::array<Reclaiming, spaces> reclaiming_{};
  std::uint64_t compacted_through_ = 0;  // the compaction rewrites the files up to this number
  unsigned room_retries_ = 0;            // since the compaction began or published a file
  Result<void> lasting_;
};

}  // namespace coterie::runs
