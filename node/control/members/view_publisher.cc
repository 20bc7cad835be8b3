#include "node/control/members/view_publisher.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/hash.h"
#include "node/common/shared_settings.h"
#include "ring/transition/entries.h"

namespace coterie {
namespace {

// A peer is reported as late once its epoch has differed from ours for this long.
constexpr auto epochs_differ_most = std::chrono::seconds(3);

wire::Liveness liveness_of(gossip::MemberState state) {
  switch (state) {
    case gossip::MemberState::alive:
      return wire::Liveness::alive;
    case gossip::MemberState::suspect:
      return wire::Liveness::suspect;
    case gossip::MemberState::dead:
      return wire::Liveness::dead;
    case gossip::MemberState::left:
      return wire::Liveness::left;
  }
  return wire::Liveness::dead;
}

}  // namespace

std::shared_ptr<const RingView> ViewPublisher::look() const {
  const auto& epoch = epochs_.newest();
  if (epoch == nullptr) return nullptr;
  const NodeId self = gossip_.self().id;
  auto view = std::make_shared<RingView>();
  view->epoch = epoch;
  view->clock = clock_.time().bounds();
  view->clock_trust = clock_.time().trust();
  for (const auto* member : gossip_.members()) {
    // Omit a stopped node from the view, unless the epoch still lists it as a member.
    const bool has_stopped =
        member->state == gossip::MemberState::dead || member->state == gossip::MemberState::left;
    const bool counts = epoch->member(member->id) != nullptr || member->id == self;
    if (has_stopped && !counts) continue;
    PeerView peer{.node = member->id,
                  .gossip = member->address,
                  .liveness = liveness_of(member->state),
                  .epoch = member->epoch.number,
                  .is_epoch_late = member->epoch_differed >= epochs_differ_most};
    if (member->id == self) peer.epoch = epoch->number();
    if (auto meta = decode_meta(member->meta)) peer.meta = *std::move(meta);
    const auto settings = settings_.find(peer.meta.settings_hash);
    if (settings != settings_.end()) peer.settings = settings->second;
    view->peers.push_back(std::move(peer));
  }
  for (const auto& member : epoch->members()) {
    if (gossip_.find(member.id) != nullptr) continue;
    const auto address = Address::parse(member.address);
    view->peers.push_back({.node = member.id, .gossip = address.value_or(Address{})});
  }
  for (PeerView& peer : view->peers) {
    peer.is_removed = transition::is_removed(*epoch, peer.node);
    if (peer.is_removed) peer.liveness = wire::Liveness::dead;
  }
  std::ranges::sort(view->peers, {}, &PeerView::node);
  return view;
}

void ViewPublisher::learn_settings(BytesView encoded) {
  auto settings = decode_settings(encoded);
  if (!settings) return;
  settings_.try_emplace(hash64(encoded), std::make_shared<SharedSettings>(*std::move(settings)));
}

void ViewPublisher::on_step(bool has_events) {
  if (const bool moved = clock_.judge(); moved || has_events) publish();
}

void ViewPublisher::publish() {
  clock_.judge();  // a new epoch may have changed the members
  auto view = look();
  if (view == nullptr) return;
  if (view_ != nullptr && view_->epoch == view->epoch && view_->peers == view->peers &&
      view_->clock == view->clock && view_->clock_trust == view->clock_trust) {
    return;
  }
  view_ = std::move(view);
  // Forget the settings that no view refers to.
  std::erase_if(settings_, [](const auto& entry) { return entry.second.use_count() == 1; });
  on_view_(view_);
}

}  // namespace coterie
