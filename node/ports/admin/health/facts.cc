#include "node/ports/admin/health/facts.h"

#include <algorithm>

#include "base/env/posix/system.h"
#include "node/ports/admin/health/tenants.h"
#include "ring/sites.h"

namespace coterie::admin {
namespace {

ShardFacts shard_facts(const ShardStatus& shard) {
  ShardFacts out{.shard = shard.shard.value,
                 .reason = shard.store.reason,
                 .is_behind = shard.store.backlog != Backlog::none,
                 .copies_in_doubt = shard.copies_in_doubt,
                 .damaged_records = shard.anti_entropy.damaged_waiting,
                 .scrub_trouble = shard.scrub.last_trouble};
  // Use the results of the scrub in progress, or those of the previous scrub if none is running.
  if (shard.scrub.walk) {
    out.unreadable = shard.scrub.walk->found.unreadable;
  } else if (shard.scrub.last) {
    out.unreadable = shard.scrub.last->found.unreadable;
  }
  if (shard.store.state == StoreState::read_only) out.store = ShardFacts::Store::read_only;
  if (shard.store.state == StoreState::stopped) out.store = ShardFacts::Store::stopped;
  return out;
}

std::int64_t whole_ms(Duration duration) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(duration).count();
}

}  // namespace

bool is_cut_off(const NodeStatus& status, NodeId node) {
  return are_apart(*status.view->epoch, status.node, node) &&
         std::ranges::any_of(status.shards, [node](const ShardStatus& shard) {
           return std::ranges::count(shard.unreached, node, &Unreached::node) != 0;
         });
}

SeenState seen_state_of(const PeerView& peer) {
  // The peer is listed in the epoch, but gossip has never heard from it.
  if (peer.meta.shards == 0 && peer.liveness == wire::Liveness::dead) return SeenState::unheard;
  switch (peer.liveness) {
    case wire::Liveness::alive:
      return SeenState::alive;
    case wire::Liveness::suspect:
      return SeenState::suspect;
    case wire::Liveness::left:
      return SeenState::left;
    case wire::Liveness::dead:
      break;
  }
  return SeenState::dead;
}

Facts facts_of(const NodeStatus& status) {
  Facts out{.self = status.node,
            .blockers = status.blockers,
            .double_trouble = status.double_trouble,
            .shards_expected = status.shards_total};
  for (const auto& shard : status.shards) out.shards.push_back(shard_facts(shard));
  out.clock = {.ahead_ms = whole_ms(status.clock.ahead),
               .is_clamped = status.clock.clamped_by != Duration{0},
               .clamped_by_ms = whole_ms(status.clock.clamped_by),
               .disputed_by_ms = whole_ms(status.clock.disputed_by.value_or(Duration{0}))};
  out.tls = status.tls;
  out.now = SystemClock().wall_now();
  if (is_short(status.descriptors)) out.descriptor_shortage = describe_shortage(status.descriptors);
  if (status.view == nullptr) return out;
  out.lagging = lagging_of(status);
  out.view = status.view;
  out.accounts = status.accounts;
  out.are_owners_new = std::ranges::any_of(status.shards, &ShardStatus::are_owners_new);
  out.unfinished = unfinished_of(status);
  out.held_back = held_back_in(status.shards);
  for (const auto& shard : status.shards) {
    out.full_buckets.insert(shard.full_buckets.begin(), shard.full_buckets.end());
    for (const index::Status& each : shard.indexes) {
      if (each.state == index::Status::State::blocked) out.blocked_indexes.insert(each.id);
    }
  }
  for (const BrokenLink& link : status.view->broken_links()) {
    out.broken_links.push_back(
        {link.from->node, link.to->node, link.to->meta.peer.text(), link.is_silent});
  }
  out.epoch = status.view->epoch;
  out.unsure = status.view->unsure_copies();
  out.without_votes = status.view->copies_without_votes();
  out.fence_obstacle = status.fence_obstacle;
  for (const auto& member : out.epoch->members()) {
    MemberFacts facts{.node = member.id, .zone = member.zone};
    for (const auto& change : out.epoch->changes()) {
      facts.is_removed = facts.is_removed || std::ranges::count(change.removed, member.id) != 0;
    }
    if (const auto* peer = status.view->peer(member.id)) {
      facts.state = member.id == status.node ? SeenState::alive : seen_state_of(*peer);
      facts.epoch = peer->epoch;
      facts.is_epoch_late = peer->is_epoch_late;
      facts.unconfirmed_since = peer->meta.unconfirmed_since;
      facts.disk = worst_disk(peer->meta);
      facts.stuck_shards = peer->meta.disks.stuck;
      facts.is_cut_off = is_cut_off(status, member.id);
      facts.door = peer->gossip.text();
      const auto silence = status.silences.find(peer->gossip);
      if (silence != status.silences.end()) facts.silence = silence->second;
    }
    out.members.push_back(std::move(facts));
  }
  return out;
}

WaitingTombstones waiting_tombstones(const NodeStatus& status) {
  WaitingTombstones out;
  for (const auto& shard : status.shards) {
    for (const auto& [node, waiting] : shard.purge.waiting) {
      auto& all = out.try_emplace(node, 0, waiting.since).first->second;
      all.records += waiting.records;
      all.since = std::min(all.since, waiting.since);
    }
  }
  return out;
}

Histogram histogram_of(const NodeStatus& status, Histogram Served::*which) {
  Histogram out;
  for (const auto& shard : status.shards) out.add(shard.served.*which);
  return out;
}

}  // namespace coterie::admin
