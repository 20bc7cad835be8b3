#include "node/control/members/address_claims.h"

#include <algorithm>
#include <chrono>
#include <cstddef>

#include "base/wire/codec.h"
#include "node/control/epochs/change_driver.h"
#include "ring/epoch_codec.h"

namespace coterie {
namespace {

constexpr auto claim_pause = std::chrono::seconds(3);
constexpr auto claim_patience = std::chrono::seconds(2);
/// Only this many members send their epoch, so that a large cluster does not flood the stranger.
constexpr std::size_t claimants_most = 8;

}  // namespace

AddressClaims::AddressClaims(const Seams& seams)
    : seams_(seams), calls_(seams.timers, [this] {
        wire::Hello hello = seams_.hello();
        hello.cluster = {};
        return hello;
      }) {}

void AddressClaims::claim(const Address& door, Silence why) {
  const auto& members = seams_.members;
  const auto all = members.epoch()->members();
  const auto heard = std::ranges::count_if(
      all, [&members](const Member& member) { return members.is_heard(member.id); });
  const bool is_in_use = 2 * heard >= std::ssize(all);
  if (why != Silence::other_node && !(why == Silence::other_cluster && is_in_use)) return;
  if (driving_rank(*members.epoch(), members.self(), members.alive()) >= claimants_most) return;
  const Instant now = seams_.clock.now();
  std::erase_if(not_before_, [now](const auto& entry) { return entry.second <= now; });
  if (!not_before_.emplace(door, now + claim_pause).second) return;
  const auto ask = [this](std::uint64_t id) { return seams_.questions.name_question(id); };
  calls_.call(door, ask, claim_patience, [this, door](const Result<Calls::Reply>& reply) {
    // The question has an empty table. A node that accepts its name and key calls it corrupt.
    if (reply || reply.error().code != ErrorCode::corrupt) return;
    const auto show = [this](std::uint64_t id) {
      const Bytes epoch = encode_epoch(*seams_.members.epoch());
      return wire::encode(wire::BirthAccept{.epoch = epoch}, {.request_id = id});
    };
    // The stranger refuses the epoch in any case.
    calls_.call(door, show, claim_patience, [](const Result<Calls::Reply>&) {});
  });
}

}  // namespace coterie
