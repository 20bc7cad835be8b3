#include "node/shard/copies/durable_gate.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/check.h"
#include "base/planted.h"

namespace coterie {

bool DurableGate::is_durable(LogPosition position, Durability durability) const {
  if (is_paused_) return false;
  if (is_planted("early answer") && position <= store_.last()) return true;
  return position <= (durability == Durability::commit ? store_.synced() : store_.written());
}

/// Stops the process if the log up to `position` is not yet as durable as the bucket requires. Call
/// this before sending an answer or reporting a vote that depends on that part of the log.
void DurableGate::check_durable(LogPosition position, Durability durability) {
  if (is_planted("early answer")) return;  // the tests must find the bug without these checks
  const LogPosition synced = store_.synced();
  check(synced >= synced_before_, "what was synced stays synced");
  synced_before_ = synced;
  check(position <= (durability == Durability::commit ? synced : store_.written()),
        "what leaves rests on nothing that could be lost");
}

void DurableGate::answer(LogPosition position, Durability durability, ConnectionId to,
                         Bytes&& frame) {
  if (is_durable(position, durability)) {
    check_durable(position, durability);
    send_(to, std::move(frame));
    return;
  }
  add(durability, {.position = position, .to = to, .frame = std::move(frame)});
}

void DurableGate::vote(LogPosition position, Durability durability, coordinator::Tag tag) {
  add(durability, {.position = position, .tag = tag});
}

bool DurableGate::durable_or_vote(LogPosition position, Durability durability,
                                  coordinator::Tag tag) {
  if (is_durable(position, durability)) return true;
  vote(position, durability, tag);
  return false;
}

void DurableGate::call(LogPosition position, std::move_only_function<void()> then) {
  if (is_durable(position, Durability::commit)) {
    check_durable(position, Durability::commit);
    return then();
  }
  add(Durability::commit, {.position = position, .then = std::move(then)});
}

void DurableGate::add(Durability durability, Waiting&& waiting) {
  if (durability == Durability::commit) store_.request_sync();
  Queue& queue = durability == Durability::commit ? synced_ : written_;
  queue.drop_left();
  // During a pause, the reads of old records wait too. resume() sorts them all at once.
  if (is_paused_) return queue.all.push_back(std::move(waiting));
  // The queue is sorted by log position. Search from the back, because a new entry nearly always
  // belongs there. Only an answer about an older record can have a lower position.
  auto at = queue.all.end();
  const auto first = queue.all.begin() + static_cast<std::ptrdiff_t>(queue.first);
  while (at != first && std::prev(at)->position > waiting.position) --at;
  queue.all.insert(at, std::move(waiting));
}

void DurableGate::release() {
  release(synced_, Durability::commit);
  release(written_, Durability::interval);
}

void DurableGate::resume() {
  is_paused_ = false;
  for (Queue* queue : {&synced_, &written_}) {
    std::ranges::stable_sort(std::span(queue->all).subspan(queue->first), {}, &Waiting::position);
  }
  release();
}

void DurableGate::drop_all() {
  synced_.clear();
  written_.clear();
}

void DurableGate::release(Queue& queue, Durability durability) {
  // Look at the queue anew in each iteration, because the callbacks may add entries to it.
  while (queue.size() > 0 && is_durable(queue.all[queue.first].position, durability)) {
    Waiting waiting = std::move(queue.all[queue.first++]);
    check_durable(waiting.position, durability);
    if (waiting.then) {
      waiting.then();
    } else if (waiting.to.value == 0) {
      on_durable_(waiting.tag);
    } else {
      send_(waiting.to, std::move(waiting.frame));
    }
  }
  queue.drop_left();
}

void DurableGate::Queue::clear() {
  all.clear();
  first = 0;
}

/// Erases the already delivered entries at the front of the queue. Usually that empties the queue,
/// so no entry has to be moved. The queue keeps its memory for reuse.
void DurableGate::Queue::drop_left() {
  if (first == all.size()) return clear();
  if (first < 64 || first < all.size() / 2) return;
  all.erase(all.begin(), all.begin() + static_cast<std::ptrdiff_t>(first));
  first = 0;
}

}  // namespace coterie
