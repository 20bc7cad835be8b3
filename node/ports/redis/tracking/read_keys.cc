#include "node/ports/redis/tracking/read_keys.h"

namespace coterie::redis {
namespace {

constexpr std::size_t memory_of_reader = 64;

std::size_t memory_of_read_key(const KeyName& name) {
  return 192 + 2 * name.key().size();
}

}  // namespace

void ReadKeys::add(const KeyName& name, const Read& read) {
  const auto [at, is_new] = entries_.try_emplace(name);
  Entry& entry = at->second;
  if (is_new) bytes_ += memory_of_read_key(name);
  if (entry.revisions.try_emplace(read.reader, read.revision).second) bytes_ += memory_of_reader;
  if (read.expires_ms == 0 || (entry.expires_ms != 0 && entry.expires_ms <= read.expires_ms))
    return;
  expiries_.erase({entry.expires_ms, name});
  entry.expires_ms = read.expires_ms;
  expiries_.emplace(entry.expires_ms, name);
}

std::vector<ConnectionId> ReadKeys::take(const KeyName& name, std::uint64_t revision,
                                         std::optional<ConnectionId> only) {
  const auto found = entries_.find(name);
  if (found == entries_.end()) return {};
  Entry& entry = found->second;
  std::vector<ConnectionId> readers;
  std::erase_if(entry.revisions, [&](const auto& each) {
    if (each.second >= revision || (only && only != each.first)) return false;
    readers.push_back(each.first);
    return true;
  });
  bytes_ -= readers.size() * memory_of_reader;
  if (!entry.revisions.empty()) return readers;
  bytes_ -= memory_of_read_key(name);
  expiries_.erase({entry.expires_ms, name});
  entries_.erase(found);
  return readers;
}

std::optional<KeyName> ReadKeys::excess() {
  if (bytes_ <= bytes_most_) return std::nullopt;
  const auto next = entries_.upper_bound(last_excess_);
  last_excess_ = (next == entries_.end() ? entries_.begin() : next)->first;
  return last_excess_;
}

}  // namespace coterie::redis
