#include "storage/fakes/memory_store.h"

#include <algorithm>
#include <utility>

#include "storage/key_check.h"
#include "storage/map_scan.h"
#include "storage/store_snapshot.h"

namespace coterie {

MemoryStore::MemoryStore(std::uint32_t partitions, Durability durability)
    : durability_(durability), trees_(partitions) {}

void MemoryStore::write() {
  if (written_ == last_) return;
  written_ = last_;
  tell();
}

void MemoryStore::sync() {
  is_sync_requested_ = false;
  if (synced_ == last_) return;
  written_ = last_;
  synced_ = last_;
  tell();
}

void MemoryStore::set_state(StoreState state, std::string reason) {
  state_ = state;
  reason_ = std::move(reason);
  tell();
}

Result<Store::Stored> MemoryStore::read(Space space, BytesView key) const {
  const auto map = maps_.find(space);
  if (map == maps_.end()) return Stored{};
  const auto place = map->second.find(key);
  if (place == map->second.end()) return Stored{};
  return Stored{.value = place->second.value, .rests_on = place->second.position};
}

bool MemoryStore::fetch(std::vector<Wanted> wanted, Instant /*until*/,
                        std::move_only_function<void()> done) {
  if (fetched_.size() >= fetch_room_) return false;
  for (auto& each : wanted) wanted_.push_back(std::move(each));
  fetched_.push_back(std::move(done));
  return true;
}

void MemoryStore::end_fetches() {
  wanted_.clear();
  for (auto& done : std::exchange(fetched_, {})) done();
}

Result<LogPosition> MemoryStore::append(std::span<Write> writes) {
  if (state_ == StoreState::stopped) return fail(ErrorCode::closed, reason_);
  if (auto checked = check_keys(writes); !checked) {
    return std::unexpected(std::move(checked).error());
  }
  if (state_ == StoreState::read_only && std::ranges::any_of(writes, needs_room)) {
    return fail(ErrorCode::read_only, reason_);
  }
  for (const Write& write : writes) {
    if (write.space == Space::records && is_dropping(trees_.partition_of(write.key))) {
      return fail(ErrorCode::unavailable, "the partition is being dropped");
    }
  }
  if (writes.empty()) return last_;
  last_.value += 1;
  for (auto& write : writes) {
    const bool is_damaged = write.space == Space::records && write.replaces_damaged;
    const Bytes key = is_damaged ? write.key : Bytes();
    if (write.space == Space::records && !is_damaged) {
      trees_.change(write.key, write.old_leaf_hash, write.new_leaf_hash);
    }
    maps_[write.space].insert_or_assign(std::move(write.key),
                                        Entry{.value = std::move(write.value), .position = last_});
    if (is_damaged) {
      (void)trees_.recount(key, [this](BytesView from, BytesView to, const Visitor& visit) {
        return scan(Space::records, from, to, visit);
      });
    }
  }
  while (trees_.wants_deepening() && trees_.deepen(*this)) {
  }
  if (durability_ == Durability::immediate) written_ = synced_ = last_;
  return last_;
}

Result<void> MemoryStore::drop(PartitionId partition) {
  if (state_ == StoreState::stopped) return fail(ErrorCode::closed, reason_);
  std::erase_if(maps_[Space::records],
                [&](const auto& entry) { return trees_.partition_of(entry.first) == partition; });
  trees_.drop(partition);
  if (do_drops_last_) dropping_.insert(partition);
  return {};
}

void MemoryStore::set_progress_handler(std::function<void()> handler) {
  handler_ = std::move(handler);
}

Result<void> MemoryStore::scan(Space space, BytesView from, BytesView to,
                               const Visitor& visit) const {
  return scan_in(ScanOrder::ascending, space, from, to, visit);
}

Result<void> MemoryStore::skim_back(Detail /*detail*/, Space space, BytesView from, BytesView to,
                                    const Visitor& visit) const {
  return scan_in(ScanOrder::descending, space, from, to, visit);
}

Result<void> MemoryStore::scan_in(ScanOrder order, Space space, BytesView from, BytesView to,
                                  const Visitor& visit) const {
  if (scan_failure_) return std::unexpected(*scan_failure_);
  const auto map = maps_.find(space);
  if (map == maps_.end()) return {};
  scan_map(map->second, order, from, to, [&](BytesView key, const Entry& entry) {
    if (!entry.value) return true;
    ++scanned_entries_;
    return visit(key, *entry.value);
  });
  return {};
}

Result<Bytes> MemoryStore::skim_some(Wanted& page, const Visitor& visit) const {
  if (scan_failure_) return std::unexpected(*scan_failure_);
  const auto map = maps_.find(page.space);
  Bytes unread;
  if (map == maps_.end()) return unread;
  const ScanOrder order = page.descends ? ScanOrder::descending : ScanOrder::ascending;
  scan_map(map->second, order, page.key, page.to, [&](BytesView key, const Entry& entry) {
    if (page.entries == 0) {
      unread = key;
      return false;
    }
    --page.entries;
    if (!entry.value) return true;
    ++scanned_entries_;
    return visit(key, *entry.value);
  });
  return unread;
}

const PartitionTree* MemoryStore::tree(PartitionId partition) const {
  return trees_.tree(partition);
}

bool MemoryStore::mend_leaf(PartitionId partition, unsigned depth, std::size_t leaf,
                            const TreeCell& cell) {
  return !is_dropping(partition) && trees_.mend_leaf(partition, depth, leaf, cell);
}

Result<std::shared_ptr<StoreSnapshot>> MemoryStore::snapshot() {
  struct Copy final : StoreSnapshot {
    Result<bool> prepare() override { return true; }
    Result<void> scan(BytesView from, BytesView to, const Visitor& visit) const override {
      scan_map(records, ScanOrder::ascending, from, to, visit);
      return {};
    }
    std::shared_ptr<const PinnedTable> table() const override { return nullptr; }

    std::map<Bytes, Bytes, std::less<>> records;
  };
  auto copy = std::make_shared<Copy>();
  const auto add = [&](BytesView key, BytesView value) {
    return copy->records.emplace(key, value).second;
  };
  if (auto done = scan(Space::records, {}, {}, add); !done) return std::unexpected(done.error());
  return copy;
}

StoreStatus MemoryStore::status() const {
  return {.state = state_,
          .reason = reason_,
          .records = trees_.records(),
          .backlog = backlog_,
          .damaged = damaged_};
}

std::vector<PartitionBytes> MemoryStore::partition_bytes() {
  std::vector<PartitionBytes> out;
  for (const auto& [key, entry] : maps_[Space::records]) {
    if (!entry.value) continue;
    const PartitionId partition = trees_.partition_of(key);
    if (out.empty() || out.back().partition != partition) out.push_back({partition});
    out.back().bytes += key.size() + entry.value->size();
  }
  return out;
}

Result<LogPosition> MemoryStore::clear_damage(PartitionId partition) {
  if (state_ == StoreState::stopped) return fail(ErrorCode::closed, reason_);
  std::erase(damaged_, partition);
  return last_;
}

void MemoryStore::close(std::move_only_function<void()> done) {
  written_ = synced_ = last_;
  state_ = StoreState::stopped;
  reason_ = "closed";
  done();
}

void MemoryStore::tell() {
  if (handler_) handler_();
}

}  // namespace coterie
