#include "client/feed/work.h"

#include <algorithm>

#include "base/backoff.h"
#include "base/hash.h"

namespace coterie::client::feed {

bool Memory::has(std::uint64_t name, std::uint64_t value) const {
  for (const auto* entries : {&young_, &old_}) {
    if (const auto found = entries->find(name); found != entries->end()) {
      return found->second == value;
    }
  }
  return false;
}

void Memory::put(std::uint64_t name, std::uint64_t value) {
  if (young_.size() >= limits::feed_memory_entries) old_ = std::exchange(young_, {});
  young_[name] = value;
}

void Tries::on_failure(Error error, Instant now) {
  next = now + Backoff{limits::feed_pause_least, limits::feed_pause_most}.doubled(failures);
  last_error = std::move(error);
  ++failures;
}

std::chrono::milliseconds Tries::patience() const {
  constexpr Backoff timeouts{limits::feed_patience_least, limits::feed_patience_most};
  return std::chrono::floor<std::chrono::milliseconds>(timeouts.doubled(failures));
}

void Work::note_answer(const Result<Bytes>& body) {
  if (body) {
    large_answer_bytes_ = std::max(body->size(), large_answer_bytes_ - large_answer_bytes_ / 16);
  } else if (body.error().code == ErrorCode::forbidden ||
             body.error().code == ErrorCode::unauthenticated) {
    refusal_ = body.error();
  }
}

void Work::deliver(FeedEvent event, bool may_repeat) {
  std::size_t bytes = sizeof event + event.key.size() + event.sort_key.size();
  std::uint64_t version = hash64(event.context.bytes(), event.values.size());
  for (const Sibling& value : event.values) {
    version = hash64({}, version ^ value.expires_ms) + value.timestamp.value;
    bytes += value.value.size();
  }
  for (const auto& [field, value] : event.fields) bytes += field.size() + value.size();
  if (event.kind == FeedEvent::Kind::record) {
    const std::uint64_t name = hash64(event.sort_key, hash64(event.key));
    if (!may_repeat && delivered_.has(name, version)) return;
    delivered_.put(name, version);
  }
  event_bytes_ += bytes;
  events_.push_back(std::move(event));
}

std::vector<FeedEvent> Work::take_events() {
  event_bytes_ = 0;
  return std::exchange(events_, {});
}

}  // namespace coterie::client::feed
