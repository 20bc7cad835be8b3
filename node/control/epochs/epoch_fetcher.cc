#include "node/control/epochs/epoch_fetcher.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "ring/epoch_codec.h"

namespace coterie {
namespace {

constexpr auto fetch_patience = std::chrono::seconds(5);

}  // namespace

void EpochFetcher::seek(NodeId from) {
  if (seams_.members.epoch() == nullptr || from == seams_.members.self()) return;
  if (const auto address = seams_.members.address_of(from)) fetch(*address);
}

void EpochFetcher::fetch(const Address& from) {
  if (is_fetching_ || !has_started_) return;
  is_fetching_ = true;
  const auto make = [this](std::uint64_t id) {
    const auto& epoch = seams_.members.epoch();
    // Shards ask again and again until they have the epoch. Its copies must not pile up while it
    // is being stored.
    const EpochNumber have = std::max(storing_, epoch == nullptr ? EpochNumber{} : epoch->number());
    return wire::encode(wire::EpochFetch{.have = have}, {.request_id = id});
  };
  seams_.calls.call(from, make, fetch_patience, [this, from](auto reply) {
    is_fetching_ = false;
    if (!reply) return;
    const auto message = wire::decode<wire::EpochReply>(reply->body);
    if (!message || message->epoch.empty()) return;
    auto epoch = decode_epoch(message->epoch);
    if (!epoch) {
      seams_.log.warn("epochs", from.text() + " sent an invalid epoch: " + epoch.error().message);
      return;
    }
    storing_ = epoch->number();
    const auto fetched = std::make_shared<const Epoch>(*std::move(epoch));
    seams_.learn(fetched, [this, number = storing_] {
      if (storing_ == number) storing_ = {};
    });
  });
}

Result<Bytes> EpochFetcher::answer(BytesView body, const wire::Envelope& envelope) const {
  const auto message = wire::decode<wire::EpochFetch>(body);
  if (!message) return std::unexpected(message.error());
  const auto& epoch = seams_.members.epoch();
  if (epoch == nullptr || epoch->number() <= message->have) {
    return wire::encode(wire::EpochReply{}, envelope);
  }
  const Bytes bytes = encode_epoch(*epoch);
  return wire::encode(wire::EpochReply{.epoch = bytes}, envelope);
}

}  // namespace coterie
