#include "gossip/joiner.h"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/backoff.h"
#include "base/limits.h"

namespace coterie::gossip {

namespace {

constexpr std::size_t unscaled_members = 32;

}  // namespace

Joiner::Joiner(Instant now, Core& core) : core_(core) {
  const Duration interval = push_pull_interval();
  next_push_pull_ = now + interval / 2 + jittered(interval) / 2;
}

void Joiner::add_seeds(Instant now, const std::vector<Address>& seeds) {
  for (const Address& address : seeds) {
    if (address == core_.self().address || seeds_.size() >= limits::gossip_seeds) continue;
    if (std::ranges::count(seeds_, address, &Seed::address) != 0) continue;
    seeds_.push_back({.address = address, .next = now});
  }
  // Shuffle the seeds, so that nodes with the same list do not all ask the same few seeds first.
  for (std::size_t left = seeds_.size(); left > limits::gossip_seeds_at_once; --left) {
    std::swap(seeds_[left - 1], seeds_[core_.random.below(left)]);
  }
}

void Joiner::on_failed(Instant now, const Address& to) {
  // Make up for the failed exchange of member tables by starting the next periodic one sooner. That
  // is not needed if `to` is a seed, because seeds are retried anyway.
  if (std::ranges::count(seeds_, to, &Seed::address) == 0) {
    next_push_pull_ = std::min(next_push_pull_, now + jittered(core_.settings.reconnect_interval));
  }
}

std::vector<Address> Joiner::due(Instant now) {
  std::vector<Address> out;
  for (Seed& seed : seeds_) {
    if (seed.next > now) continue;
    if (is_reached(seed)) {
      seed.tries = 0;
      // Checking whether a seed is a live member scans all members. To limit that cost, check each
      // seed less often when there are many seeds.
      const auto slower = static_cast<std::int64_t>(1 + seeds_.size() / unscaled_members);
      seed.next = now + jittered(core_.settings.join_retry_most) * slower;
      continue;
    }
    // Ask only a few seeds at a time. One answer usually contains all members, so that the other
    // seeds need not be asked.
    if (out.size() >= limits::gossip_seeds_at_once) {
      seed.next = now + core_.settings.join_retry_least;
      continue;
    }
    out.push_back(seed.address);
    const Backoff backoff{core_.settings.join_retry_least, core_.settings.join_retry_most};
    seed.next = now + jittered(backoff.doubled(seed.tries++));
  }
  if (next_push_pull_ <= now) {
    next_push_pull_ = now + push_pull_interval();
    const auto partner = core_.table.pick(core_.random, 1, [&](const Member& member) {
      return member.state == MemberState::alive && member.id != core_.self_id;
    });
    if (!partner.empty()) out.push_back(partner.front()->address);
  }
  return out;
}

Instant Joiner::next_due() const {
  Instant next = next_push_pull_;
  for (const Seed& seed : seeds_) next = std::min(next, seed.next);
  return next;
}

void Joiner::on_answer(const Address& from, const NodeId& node) {
  for (Seed& seed : seeds_) {
    if (seed.address == from) seed.node = node;
  }
}

bool Joiner::is_reached(const Seed& seed) const {
  const auto& all = core_.table.all();
  return std::any_of(all.begin(), all.end(), [&](const auto& entry) {
    return is_living(entry.second) &&
           (entry.second.address == seed.address || entry.first == seed.node);
  });
}

Duration Joiner::push_pull_interval() const {
  const std::size_t living = core_.table.living();
  if (living <= unscaled_members) return core_.settings.push_pull_interval;
  // Larger clusters exchange member tables less often. As in memberlist, the interval is multiplied
  // by 1 + ceil(log2(living) - log2(unscaled_members)).
  const auto factor =
      static_cast<std::int64_t>(std::bit_width((living - 1) / unscaled_members)) + 1;
  return core_.settings.push_pull_interval * factor;
}

Duration Joiner::jittered(Duration duration) {
  const auto half = static_cast<std::uint64_t>(std::max<std::int64_t>(duration.count() / 2, 1));
  return duration - Duration(core_.random.below(half));
}

}  // namespace coterie::gossip
