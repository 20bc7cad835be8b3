#include "client/tool/kafka/topic_index.h"

#include <algorithm>

namespace coterie::tool {

void TopicIndex::put(const KafkaMessage& message, const MessageOrigin& origin) {
  if (!message.key) return;
  erase(*message.key);
  if (!message.value) return;
  std::uint64_t expires_ms = 0;
  for (const auto& value : values_of(message)) {
    expires_ms = value.expires_ms == 0 ? 0 : std::max(expires_ms, value.expires_ms);
    if (expires_ms == 0) break;
  }
  entries_[*message.key] = {origin.pass, expires_ms, origin.partition};
  if (expires_ms != 0) expiries_.emplace(expires_ms, *message.key);
}

void TopicIndex::erase(const Bytes& combined) {
  const auto found = entries_.find(combined);
  if (found == entries_.end()) return;
  expiries_.erase({found->second.expires_ms, combined});
  entries_.erase(found);
}

std::vector<TopicIndex::Key> TopicIndex::not_of_pass(std::uint64_t pass) const {
  std::vector<Key> out;
  for (const auto& [combined, entry] : entries_) {
    if (entry.pass != pass) out.push_back({combined, entry.partition});
  }
  return out;
}

std::vector<TopicIndex::Key> TopicIndex::under(const Bytes& key) const {
  std::vector<Key> out;
  if (const auto plain = entries_.find(key); plain != entries_.end() && !key.contains('\t')) {
    out.push_back({key, plain->second.partition});
  }
  const Bytes prefix = message_key_prefix(key);
  for (auto at = entries_.lower_bound(prefix);
       at != entries_.end() && at->first.starts_with(prefix); ++at) {
    out.push_back({at->first, at->second.partition});
  }
  return out;
}

std::vector<TopicIndex::Key> TopicIndex::expired(std::uint64_t now_ms) const {
  std::vector<Key> out;
  for (const auto& [expires_ms, combined] : expiries_) {
    if (expires_ms > now_ms) break;
    out.push_back({combined, entries_.at(combined).partition});
  }
  return out;
}

}  // namespace coterie::tool
