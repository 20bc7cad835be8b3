#include "storage/values/value_shares.h"

#include <algorithm>
#include <set>

#include "storage/records/key.h"
#include "storage/values/value_reference.h"

namespace coterie {

void ValueShares::open(const value_ledger::Accounts& accounts) {
  for (const auto& [file, account] : accounts) {
    uncounted_[file] = account.live_bytes;
    uncounted_bytes_ += account.live_bytes;
  }
}

void ValueShares::apply(const Change& change) {
  // This is always a death, because new values never go to the file of an earlier run.
  if (const auto file = uncounted_.find(change.file); file != uncounted_.end()) {
    const std::uint64_t bytes = std::min(file->second, change.bytes);
    file->second -= bytes;
    uncounted_bytes_ -= bytes;
    return;
  }
  if (change.entry.space != Space::records) return;
  auto& bytes = by_partition_[partition_of_key(change.entry.key, by_partition_.size()).value];
  bytes = change.is_death ? bytes - std::min(bytes.load(), change.bytes) : bytes + change.bytes;
}

void ValueShares::forget(std::uint64_t file) {
  if (const auto known = uncounted_.extract(file)) uncounted_bytes_ -= known.mapped();
}

std::optional<std::size_t> ValueShares::count_next_file(const Table& table) {
  const auto next = uncounted_.upper_bound(last_tried_);
  if (next == uncounted_.end()) return std::nullopt;
  const std::uint64_t file = last_tried_ = next->first;
  const auto lists = value_ledger::read_lists(table, file);
  if (!lists) return 0;
  // A key that was written several times is in several lists.
  std::set<BytesView> keys;
  for (const auto& [key, list] : *lists) {
    const auto names = value_ledger::decode_list(list);
    if (!names) return keys.size();
    for (const ValueName& name : *names) {
      if (name.space == Space::records) keys.insert(name.key);
    }
  }
  std::vector<Table::Entry> listed;
  listed.reserve(keys.size());
  for (const BytesView key : keys) listed.push_back({.key = key, .value = {}});
  std::vector<Change> living;
  const auto done = table.look_up_apart(listed, [&](const Table::Entry& entry, BytesView stored) {
    const auto place = ValueReference::decode(entry.key, stored);
    if (place && place->file == file) living.push_back({entry, file, place->size});
  });
  if (!done) return listed.size();
  forget(file);
  for (const Change& value : living) apply(value);
  return listed.size();
}

}  // namespace coterie
