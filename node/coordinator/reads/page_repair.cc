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
      ++unanswered_[owner];
      waiting_ |= only(owner);
      const Repair repair = start.plan.mend(
          parts, start.asked,
          {.key = merged.key, .record = merged.record, .generation = start.generation},
          {.operation = start.scan,
           .kind = Kind::scan,
           .purpose = Purpose::repair,
           .owner = owner});
      if (repair == Repair::failed) on_failed(owner);
      if (repair == Repair::done) on_stored(owner);
    }
  }
}

void PageRepair::on_stored(std::uint8_t owner) {
  if (unanswered_[owner] == 0) return;
  if (--unanswered_[owner] == 0) waiting_ &= ~only(owner);
}

}  // namespace coterie::coordinator
