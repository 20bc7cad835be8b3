#include "node/replica/horizons.h"

#include <algorithm>

#include "base/codec.h"
#include "base/limits.h"
#include "base/planted.h"
#include "base/session/limits.h"

namespace coterie::replica {
namespace {

/// A restarted or new owner may stamp floors with a time that is this much behind the others'.
constexpr auto horizon_margin_ms =
    static_cast<std::uint64_t>(std::chrono::milliseconds(2 * limits::max_clock_skew).count());

}  // namespace

void Horizons::want(Instant now) {
  const bool is_new = !is_wanted(now);
  wanted_until_ = now + limits::horizon_demand_time;
  if (changed_in_.empty()) changed_in_.assign(slots_, round_);
  if (is_new && on_demand_) on_demand_();
}

std::size_t Horizons::slot_of(BytesView key) const {
  return ByteReader(key).u64_sorted() % slots_;
}

Horizons::Known& Horizons::known(const PartitionCopy& copy) {
  const std::size_t at = copy.partition().value;
  if (at >= copies_.size()) copies_.resize(at + 1);
  if (!copies_[at] || copies_[at]->actor != copy.actor()) {
    copies_[at] = Known{.actor = copy.actor(), .configuration = {}};
  }
  Known& known = *copies_[at];
  if (known.configuration != copy.configuration()) {
    known.configuration = copy.configuration();
    known.first_round = round_ + 1;
    known.rounds.clear();
  }
  return known;
}

std::uint32_t Horizons::begin_round(std::span<const PartitionCopy* const> copies) {
  for (const PartitionCopy* copy : copies) (void)known(*copy);
  lowest_ms_ = copies.empty() ? 0 : UINT64_MAX;
  for (const std::optional<Known>& each : copies_) {
    if (each) lowest_ms_ = std::min(lowest_ms_, each->proved.time_ms);
  }
  return ++round_;
}

void Horizons::note_equal(const PartitionCopy& copy, NodeId other, const Round& round,
                          std::span<const NodeId> others) {
  Known& own = known(copy);
  if (round.number < own.first_round) return;
  own.rounds[other] = round;
  Round all = round;
  for (const NodeId owner : others) {
    if (is_planted("horizon of one owner")) break;
    const Round& last = own.rounds[owner];
    all = {std::min(all.number, last.number), std::min(all.time_ms, last.time_ms)};
  }
  all.time_ms -= std::min(all.time_ms, horizon_margin_ms);
  own.proved = {std::max(own.proved.number, all.number), std::max(own.proved.time_ms, all.time_ms)};
}

Horizons::Facts Horizons::facts(const PartitionCopy& copy, BytesView key) const {
  const std::size_t at = copy.partition().value;
  if (at >= copies_.size() || !copies_[at] || copy.may_lack_data()) return {};
  const Known& own = *copies_[at];
  if (own.actor != copy.actor() && !is_planted("horizon outlasts a loss")) return {};
  const std::uint32_t proved =
      own.proved.number + (is_planted("everywhere during a round") ? 1 : 0);
  return {
      .horizon_ms = own.proved.time_ms,
      .is_everywhere = !key.empty() && !changed_in_.empty() && changed_in_[slot_of(key)] < proved,
      .purged_at = own.purged_at};
}

}  // namespace coterie::replica
