#include "node/control/epochs/epoch_pushes.h"

#include <utility>

#include "base/limits.h"
#include "ring/epoch_codec.h"
#include "ring/transition/entries.h"

namespace coterie {

std::vector<NodeId> EpochPushes::reachable() const {
  const Epoch& epoch = *seams_.members.epoch();
  std::vector<NodeId> out;
  for (const Member& member : epoch.members()) {
    const bool runs = member.id == seams_.members.self() || seams_.members.is_heard(member.id);
    if (runs && !transition::is_removed(epoch, member.id)) out.push_back(member.id);
  }
  return out;
}

void EpochPushes::push(const std::vector<NodeId>& nodes, const OnReply& on_reply) {
  const EpochNumber number = seams_.members.epoch()->number();
  const Bytes epoch = encode_epoch(*seams_.members.epoch());
  const auto make = [&epoch](std::uint64_t id) {
    return wire::encode(wire::EpochPush{.epoch = epoch}, {.request_id = id});
  };
  for (const NodeId node : nodes) {
    if (node == seams_.members.self()) {
      seams_.epoch_in_use(
          [on_reply, node, number](EpochNumber in_use) { on_reply(node, in_use >= number); });
      continue;
    }
    const auto address = seams_.members.address_of(node);
    if (!address) {
      on_reply(node, false);
      continue;
    }
    const auto take = [on_reply, node, number](const Result<Calls::Reply>& reply) {
      // Another node may have taken over the address.
      if (!reply || reply->from != node) return on_reply(node, false);
      const auto message = wire::decode<wire::EpochPushReply>(reply->body);
      on_reply(node, message && message->in_use >= number);
    };
    seams_.calls.call(*address, make, limits::epoch_vote_patience, take);
  }
}

void EpochPushes::answer(BytesView body, const wire::Envelope& envelope,
                         std::function<void(Result<Bytes>)> send) const {
  const auto message = wire::decode<wire::EpochPush>(body);
  auto epoch = message ? decode_epoch(message->epoch) : std::unexpected(message.error());
  if (!epoch) return send(std::unexpected(epoch.error()));
  const auto& known = seams_.members.epoch();
  if (known == nullptr || known->cluster() != epoch->cluster()) {
    return send(fail(ErrorCode::refused, "this node does not belong to that cluster"));
  }
  auto reply = [this, envelope, to = std::move(send)] {
    seams_.epoch_in_use([envelope, to](EpochNumber in_use) {
      to(wire::encode(wire::EpochPushReply{.in_use = in_use}, envelope));
    });
  };
  if (epoch->number() <= known->number()) return reply();
  seams_.learn(std::make_shared<const Epoch>(*std::move(epoch)), std::move(reply));
}

}  // namespace coterie
