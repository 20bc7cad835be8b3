#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "storage/runs/merges.h"
#include "storage/runs/run_folder.h"
#include "storage/table/table.h"

namespace coterie {

/// A table that consists of sorted runs (docs/internals/storage.md, The table). A commit writes a
/// new run, and merges join runs in the background. No file ever changes.
class RunTable final : public Table {
 public:
  struct Options {
    /// The table's folder, relative to the root of the file system. It is created if it is missing.
    std::string directory;
    runs::Merges::Options merges = {};
    /// The memory for filters. The filters of further files are read from the disk as needed.
    std::uint64_t filter_bytes = 64U << 20;
    /// The memory for hash indexes. Reads of further files walk their trees.
    std::uint64_t index_bytes = 64U << 20;
    /// Returns the free bytes of the disk. The event loop calls it often, so it may cache them. If
    /// it is not set, the table asks the file system.
    std::function<std::uint64_t()> disk_free = nullptr;
    /// True if other nodes can refill the table's records. It then gives up a file that is missing
    /// or cut short, instead of refusing to open.
    bool has_other_copies = false;
    /// Blocks the checkpoint thread for a rest. If it is not set, the thread never rests.
    runs::WritePace::Sleep sleep = nullptr;

    /// Makes the files so small that a merge finds room. `disk_bytes` is this table's share of the
    /// disk's capacity.
    void fit_to_disk(std::uint64_t disk_bytes);
  };

  /// Opens or creates the table. `files` and `sorted` must outlive it. Errors: io, corrupt,
  /// unsupported_version (a newer build wrote the table).
  [[nodiscard]] static Result<std::unique_ptr<RunTable>> open(FileSystem& files,
                                                              runs::SortedFiles& sorted,
                                                              Options options);

  [[nodiscard]] Result<void> commit(std::span<const Entry> entries,
                                    std::optional<LogPosition> position) override;
  [[nodiscard]] Result<void> cut(std::span<const Range> ranges,
                                 std::span<const Entry> entries) override;
  [[nodiscard]] Result<LogPosition> position() const override;
  [[nodiscard]] Result<std::optional<BytesView>> get(Space space, BytesView key) const override;
  [[nodiscard]] Result<std::shared_ptr<const PinnedTable>> pin() const override;
  [[nodiscard]] bool may_hold(Space space, BytesView key) const override;
  [[nodiscard]] Result<void> scan_in(ScanOrder order, Space space, BytesView from, BytesView to,
                                     const Store::Visitor& visit) const override;
  [[nodiscard]] Result<Bytes> scan_some(ScanOrder order, Space space, BytesView from, BytesView to,
                                        std::size_t& entries,
                                        const Store::Visitor& visit) const override;
  [[nodiscard]] Result<void> scan_apart(Space space, BytesView from, BytesView to,
                                        const Store::Visitor& visit) const override;
  [[nodiscard]] Result<Bytes> scan_some_apart(Space space, BytesView from, BytesView to,
                                              std::size_t& entries,
                                              const Store::Visitor& visit) const override;
  [[nodiscard]] Result<void> look_up_apart(std::span<const Entry> entries,
                                           const OnFound& found) const override;
  [[nodiscard]] bool touch(Wanted& wanted, const OnTouched& on_touched) const override;
  void end_read() override { follow(); }
  [[nodiscard]] std::uint64_t used_bytes() const override { return used_bytes_; }
  [[nodiscard]] std::uint64_t free_bytes() const override;
  [[nodiscard]] Sizes sizes() const override;
  [[nodiscard]] std::uint64_t disk_free_bytes() const override;
  void allow_rest(double slack) override { folder_.pace().allow(has_met_damage_ ? 0 : slack); }
  [[nodiscard]] std::uint64_t rests() const override { return folder_.pace().rests(); }
  [[nodiscard]] bool wants_step() const override { return wants_step_; }
  [[nodiscard]] bool has_new_losses() const override;
  [[nodiscard]] std::vector<Loss> take_losses() override;
  [[nodiscard]] Result<void> forget_losses() override;
  void set_aside(std::uint64_t bytes, bool gives_back) override;
  void reclaim() override;
  [[nodiscard]] Result<bool> step() override;
  [[nodiscard]] Result<bool> salvage() override;
  /// The last step needs an end_read() since the step before.
  [[nodiscard]] Result<double> compact_step() override;
  void cancel_compaction() override;

  /// Returns true if the table has met damage that it cannot mend. Any thread may call this.
  [[nodiscard]] bool is_beyond_repair() const { return is_beyond_repair_; }

  /// Returns the runs and their files, for tests.
  [[nodiscard]] std::shared_ptr<const runs::Version> version() const { return folder_.current(); }

 private:
  class Pinned;
  /// See scan_some().
  struct Budget {
    std::size_t entries = SIZE_MAX;
    Bytes unread;
  };

  RunTable(FileSystem& files, runs::SortedFiles& sorted, Options options);
  [[nodiscard]] Result<void> cut_from(runs::Version& version, const Range& range);
  void follow() const;
  [[nodiscard]] Result<void> check_no_loss(Space space) const;
  [[nodiscard]] Result<void> scan_version(const runs::Version& version, ScanOrder order,
                                          Space space, BytesView from, BytesView to,
                                          const Store::Visitor& visit,
                                          Budget* budget = nullptr) const;
  [[nodiscard]] Result<Bytes> scan_some(const runs::Version& version, ScanOrder order, Space space,
                                        BytesView from, BytesView to, std::size_t& entries,
                                        const Store::Visitor& visit) const;
  void note_dead_range(Space space, BytesView first, BytesView last) const;
  [[nodiscard]] std::unexpected<Error> on_damage(Error error) const;
  [[nodiscard]] Result<void> check_room_for_conversion(bool has_begun) const;
  void measure();

  FileSystem& files_;
  const Options options_;
  runs::RunFolder folder_;

  // Only the checkpoint thread uses these.
  runs::Merges merges_;
  bool is_repeating_ = false;  // a commit has found no room since the last whole checkpoint
  // Until set_aside() is called, commits may use the room for merges. A store must be able to open.
  bool keeps_merge_room_ = false;
  std::optional<std::uint64_t> compaction_bytes_;  // the size of the running compaction

  // Only the event loop uses these.
  mutable std::shared_ptr<const runs::Version> read_;
  mutable std::uint64_t read_number_ = 0;
  std::size_t taken_losses_ = 0;  // how many losses take_losses() has returned

  // All threads use these.
  mutable std::mutex mutex_;  // guards the next two
  mutable std::vector<Range> dead_ranges_;
  Sizes sizes_;
  std::atomic<std::uint64_t> used_bytes_ = 0;
  std::atomic<std::uint64_t> merge_room_bytes_ = 0;
  std::atomic<bool> is_beyond_repair_ = false;
  mutable std::atomic<bool> wants_step_ = true;
  // Reads fail until the next step has salvaged the file, so the thread must not rest before that.
  mutable std::atomic<bool> has_met_damage_ = false;
};

}  // namespace coterie
