#include "node/ports/admin/api/record_pages.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/limits.h"
#include "node/ports/admin/api/reading_limits.h"

namespace coterie::admin {
namespace {

/// Returns the lowest key behind all keys that begin with `prefix`. It is empty if there is none.
Bytes key_behind(BytesView prefix) {
  while (prefix.ends_with('\xff')) prefix.remove_suffix(1);
  Bytes out(prefix);
  if (!out.empty()) out.back() = static_cast<char>(static_cast<unsigned char>(out.back()) + 1);
  return out;
}

/// Returns the shortest key that lies behind `last` and has records of the range from it on. For
/// "1734" and a last record "1799", that is "174". Returns nullopt if no record follows `last`.
Result<std::optional<Bytes>> split_behind(const ReadPage& read, PageRead range, BytesView last) {
  const bool may_grow = range.partition_key.size() + last.size() < limits::key_bytes;
  std::optional<Bytes> out;
  range.records = 1;
  // A longer prefix gives a lower key, so a binary search finds the shortest one.
  for (std::size_t least = 1, most = last.size() + (may_grow ? 1 : 0); least <= most;) {
    const std::size_t length = (least + most) / 2;
    range.from = length > last.size() ? Bytes(last) + '\0' : key_behind(last.substr(0, length));
    const bool is_inside = !range.from.empty() && (range.to.empty() || range.from < range.to);
    const auto page = is_inside ? first_records(read, range) : RecordPage();
    if (!page) return std::unexpected(page.error());
    if (page->records.empty()) {
      least = length + 1;
    } else {
      out = range.from;
      most = length - 1;
    }
  }
  return out;
}

}  // namespace

Result<RecordPage> first_records(const ReadPage& read, PageRead range) {
  auto page = read(range);
  range.records = 0;
  while (page && page->records.empty() && !page->next.empty()) {
    range.cursor = page->next;
    page = read(range);
  }
  return page;
}

Result<LastRecords> last_records(const ReadPage& read, const PageRead& range) {
  LastRecords out;
  std::size_t bytes = 0;
  std::vector<PageRead> parts = {range};  // the last part has the highest keys
  while (!parts.empty() && !out.is_cut) {
    auto page = first_records(read, parts.back());
    if (!page) return std::unexpected(page.error());
    if (!page->next.empty()) {
      const auto split = split_behind(read, parts.back(), page->records.back().sort_key);
      if (!split) return std::unexpected(split.error());
      if (*split) {
        PageRead later = parts.back();
        parts.back().to = later.from = **split;
        parts.push_back(std::move(later));
        continue;
      }
    }
    parts.pop_back();
    for (; !page->records.empty() && !out.is_cut; page->records.pop_back()) {
      PageRecord& record = page->records.back();
      bytes += record.sort_key.size() + record.value.size();
      out.is_cut =
          out.records.size() == limits::admin_records || bytes > limits::admin_record_bytes;
      if (!out.is_cut) out.records.push_back(std::move(record));
    }
  }
  std::ranges::reverse(out.records);
  return out;
}

}  // namespace coterie::admin
