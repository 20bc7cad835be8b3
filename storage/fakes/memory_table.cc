#include "storage/fakes/memory_table.h"

#include <tuple>
#include <utility>

#include "base/check.h"
#include "storage/map_scan.h"

namespace coterie {

void MemoryTable::set_capacity(std::uint64_t bytes) {
  const std::scoped_lock lock(mutex_);
  capacity_ = bytes;
}

void MemoryTable::set_failure(std::optional<Error> failure) {
  const std::scoped_lock lock(mutex_);
  failure_ = std::move(failure);
}

Result<void> MemoryTable::commit(std::span<const Entry> entries,
                                 std::optional<LogPosition> position) {
  const std::scoped_lock lock(mutex_);
  if (failure_) return std::unexpected(*failure_);
  auto used = used_bytes_;
  const Entry* before = nullptr;
  for (const auto& entry : entries) {
    check(before == nullptr ||
              std::tie(before->space, before->key) < std::tie(entry.space, entry.key),
          "the entries of a commit are sorted and name each key once");
    before = &entry;
    const auto& map = maps_[index_of(entry.space)];
    if (const auto old = map.find(entry.key); old != map.end()) {
      used -= old->first.size() + old->second.size();
    }
    if (entry.value) used += entry.key.size() + entry.value->size();
  }
  if (used > capacity_) return fail(ErrorCode::read_only, "the table is full");
  for (const auto& entry : entries) {
    auto& map = maps_[index_of(entry.space)];
    if (entry.value) {
      map.insert_or_assign(Bytes(entry.key), Bytes(*entry.value));
    } else if (const auto old = map.find(entry.key); old != map.end()) {
      map.erase(old);
    }
  }
  used_bytes_ = used;
  if (position) position_ = *position;
  return {};
}

Result<LogPosition> MemoryTable::position() const {
  const std::scoped_lock lock(mutex_);
  return position_;
}

Result<std::optional<BytesView>> MemoryTable::get(Space space, BytesView key) const {
  const std::scoped_lock lock(mutex_);
  const auto& map = maps_[index_of(space)];
  const auto place = map.find(key);
  if (place == map.end()) return std::nullopt;
  lent_ = place->second;
  return BytesView(lent_);
}

Result<std::shared_ptr<const PinnedTable>> MemoryTable::pin() const {
  struct Copy final : PinnedTable {
    Result<void> scan_in(ScanOrder order, Space space, BytesView from, BytesView to,
                         const Store::Visitor& visit) const override {
      return table.scan_in(order, space, from, to, visit);
    }
    std::uint64_t kept_bytes() const override { return 0; }

    MemoryTable table;
  };
  auto copy = std::make_shared<Copy>();
  const std::scoped_lock lock(mutex_);
  copy->table.maps_ = maps_;
  return copy;
}

Result<void> MemoryTable::scan_in(ScanOrder order, Space space, BytesView from, BytesView to,
                                  const Store::Visitor& visit) const {
  const std::scoped_lock lock(mutex_);
  scan_map(maps_[index_of(space)], order, from, to, visit);
  return {};
}

Result<void> MemoryTable::look_up_apart(std::span<const Entry> entries,
                                        const OnFound& found) const {
  const std::scoped_lock lock(mutex_);
  for (const Entry& entry : entries) {
    const auto& map = maps_[index_of(entry.space)];
    if (const auto place = map.find(entry.key); place != map.end()) found(entry, place->second);
  }
  return {};
}

std::uint64_t MemoryTable::used_bytes() const {
  const std::scoped_lock lock(mutex_);
  return used_bytes_;
}

std::uint64_t MemoryTable::free_bytes() const {
  const std::scoped_lock lock(mutex_);
  return capacity_ > used_bytes_ ? capacity_ - used_bytes_ : 0;
}

std::uint64_t MemoryTable::entries(Space space) const {
  const std::scoped_lock lock(mutex_);
  return maps_[index_of(space)].size();
}

}  // namespace coterie
