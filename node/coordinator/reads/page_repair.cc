#include "node/coordinator/reads/page_repair.h"

#include "node/coordinator/sessions/floors.h"

namespace coterie::coordinator {

PageRepair::PageRepair(Parts& parts, const Start& start, const std::vector<Merged>& records)
    : majority_(site_majority(start.plan.owners.groups)), hoped_for_(start.answered) {
  // While owners change, those that answer reads may not be enough.
  if (!majority_.is_reached(hoped_for_)) {
    hoped_for_ |= majority_.worth_asking(hoped_for_) & start.plan.owners.without_fallbacks();
  }
  for (const Merged& merged : records) {
    const transition::Places holders = merged.differs ? 0 : start.answered;
    for (const std::uint8_t owner : EachPlace(hoped_for_ & ~holders)) {
      send(parts, start, merged, owner);
    }
  }
}

void PageRepair::send(Parts& parts, const Start& start, const Merged& merged, std::uint8_t owner) {
  const wire::ReplicaScope scope{.partition = start.asked.partition,
                                 .configuration = start.plan.configuration,
                                 .generation = start.generation};
  const Tag tag = make_tag(
      {.operation = start.scan, .kind = Kind::scan, .purpose = Purpose::repair, .owner = owner});
  ++unanswered_[owner];
  waiting_ |= only(owner);
  if (owner == start.plan.owners.self) {
    const auto stored =
        parts.local.merge(scope, merged.key, merged.record, start.asked.resolver, tag);
    if (!stored) return on_failed(owner);
    if (stored->is_durable) on_stored(owner);
  } else {
    const Target target{.node = start.plan.owners.nodes[owner], .tag = tag};
    const wire::ReplicaWrite write{.scope = scope,
                                   .key = merged.key,
                                   .record = merged.record,
                                   .durability = start.durability == Durability::commit
                                                     ? wire::Durability::commit
                                                     : wire::Durability::interval,
                                   .is_repair = false};
    if (parts.outbox.send({&target, 1}, write, start.asked.deadline) != 0) on_failed(owner);
  }
}

void PageRepair::on_stored(std::uint8_t owner) {
  if (unanswered_[owner] == 0) return;
  if (--unanswered_[owner] == 0) waiting_ &= ~only(owner);
}

}  // namespace coterie::coordinator
