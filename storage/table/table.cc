#include "storage/table/table.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <tuple>
#include <utility>

namespace coterie {
namespace {

/// Runs `scan` with a visitor that stops when `entries` are used up.
Result<Bytes> scan_counted(const auto& scan, std::size_t& entries, const Store::Visitor& visit) {
  Bytes unread;
  auto done = scan([&](BytesView key, BytesView value) {
    if (entries == 0) {
      unread = key;
      return false;
    }
    --entries;
    return visit(key, value);
  });
  if (!done) return std::unexpected(std::move(done).error());
  return unread;
}

}  // namespace

Result<Bytes> Table::scan_some(ScanOrder order, Space space, BytesView from, BytesView to,
                               std::size_t& entries, const Store::Visitor& visit) const {
  return scan_counted(std::bind_front(&Table::scan_in, this, order, space, from, to), entries,
                      visit);
}

Result<Bytes> Table::scan_some_apart(Space space, BytesView from, BytesView to,
                                     std::size_t& entries, const Store::Visitor& visit) const {
  return scan_counted(std::bind_front(&Table::scan_apart, this, space, from, to), entries, visit);
}

Result<void> Table::cut(std::span<const Range> ranges, std::span<const Entry> entries) {
  std::deque<Bytes> keys;
  std::vector<Entry> all(entries.begin(), entries.end());
  for (const Range& range : ranges) {
    auto done = scan_apart(range.space, range.from, range.to, [&](BytesView key, BytesView) {
      all.push_back({.space = range.space, .key = keys.emplace_back(key), .value = {}});
      return true;
    });
    if (!done) return done;
  }
  std::ranges::sort(all, {}, [](const Entry& entry) { return std::tie(entry.space, entry.key); });
  return commit(all, std::nullopt);
}

}  // namespace coterie
