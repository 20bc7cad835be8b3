#include "storage/values/value_collector.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/limits.h"

namespace coterie {
namespace {

using Range = ValueCollector::Range;

/// Returns the whole blocks of the file system in which no value lies.
std::vector<Range> holes_between(std::vector<Range> values, std::uint64_t file_bytes) {
  constexpr std::uint64_t block_bytes = 4096;
  std::ranges::sort(values, {}, &Range::offset);
  values.push_back({.offset = file_bytes});
  std::vector<Range> holes;
  std::uint64_t used_to = 0;
  for (const Range& value : values) {
    const std::uint64_t from = (used_to + block_bytes - 1) / block_bytes * block_bytes;
    const std::uint64_t to = value.offset / block_bytes * block_bytes;
    if (from < to) holes.push_back({.offset = from, .size = to - from});
    used_to = std::max(used_to, value.offset + value.size);
  }
  return holes;
}

std::uint64_t bytes_in(const std::vector<Range>& ranges) {
  std::uint64_t sum = 0;
  for (const Range& range : ranges) sum += range.size;
  return sum;
}

}  // namespace

Result<ValueCollector::Inspection> ValueCollector::inspect(value_ledger::Account::Dead worth) {
  if (++inspections_ % limits::inspections_before_retry == 0) failing_.clear();
  using enum value_ledger::Account::Dead;
  const auto& due = values_.files_with(can_punch_ ? worth : as_much_as_live);
  Inspection out;
  auto next = due.upper_bound(last_failed_);
  for (std::size_t left = due.size(); left > 0; --left) {
    if (next == due.end()) next = due.begin();
    const std::uint64_t file = *next++;
    if (failing_.contains(file)) {
      out.has_skipped = true;
      continue;
    }
    const auto opened = files_.open(values_.path_of(file), FileSystem::Mode::read);
    const bool is_lost = !opened && (opened.error().code == ErrorCode::not_found ||
                                     opened.error().code == ErrorCode::corrupt);
    if (!opened && !is_lost) return skip(file, opened.error());
    const auto names = opened ? (*opened)->names() : 0;
    const auto size = opened ? (*opened)->size() : 0;
    if (!names || !size) return skip(file, names ? size.error() : names.error());
    if (*names > 1) {
      out.waits_for_log = true;
      continue;
    }
    // After a short write, a file is longer than the place where its next value goes.
    auto finding = inspect_file(file, std::min(*size, values_.open_from(file)), worth != some);
    if (!finding) return skip(file, finding.error());
    out.finding = *std::move(finding);
    break;
  }
  return out;
}

std::unexpected<Error> ValueCollector::skip(std::uint64_t file, const Error& why) {
  last_failed_ = file;
  if (why.code != ErrorCode::read_only) failing_.insert(file);
  return std::unexpected(why);
}

Result<ValueCollector::Finding> ValueCollector::inspect_file(std::uint64_t file,
                                                             std::uint64_t file_bytes,
                                                             bool may_move) {
  const auto lists = value_ledger::read_lists(table_, file);
  if (!lists) return std::unexpected(lists.error());
  std::vector<Table::Entry> listed;
  const auto add = [&](BytesView list) {
    const auto names = value_ledger::decode_list(list);
    if (!names) return false;
    for (const ValueName& name : *names) listed.push_back({.space = name.space, .key = name.key});
    return true;
  };
  const bool is_damaged = !std::ranges::all_of(*lists | std::views::values, add);
  const auto complete = is_damaged ? value_ledger::list_by_scan(table_, file) : Bytes();
  if (!complete) return std::unexpected(complete.error());
  if (is_damaged) add(*complete);
  const auto values = living(file, std::move(listed));
  if (!values) return std::unexpected(values.error());
  std::vector<Range> ranges;
  for (const Living& value : *values) ranges.push_back(value.range);
  Finding out{.file = file, .holes = holes_between(ranges, file_bytes), .is_empty = ranges.empty()};
  const std::uint64_t live_bytes = bytes_in(ranges);
  const std::uint64_t taken_bytes = file_bytes - (can_punch_ ? bytes_in(out.holes) : 0);
  const bool is_wasteful =
      taken_bytes > live_bytes + live_bytes / 2 || live_bytes < values_.options().file_bytes / 16;
  // A damaged list is removed with its file.
  if (!out.is_empty && (is_wasteful || is_damaged) && may_move && !values_.is_collecting(file)) {
    // If the values cannot be moved now, the holes still help.
    out.is_empty = move_out(file, *values).has_value();
  }
  out.dead_bytes = values_.accounts().at(file).dead_bytes;
  if (out.is_empty) {
    for (const auto& [key, list] : *lists) out.erased_lists.push_back({key, std::nullopt});
    // A checkpoint may come before reclaim(), and must add no values to a file that is about to go.
    values_.stop_collecting(file);
  }
  return out;
}

/// Returns those of the listed values that the table still finds in the file, sorted by name.
Result<std::vector<ValueCollector::Living>> ValueCollector::living(
    std::uint64_t file, std::vector<Table::Entry> listed) const {
  const auto name_of = [](const Table::Entry& entry) {
    return ValueName{.space = entry.space, .key = entry.key};
  };
  std::ranges::sort(listed, {}, name_of);
  listed.erase(std::ranges::unique(listed, {}, name_of).begin(), listed.end());
  std::vector<Living> out;
  auto done = table_.look_up_apart(listed, [&](const Table::Entry& entry, BytesView stored) {
    const auto place = ValueReference::decode(entry.key, stored);
    if (!place || place->file != file) return;
    out.push_back(
        {.name = name_of(entry), .range = {.offset = place->offset, .size = place->size}});
  });
  if (!done) return std::unexpected(std::move(done).error());
  return out;
}

Result<void> ValueCollector::move_out(std::uint64_t file, const std::vector<Living>& values) {
  ValueReader reader(files_, values_.options().directory);
  std::vector<Bytes> stored(values.size());
  std::vector<Table::Entry> entries;
  for (std::size_t i = 0; i < values.size(); ++i) {
    const auto& [name, range] = values[i];
    const auto read =
        reader.read({.file = file, .offset = range.offset, .size = range.size}, stored[i]);
    if (!read.value_or(false)) return fail(ErrorCode::io, "a value cannot be read");
    entries.push_back({.space = name.space, .key = name.key, .value = stored[i]});
  }
  return values_.commit({.entries = entries});
}

Result<void> ValueCollector::reclaim(const Finding& finding) {
  if (auto done = free_space(finding); !done) return skip(finding.file, done.error());
  return {};
}

Result<void> ValueCollector::free_space(const Finding& finding) {
  if (finding.is_empty) {
    return values_.settle(finding.file, std::nullopt, finding.erased_lists);
  }
  if (can_punch_ && !finding.holes.empty()) {
    const auto file = files_.open(values_.path_of(finding.file), FileSystem::Mode::read_write);
    if (!file) return std::unexpected(file.error());
    for (const Range& hole : finding.holes) {
      auto punched = (*file)->punch(hole.offset, hole.size);
      if (!punched && punched.error().code != ErrorCode::refused) return punched;
      // The account stays as it is, so the file is inspected again, and its values may move.
      can_punch_ = punched.has_value();
      if (!can_punch_) return {};
    }
    if (auto synced = (*file)->sync(); !synced) return synced;
  }
  value_ledger::Account account = values_.accounts().at(finding.file);
  account.dead_bytes -= std::min(account.dead_bytes, finding.dead_bytes);
  return values_.settle(finding.file, account, {});
}

}  // namespace coterie
