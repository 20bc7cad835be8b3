// Functions for sloppy writes, in which fallbacks take the place of owners that do not answer.

#include "node/coordinator/writes/puts.h"

namespace coterie::coordinator {

/// Sends the write to as many fallbacks as are needed to make up for nodes that have failed or are
/// late. Returns true if the write can still get W acknowledgements.
bool Puts::can_reach_w(std::uint64_t id, Operation& operation) {
  while (!operation.quorum.is_reached(operation.hoped_for(false)) && stand_in(id, operation)) {
  }
  return operation.quorum.is_reached(operation.hoped_for(true));
}

/// Asks the next fallback to keep the write for an owner that lacks it. Returns false if there is
/// no fallback left.
bool Puts::stand_in(std::uint64_t id, Operation& operation) {
  const Owners& owners = operation.owners;
  const std::uint8_t lacking = operation.lacking();
  for (std::uint8_t place = owners.count; place < owners.total; ++place) {
    if (operation.votes[place] != Vote::idle) continue;
    operation.ask_stand_in(place, lacking);
    ++parts_.counters.stood_in;
    parts_.load.sent(owners.nodes[place]);
    const TagParts tag{.operation = id, .kind = Kind::put, .owner = place};
    if (send_record(tag, operation, Generation{})) return true;
    operation.last_error = "a fallback cannot be reached";
    vote(operation, place, Vote::no);
  }
  return false;
}

void Puts::add_late_timer(std::uint64_t id, const Operation& operation, const Now& now) {
  if (operation.owners.total == operation.owners.count) return;
  const Instant when = now.time + limits::stand_in_patience;
  if (when >= operation.deadline) return;
  parts_.timers.add(when,
                    make_tag({.operation = id, .kind = Kind::put, .purpose = Purpose::hedge}));
}

void Puts::on_late(std::uint64_t id, const Now& now) {
  Operation* operation = operations_.find(id);
  if (operation == nullptr || operation->is_answered) return;
  operation->note_late();
  operation->note_silence(now.time);
  add_late_timer(id, *operation, now);
  settle(id, *operation);
}

}  // namespace coterie::coordinator
