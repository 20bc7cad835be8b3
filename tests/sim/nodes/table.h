#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "storage/fakes/memory_table.h"
#include "storage/table/prefetch_pool.h"
#include "tests/sim/env/file.h"
#include "tests/sim/env/worker.h"

namespace coterie::sim {

/// Simulates a shard's table at little cost. It is a MemoryTable whose commits take time, and which
/// can become full or damaged. It survives a crash of the node. A commit that has returned is
/// durable. If the node crashes during a commit, the commit may be kept or lost.
class SimTable final : public Table {
 public:
  SimTable(SimWorld& world, NodeIndex node, SimFileSystem& disk);
  SimTable(const SimTable&) = delete;
  SimTable& operator=(const SimTable&) = delete;
  ~SimTable() override;

  [[nodiscard]] Result<void> commit(std::span<const Entry> entries,
                                    std::optional<LogPosition> position) override;
  [[nodiscard]] Result<LogPosition> position() const override { return inner_->position(); }
  [[nodiscard]] Result<std::optional<BytesView>> get(Space space, BytesView key) const override {
    return inner_->get(space, key);
  }
  [[nodiscard]] Result<std::shared_ptr<const PinnedTable>> pin() const override {
    return inner_->pin();
  }
  [[nodiscard]] Result<void> scan_in(ScanOrder order, Space space, BytesView from, BytesView to,
                                     const Store::Visitor& visit) const override {
    return inner_->scan_in(order, space, from, to, visit);
  }
  [[nodiscard]] Result<void> scan_apart(Space space, BytesView from, BytesView to,
                                        const Store::Visitor& visit) const override {
    return inner_->scan_apart(space, from, to, visit);
  }
  [[nodiscard]] Result<void> look_up_apart(std::span<const Entry> entries,
                                           const OnFound& found) const override {
    return inner_->look_up_apart(entries, found);
  }
  /// Takes as long as a read from a disk.
  [[nodiscard]] bool touch(Wanted& wanted, const OnTouched& on_touched) const override;
  void end_read() override {}
  [[nodiscard]] std::uint64_t used_bytes() const override { return inner_->used_bytes(); }
  [[nodiscard]] std::uint64_t free_bytes() const override { return inner_->free_bytes(); }

  /// If set, every commit that needs more space fails.
  void set_full(bool full);
  /// The content of the table at one time, without commits that are still under way.
  using Snapshot = std::shared_ptr<const MemoryTable>;
  [[nodiscard]] Snapshot snapshot() const;
  /// Replaces the content. The node must be down.
  void restore(const Snapshot& snapshot);
  /// Deletes the content. The node must be down.
  void clear();

  [[nodiscard]] std::vector<Bytes> record_keys() const;
  /// Removes a record, but not its entry in the hash tree.
  void lose(BytesView key);
  /// Flips one bit of a stored record for good.
  void flip(BytesView key, std::uint64_t bit);

 private:
  struct Undo {
    Space space = Space::records;
    Bytes key;
    std::optional<Bytes> value;
  };
  struct Pending {
    Instant begun_at;
    Instant durable_at;
    LogPosition position;
    std::vector<Undo> undo;
  };

  [[nodiscard]] Pending undo_of(std::span<const Entry> entries) const;
  static void take_back(MemoryTable& table, const Pending& pending);
  void crash();

  SimWorld& world_;
  SimFileSystem& disk_;
  Random random_;
  std::uint64_t observer_;
  std::unique_ptr<MemoryTable> inner_;
  std::optional<Pending> pending_;
};

/// The PrefetchPool through which a shard reads its table. Sometimes a page is not in memory, and
/// the read must wait.
struct SimPages {
  SimPages(SimWorld& world, NodeIndex node, const Table& table, SimFileSystem& disk,
           const Clock& clock)
      : threads(world, node, disk),
        pool({.table = table, .worker = threads, .clock = clock, .faults = threads.faults()}) {}

  SimPool threads;
  PrefetchPool pool;
};

}  // namespace coterie::sim
