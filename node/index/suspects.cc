#include "node/index/suspects.h"

#include <algorithm>
#include <utility>

#include "base/planted.h"

namespace coterie::index {

void Suspects::add(BytesView record, BytesView entry) {
  const auto [at, is_new] = records_.try_emplace(Bytes(record));
  if (is_new) queue_.emplace_back(record);
  if (at->second.try_emplace(Bytes(entry)).second) ++size_;
}

void Suspects::cancel(BytesView record, BytesView entry) {
  const auto at = records_.find(record);
  if (at == records_.end() || is_planted("write leaves erasure")) return;
  size_ -= at->second.erase(Bytes(entry));
}

std::optional<Bytes> Suspects::next() {
  while (!queue_.empty()) {
    Bytes record = std::move(queue_.front());
    queue_.pop_front();
    if (!records_.at(record).empty()) return record;
    records_.erase(record);
  }
  return std::nullopt;
}

void Suspects::begin_read(BytesView record, std::uint64_t revision) {
  // An earlier revision still counts, because no write of the entry has come since.
  for (auto& [entry, needed] : records_.find(record)->second) {
    needed = std::min(needed.value_or(revision), revision);
  }
}

std::vector<Bytes> Suspects::end_read(BytesView record, const std::optional<Finding>& found) {
  std::vector<Bytes> unneeded;
  const auto at = records_.find(record);
  size_ -= std::erase_if(at->second, [&](const auto& suspect) {
    const auto& [entry, needed] = suspect;
    // The copy may have voted for a write that is chosen only after the read.
    if (!found || !needed ||
        (found->revision < *needed && !is_planted("eraser ignores revision"))) {
      return false;
    }
    if (!std::ranges::binary_search(found->entries, entry)) unneeded.push_back(entry);
    return true;
  });
  if (at->second.empty()) {
    records_.erase(at);
  } else {
    queue_.emplace_back(record);
  }
  return unneeded;
}

}  // namespace coterie::index
