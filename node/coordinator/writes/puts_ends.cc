// Functions that finish puts and remember their outcomes in case a client retries.

#include <algorithm>

#include "node/coordinator/writes/puts.h"

namespace coterie::coordinator {

void Puts::refuse(ClientHandle client, const Error& error) {
  ++parts_.counters.failed;
  if (error.code == ErrorCode::unknown_outcome) ++parts_.counters.unknown;
  parts_.outbox.fail(client, error);
}

void Puts::give_up_waiting(Operation& operation) {
  for (std::size_t place = 0; place < operation.owners.total; ++place) {
    if (operation.votes[place] == Vote::waiting) vote(operation, place, Vote::no);
  }
}

/// Records how many nodes acknowledged a finished put, in case the client retries it. If the
/// attempts asked for different durabilities, only the count for the stronger one is kept.
void Puts::remember(RequestMemory::Entry& entry, const Operation& operation) {
  // During a resize, the old and the new owners may each have their own W. `entry` has room for
  // only one count of acknowledgements, so store nothing.
  if (operation.owners.is_resizing()) return;
  if (entry.replicas != operation.owners.replicas) entry.votes = 0;
  entry.replicas = operation.owners.replicas;
  const auto votes = static_cast<std::uint8_t>(operation.quorum.held(operation.yes));
  if (entry.durability == operation.durability) {
    if (votes >= entry.votes) entry.stand_ins = operation.stand_ins();
    entry.votes = std::max(entry.votes, votes);
  } else if (operation.durability == Durability::commit) {
    entry.durability = operation.durability;
    entry.votes = votes;
    entry.stand_ins = operation.stand_ins();
  }
}

void Puts::finish(std::uint64_t id, Operation& operation) {
  if (!operation.request.is_zero()) {
    RequestMemory::Entry* entry = memory_.find(operation.request, Instant::min());
    if (entry != nullptr) remember(*entry, operation);
    if (entry != nullptr && entry->operation == id) entry->operation = 0;
  }
  recycle(operation.context);
  operations_.release(id);
}

/// Limits the number of puts that have answered the client but are still waiting for slow owners.
/// Otherwise they would pile up in memory until their deadlines.
void Puts::bound_waiting(std::uint64_t id) {
  waiting_.push_back(id);
  while (waiting_.size() > parts_.options.waiting_puts) {
    const std::uint64_t oldest = waiting_.front();
    waiting_.pop_front();
    Operation* operation = operations_.find(oldest);
    if (operation == nullptr) continue;
    give_up_waiting(*operation);
    finish(oldest, *operation);
  }
}

}  // namespace coterie::coordinator
