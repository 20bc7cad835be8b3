#include "storage/engine/snapshots.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"
#include "base/wire/snapshot_limits.h"

namespace coterie {

class StoreSnapshots::Snapshot final : public StoreSnapshot {
 public:
  explicit Snapshot(StoreSnapshots& owner)
      : owner_(owner),
        parts_(owner.parts_),
        dead_bytes_(parts_.values.dead_bytes()),
        had_freed_all_(parts_.health.state() != StoreState::healthy && parts_.values.is_idle()) {}
  Snapshot(const Snapshot&) = delete;
  Snapshot& operator=(const Snapshot&) = delete;
  ~Snapshot() override {
    if (status_) owner_.remove(this);
  }

  Result<bool> prepare() override {
    if (status_ && is_saving_) parts_.want_checkpoint();
    if (status_ && !table_ && parts_.checkpointer.full()) give_up("its disk is full");
    if (!status_) return std::unexpected(status_.error());
    return table_ != nullptr;
  }

  Result<void> scan(BytesView from, BytesView to, const Store::Visitor& visit) const override {
    if (!status_) return status_;
    if (!table_) return fail(ErrorCode::unavailable, "the snapshot waits for a checkpoint");
    return parts_.data.scan(
        {.newer = former_.get(), .older = nullptr, .table = *table_, .hidden = dropped_},
        Space::records, from, to, visit, Detail::whole);
  }

  std::shared_ptr<const PinnedTable> table() const override { return table_; }

  void save(BytesView key) {
    if (!is_saving_ || former_->find(Space::records, key) != nullptr) return;
    if (auto copied = parts_.data.copy_record(key, *former_); !copied) {
      return give_up(copied.error().message);
    }
    if (former_->bytes() > parts_.memory_bytes) give_up("a checkpoint took too long");
  }

  void on_freeze() {
    // Later writes are about to join the checkpoint for which this snapshot waits.
    if (!is_saving_ && !table_) give_up("its disk is full");
    is_saving_ = false;
  }

  void on_progress() {
    if (parts_.data.active().is_empty()) is_saving_ = false;
    if (is_saving_ || table_ || parts_.checkpointer.frozen() != nullptr) return;
    auto pinned = parts_.table.pin();
    if (!pinned) return give_up(pinned.error().message);
    table_ = *std::move(pinned);
  }

  /// Returns the disk space that would become free without this snapshot.
  [[nodiscard]] std::uint64_t kept_bytes() const {
    // Values that were dead before the snapshot count only if the collector would free them now.
    const bool counts_all = parts_.health.state() == StoreState::read_only && !had_freed_all_;
    const std::uint64_t before = counts_all ? 0 : dead_bytes_;
    return (table_ ? table_->kept_bytes() : 0) +
           (std::max(parts_.values.dead_bytes(), before) - before);
  }

  void give_up(const std::string& why) {
    status_ = fail(ErrorCode::not_found, "it gave the snapshot up: " + why);
    table_.reset();
    former_.reset();
    owner_.remove(this);
  }

 private:
  StoreSnapshots& owner_;
  const Parts& parts_;
  Result<void> status_;
  bool is_saving_ = true;  // true while new writes still go into the snapshot's checkpoint
  std::unique_ptr<Overlay> former_ = std::make_unique<Overlay>();
  std::shared_ptr<const PinnedTable> table_;
  const HiddenRanges dropped_ = parts_.data.dropping();
  const std::uint64_t dead_bytes_;  // when the snapshot began
  const bool had_freed_all_;        // the disk was full then, and the collector was idle
};

StoreSnapshots::StoreSnapshots(Parts parts)
    : parts_(std::move(parts)), room_timer_(parts_.timers, [this] { look_at_room(); }) {}

std::unique_ptr<StoreSnapshot> StoreSnapshots::take() {
  auto snapshot = std::make_unique<Snapshot>(*this);
  all_.push_back(snapshot.get());
  parts_.values.set_paused(true);
  room_timer_.start(limits::snapshot_room_look);
  snapshot->on_progress();
  return snapshot;
}

void StoreSnapshots::remove(const Snapshot* snapshot) {
  std::erase(all_, snapshot);
  parts_.values.set_paused(!all_.empty());
}

// The loops below run backwards, because a snapshot that gives up leaves the list.

void StoreSnapshots::save(BytesView key) {
  if (is_planted("snapshot of later writes")) return;
  for (std::size_t i = all_.size(); i-- > 0;) all_[i]->save(key);
}

void StoreSnapshots::on_freeze() {
  for (std::size_t i = all_.size(); i-- > 0;) all_[i]->on_freeze();
}

void StoreSnapshots::on_progress() {
  for (std::size_t i = all_.size(); i-- > 0;) all_[i]->on_progress();
}

void StoreSnapshots::give_up_all(const std::string& why) {
  while (!all_.empty()) all_.back()->give_up(why);
}

void StoreSnapshots::look_at_room() {
  if (parts_.health.state() == StoreState::stopped) return give_up_all(parts_.health.reason());
  for (std::size_t i = all_.size(); i-- > 0;) {
    const std::uint64_t kept = all_[i]->kept_bytes();
    // Freeing the space takes time, so the snapshot goes before writes are refused.
    const bool is_short = parts_.health.state() == StoreState::read_only ||
                          parts_.health.is_table_nearly_full(kept / 2);
    if (is_short && kept > limits::snapshot_tolerated_bytes) {
      all_[i]->give_up("its disk is nearly full");
    }
  }
  if (!all_.empty()) room_timer_.start(limits::snapshot_room_look);
}

}  // namespace coterie
