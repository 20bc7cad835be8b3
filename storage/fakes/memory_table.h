#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>

#include "storage/table/table.h"

namespace coterie {

/// An in-memory table for the simulator. Its data survives a simulated crash as long as the
/// simulator keeps this object. The callback passed to scan() must not call back into the table.
class MemoryTable final : public Table {
 public:
  /// Limits the total size of keys and values. A commit that would exceed `bytes` fails with
  /// read_only.
  void set_capacity(std::uint64_t bytes);
  /// Makes all later commits fail with `failure`. Pass nullopt to let them succeed again.
  void set_failure(std::optional<Error> failure);

  [[nodiscard]] Result<void> commit(std::span<const Entry> entries,
                                    std::optional<LogPosition> position) override;
  [[nodiscard]] Result<LogPosition> position() const override;
  [[nodiscard]] Result<std::optional<BytesView>> get(Space space, BytesView key) const override;
  [[nodiscard]] Result<std::shared_ptr<const PinnedTable>> pin() const override;
  [[nodiscard]] Result<void> scan_in(ScanOrder order, Space space, BytesView from, BytesView to,
                                     const Store::Visitor& visit) const override;
  [[nodiscard]] Result<void> scan_apart(Space space, BytesView from, BytesView to,
                                        const Store::Visitor& visit) const override {
    return scan(space, from, to, visit);
  }
  [[nodiscard]] Result<void> look_up_apart(std::span<const Entry> entries,
                                           const OnFound& found) const override;
  bool touch(Wanted& /*wanted*/, const OnTouched& /*on_touched*/) const override { return false; }
  void end_read() override {}
  [[nodiscard]] std::uint64_t used_bytes() const override;
  [[nodiscard]] std::uint64_t free_bytes() const override;
  [[nodiscard]] std::uint64_t entries(Space space) const;

 private:
  using Map = std::map<Bytes, Bytes, std::less<>>;

  mutable std::mutex mutex_;
  std::array<Map, spaces> maps_;
  // get() copies the value into this buffer and returns a view of the buffer, because a later
  // commit may change the stored value.
  mutable Bytes lent_;
  LogPosition position_;
  std::uint64_t used_bytes_ = 0;
  std::uint64_t capacity_ = UINT64_MAX;
  std::optional<Error> failure_;
};

}  // namespace coterie
