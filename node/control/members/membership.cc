#include "node/control/members/membership.h"

#include "node/common/copy_health.h"
#include "ring/transition/entries.h"

namespace coterie {
namespace {

bool is_here(gossip::MemberState state) {
  return state == gossip::MemberState::alive || state == gossip::MemberState::suspect;
}

}  // namespace

bool Membership::is_named() const {
  return epoch() != nullptr && epoch()->member(self_) != nullptr;
}

bool Membership::is_member() const {
  return is_named() && !transition::is_removed(*epoch(), self_);
}

std::optional<Address> Membership::address_of(NodeId node) const {
  if (const auto* known = gossip_.find(node)) return known->address;
  const auto* member = epoch()->member(node);
  if (member == nullptr) return std::nullopt;
  const auto address = Address::parse(member->address);
  return address ? std::optional(*address) : std::nullopt;
}

std::vector<Address> Membership::addresses() const {
  std::vector<Address> out;
  for (const Member& member : epoch()->members()) {
    if (const auto address = address_of(member.id)) out.push_back(*address);
  }
  return out;
}

bool Membership::is_heard(NodeId node) const {
  const auto* peer = gossip_.find(node);
  return peer != nullptr && is_here(peer->state);
}

bool Membership::is_away(NodeId node) const {
  const auto* peer = gossip_.find(node);
  return peer != nullptr && !is_here(peer->state);
}

bool Membership::has_bad_disk(NodeId node) const {
  const auto meta = decode_meta(meta_of(node));
  return meta && coterie::has_bad_disk(*meta);
}

std::vector<NodeId> Membership::alive() const {
  std::vector<NodeId> out;
  for (const auto* member : gossip_.members()) {
    const bool is_removed = transition::is_removed(*epoch(), member->id);
    if (member->state == gossip::MemberState::alive && !is_removed) out.push_back(member->id);
  }
  return out;
}

BytesView Membership::meta_of(NodeId node) const {
  const auto* known = gossip_.find(node);
  return known == nullptr ? BytesView() : known->meta;
}

}  // namespace coterie
