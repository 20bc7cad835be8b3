#include "node/control/autopilot/comeback.h"

#include <algorithm>
#include <chrono>

#include "node/common/ring_view.h"
#include "node/control/autopilot/lost_members.h"
#include "ring/autopilot/situation.h"

namespace coterie {
namespace {

/// Each look asks all members, so looks get rarer while the node waits.
constexpr auto comeback_pause_least = std::chrono::seconds(1);
constexpr auto comeback_pause_most = std::chrono::seconds(5);
/// Nothing may speak against a recovery for this long. The members notice the node meanwhile, and
/// hold the removal of the lost member back.
constexpr auto comeback_calm = std::chrono::seconds(3);
/// Several nodes can have one name. One that has just begun to recover needs this time to restart.
constexpr auto comeback_calm_by_name = std::chrono::seconds(10);

}  // namespace

void Comeback::on_foreign_epoch() {
  if (found_at_ || !seams_.recover) return;
  found_at_ = hindered_at_ = seams_.clock.now();
  look();
}

void Comeback::look_later() {
  const Duration pause = std::clamp<Duration>((seams_.clock.now() - *found_at_) / 16,
                                              comeback_pause_least, comeback_pause_most);
  alarm_.start(pause);
}

const Member* Comeback::lost_member(const FactsByAddress& answers) const {
  if (!seams_.status.is_empty()) return nullptr;
  return lost_member_of(self_, *seams_.status.foreign(), seams_.names.all(), answers);
}

void Comeback::look() {
  if (!seams_.status.is_empty()) return;
  const Member* lost = lost_member({});
  const gossip::Gossip& table = seams_.gossip.gossip();
  const gossip::Member* known = lost == nullptr ? nullptr : table.find(lost->id);
  const bool runs_elsewhere = known != nullptr && known->state == gossip::MemberState::alive &&
                              known->address != table.self().address;
  if (lost == nullptr || runs_elsewhere) {
    hindered_at_ = seams_.clock.now();
    return wait(nullptr, "");
  }
  // A node without seeds has only been shown the epoch.
  seams_.gossip.greet(*seams_.status.foreign());
  std::vector<Address> whom;
  for (const gossip::Member* other : table.members()) {
    if (other->state == gossip::MemberState::alive || other == known)
      whom.push_back(other->address);
  }
  std::ranges::sort(whom);
  whom.erase(std::ranges::unique(whom).begin(), whom.end());
  seams_.survey.ask_lasting(whom, [this](const FactsByAddress& answers) { judge(answers); });
}

std::string Comeback::obstacle_in_gossip(const Member& lost) const {
  for (const Member& member : seams_.status.foreign()->members()) {
    const gossip::Member* known = seams_.gossip.gossip().find(member.id);
    if (known == nullptr || member.id == lost.id) continue;
    const auto meta = decode_meta(known->meta);
    if (meta && has_weak_copies(*meta)) {
      return "node " + short_name(member.id) + " has copies that are refilled or do not vote yet";
    }
  }
  return {};
}

void Comeback::judge(const FactsByAddress& answers) {
  const Instant now = seams_.clock.now();
  const Member* lost = lost_member(answers);
  if (lost == nullptr) {
    hindered_at_ = now;
    return wait(nullptr, "");
  }
  const Epoch& epoch = *seams_.status.foreign();
  std::string obstacle = obstacle_to_recovery(self_, *lost, epoch, seams_.names.all(), answers);
  if (obstacle.empty()) obstacle = obstacle_in_gossip(*lost);
  if (!obstacle.empty()) {
    hindered_at_ = now;
    return wait(lost, "but not while " + obstacle);
  }
  const bool has_address = lost->address == self_.gossip_address;
  // This node may have missed the news of another empty node with its name.
  if (!has_address) seams_.gossip.refresh();
  // After maintenance, the volume may only not be mounted yet.
  const Duration patience = epoch.autopilot().policy.patience;
  if (was_stopped_cleanly(lost->id, answers) && now < *found_at_ + patience) {
    return wait(lost, "but only " + autopilot::time_text(patience) +
                          " after its start, because that member was stopped cleanly");
  }
  if (now < hindered_at_ + (has_address ? comeback_calm : comeback_calm_by_name)) {
    return wait(lost, "in a few seconds");
  }
  Order order{.member = lost->id, .seeds = {}};
  for (const Member& member : epoch.members()) {
    const auto address = Address::parse(member.address);
    if (address && member.id != lost->id) order.seeds.push_back(*address);
  }
  seams_.recover(std::move(order));
}

void Comeback::wait(const Member* lost, const std::string& until) {
  look_later();
  if (lost == nullptr) return seams_.status.note_comeback("");
  const std::string id = to_hex(lost->id);
  seams_.status.note_comeback(
      "this node has no data, but the " +
      std::string(lost->address == self_.gossip_address ? "address" : "name") + " of member " + id +
      "; it recovers as that member by itself, " + until +
      ". If the data still exists, stop this node and mount its volume. To recover at once, start "
      "this node with `coterie-node --recover-as " +
      id + " --config FILE`");
}

}  // namespace coterie
