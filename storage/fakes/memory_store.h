#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "storage/engine/shard_trees.h"
#include "storage/key_order.h"
#include "storage/store.h"

namespace coterie {

/// A fake store in memory, for unit tests of code that uses a Store. Its data is lost when it is
/// destroyed.
class MemoryStore final : public Store {
 public:
  enum class Durability {
    /// Each append() counts as synced immediately, so synced() always equals last(). The progress
    /// handler is called only when the store's state changes.
    immediate,
    /// written() and synced() advance only when the test calls write() or sync(). Those calls also
    /// invoke the progress handler.
    by_hand,
  };

  explicit MemoryStore(std::uint32_t partitions, Durability durability = Durability::immediate);

  /// Marks everything appended as written.
  void write();
  /// Marks everything appended as written and synced.
  void sync();
  /// True if request_sync() was called since the last sync().
  [[nodiscard]] bool is_sync_requested() const { return is_sync_requested_; }
  void set_state(StoreState state, std::string reason);
  void set_backlog(Backlog backlog) { backlog_ = backlog; }
  void set_damaged(std::vector<PartitionId> damaged) { damaged_ = std::move(damaged); }
  /// Simulates data that must be read from disk. While `is_cold` is true, is_at_hand() returns
  /// false for every key, and fetches stay pending until end_fetches(). At most `room` fetches can
  /// be pending; further ones are refused.
  void set_cold(bool is_cold, std::size_t room = SIZE_MAX) {
    is_cold_ = is_cold;
    fetch_room_ = room;
  }
  /// Returns the pending fetches, oldest first.
  [[nodiscard]] const std::vector<Wanted>& wanted() const { return wanted_; }
  void end_fetches();
  /// A drop usually ends at once. If `lasts` is true, it goes on until this is called with false.
  void set_drops_last(bool lasts) {
    do_drops_last_ = lasts;
    if (!lasts) dropping_.clear();
  }
  /// Makes all later scans fail with this error. With nullopt they succeed again.
  void set_scan_failure(std::optional<Error> failure) { scan_failure_ = std::move(failure); }
  /// Returns how many entries all scans have visited.
  [[nodiscard]] std::size_t scanned_entries() const { return scanned_entries_; }

  [[nodiscard]] Result<Stored> read(Space space, BytesView key) const override;
  [[nodiscard]] bool is_at_hand(Space /*space*/, BytesView /*key*/) const override {
    return !is_cold_;
  }
  [[nodiscard]] bool fetch(std::vector<Wanted> wanted, Instant until,
                           std::move_only_function<void()> done) override;
  [[nodiscard]] Result<LogPosition> append(std::span<Write> writes) override;
  [[nodiscard]] Result<void> drop(PartitionId partition) override;
  [[nodiscard]] bool is_dropping(PartitionId partition) const override {
    return dropping_.contains(partition);
  }
  [[nodiscard]] LogPosition last() const override { return last_; }
  [[nodiscard]] LogPosition in_table() const override { return {}; }
  [[nodiscard]] LogPosition written() const override { return written_; }
  [[nodiscard]] LogPosition synced() const override { return synced_; }
  void request_sync() override { is_sync_requested_ = true; }
  void set_progress_handler(std::function<void()> handler) override;
  [[nodiscard]] Result<void> scan(Space space, BytesView from, BytesView to,
                                  const Visitor& visit) const override;
  /// Erased keys count as entries, like the markers of a real table.
  [[nodiscard]] Result<Bytes> skim_some(Wanted& page, const Visitor& visit) const override;
  [[nodiscard]] Result<void> skim_back(Detail detail, Space space, BytesView from, BytesView to,
                                       const Visitor& visit) const override;
  [[nodiscard]] const PartitionTree* tree(PartitionId partition) const override;
  [[nodiscard]] bool mend_leaf(PartitionId partition, unsigned depth, std::size_t leaf,
                               const TreeCell& cell) override;
  [[nodiscard]] Result<std::shared_ptr<StoreSnapshot>> snapshot() override;
  [[nodiscard]] StoreStatus status() const override;
  /// Adds up the sizes of the keys and values.
  [[nodiscard]] std::vector<PartitionBytes> partition_bytes() override;
  [[nodiscard]] Result<LogPosition> clear_damage(PartitionId partition) override;
  [[nodiscard]] Backlog backlog() const override { return backlog_; }
  [[nodiscard]] bool is_too_full_for(std::size_t /*value_bytes*/) const override {
    return state_ == StoreState::read_only;
  }
  /// Treats all writes as synced, stops the store, and calls `done` before returning.
  void close(std::move_only_function<void()> done) override;

 private:
  struct Entry {
    std::optional<Bytes> value;
    LogPosition position;
  };

  [[nodiscard]] Result<void> scan_in(ScanOrder order, Space space, BytesView from, BytesView to,
                                     const Visitor& visit) const;
  void tell();

  const Durability durability_;
  // The store's data, one map per Space. Erased keys stay in these maps without a value, because
  // read() needs the log position at which they were erased.
  std::map<Space, std::map<Bytes, Entry, std::less<>>> maps_;
  ShardTrees trees_;
  LogPosition last_;
  LogPosition written_;
  LogPosition synced_;
  bool is_sync_requested_ = false;
  StoreState state_ = StoreState::healthy;
  std::string reason_;
  Backlog backlog_ = Backlog::none;
  std::vector<PartitionId> damaged_;
  std::set<PartitionId> dropping_;
  bool do_drops_last_ = false;
  std::optional<Error> scan_failure_;
  mutable std::size_t scanned_entries_ = 0;
  bool is_cold_ = false;
  std::size_t fetch_room_ = SIZE_MAX;
  std::vector<Wanted> wanted_;
  std::vector<std::move_only_function<void()>> fetched_;
  std::function<void()> handler_;
};

}  // namespace coterie
