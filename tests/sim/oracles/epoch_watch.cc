#include "tests/sim/oracles/epoch_watch.h"

#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include "node/transfer/stream/stream_state.h"
#include "ring/succession.h"
#include "ring/transition/entries.h"
#include "ring/transition/sources.h"

namespace coterie::sim {
namespace {

using transition::Step;

/// After a restart, a node names its sources again only after a sync. A stopped store never syncs,
/// so its sources are read from what it has stored.
std::vector<NodeId> copied_sources(const SimNode& node, PartitionId partition,
                                   std::span<const NodeId> old_owners) {
  const Store& store = node.store(partition);
  if (store.status().state != StoreState::stopped) return node.covered(partition);
  std::vector<NodeId> out;
  for (const NodeId source : old_owners) {
    const auto stored = store.get(Space::meta, transfer::encode_stream_key({partition, source}));
    if (!stored || !*stored) continue;
    const auto state = transfer::decode_stream_state(**stored);
    if (state && state->is_covered && state->opened == node.covered_at(partition)) {
      out.push_back(source);
    }
  }
  return out;
}

std::string in_words(const Change& change, PartitionId partition) {
  return "change " + std::to_string(change.id) + ", partition " + std::to_string(partition.value);
}

/// An operator promises that a removed node is dead. The autopilot cannot know that.
bool may_removed_run(const Epoch& epoch, const Change& change) {
  return epoch.autopilot().opener_of(change.id) != nullptr;
}

Step next_step(Stage stage) {
  if (stage == Stage::cut_over) return Step::finish;
  return stage == Stage::aborting ? Step::end_abort : Step::cut_over;
}

}  // namespace

SimNode* EpochWatch::look() {
  SimNode* first = nullptr;
  for (const auto& node : cluster_.nodes()) {
    const auto view = node->view();
    const Epoch* epoch = view == nullptr ? nullptr : view->epoch.get();
    auto& seen = seen_[node->index()];
    if (epoch == nullptr || epoch == seen) continue;
    seen = epoch;
    const bool is_news = !epochs_.contains(epoch->number().number);
    take(*node, view->epoch);
    if (is_news && first == nullptr) first = node.get();
  }
  return first;
}

std::shared_ptr<const Epoch> EpochWatch::find(std::uint64_t number) const {
  const auto found = epochs_.find(number);
  return found == epochs_.end() ? nullptr : found->second;
}

void EpochWatch::take(const SimNode& node, const std::shared_ptr<const Epoch>& epoch) {
  const auto number = epoch->number().number;
  const auto [known, is_new] = epochs_.emplace(number, epoch);
  if (known->second->hash() != epoch->hash()) {
    bad_ = {"one epoch",
            node.name() + " has another epoch " + std::to_string(number) + " than others"};
  }
  if (!is_new) return;
  if (newest_ == nullptr || newest_->number() < epoch->number()) newest_ = epoch;
  if (const auto before = find(number - 1)) {
    if (const auto fine = check_succession(*before, *epoch); !fine) {
      bad_ = {"one change a partition",
              "epoch " + std::to_string(number) + " follows, and " + fine.error().message};
    }
    check_barriers(*before, *epoch);
  }
  std::erase_if(held_, [&epoch](const auto& entry) {
    return epoch->stage(entry.first.second) == Stage::stable;
  });
}

void EpochWatch::check_barriers(const Epoch& before, const Epoch& after) {
  for (const Change& change : before.changes()) {
    const auto now = std::ranges::find(after.changes(), change.id, &Change::id);
    const bool has_ended = now == after.changes().end();
    const bool is_cut_over =
        !has_ended && change.stage == Stage::open && now->stage == Stage::cut_over;
    for (const Handover& handover : change.handovers) {
      if (has_ended) check_fences(before, change, handover.partition);
      if (is_cut_over) check_coverage(before, change, handover.partition);
    }
  }
}

/// Checks that a stage ended only after enough owners had set their fence for it. Nodes that are
/// down may have done so or not, so only running nodes are counted.
void EpochWatch::check_fences(const Epoch& before, const Change& change, PartitionId partition) {
  const auto configuration = before.at(partition);
  for (const auto group : {configuration.old_owners, configuration.new_owners}) {
    // An aborted resize does not wait for the new owners.
    const bool is_new = group.data() == configuration.new_owners.data();
    if (change.stage == Stage::aborting && before.is_resizing() && is_new) continue;
    // The smallest quorum is computed here again, so that an error in the production code is
    // noticed.
    auto smallest = static_cast<std::uint32_t>(group.size());
    for (const auto& [number, epoch] : epochs_) {
      if (epoch->replicas() != group.size()) continue;
      for (const Bucket& bucket : epoch->buckets())
        smallest = std::min({smallest, bucket.r, bucket.w});
    }
    const auto unfenced = std::ranges::count_if(group, [&](NodeId owner) {
      if (std::ranges::count(change.removed, owner) != 0 && !may_removed_run(before, change)) {
        return false;
      }
      const auto* node = cluster_.find(owner);
      return node != nullptr && node->is_ready() && node->has_copy(partition) &&
             node->fenced(partition) < configuration.number &&
             // A node that lost its data has also lost its fence. That does no harm, because its
             // copy counts towards no quorum until it is complete again.
             (node->begun_anew() == 0 || node->is_sure(partition));
    });
    if (static_cast<std::size_t>(unfenced) < smallest) continue;
    bad_ = {"barrier", in_words(change, partition) + ": the stage has ended and " +
                           std::to_string(unfenced) + " of its owners still take older requests"};
  }
}

void EpochWatch::check_coverage(const Epoch& before, const Change& change, PartitionId partition) {
  const auto configuration = before.at(partition);
  for (const NodeId owner : transition::receivers(configuration)) {
    const auto* node = cluster_.find(owner);
    const bool can_tell =
        node != nullptr && node->is_ready() && node->covered_at(partition) == configuration.number;
    if (!can_tell) continue;
    // A node may lose its data after it has reported the copy. Its store must then still mark the
    // copy as damaged, because only that keeps the copy out of quorums after the cut-over.
    const auto damaged = node->store(partition).status().damaged;
    if (node->begun_anew() != 0 && std::ranges::count(damaged, partition) != 0) continue;
    if (is_covered(configuration, owner, copied_sources(*node, partition, configuration.old_owners),
                   change.removed, transition::smallest_quorums(before))) {
      continue;
    }
    bad_ = {"barrier", in_words(change, partition) + ": it was cut over to " + node->name() +
                           ", which lacks data"};
  }
}

transition::Evidence EpochWatch::evidence(const Epoch& epoch, const Change& change,
                                          PartitionId partition) const {
  transition::Evidence out{.fenced = {}, .covered = {}, .removed = change.removed};
  out.may_removed_run = may_removed_run(epoch, change);
  const auto number = epoch.configuration(partition);
  for (const NodeId holder : epoch.holders(partition)) {
    const auto* node = cluster_.find(holder);
    if (node == nullptr || !node->is_ready()) continue;
    if (node->fenced(partition) >= number) out.fenced.push_back(holder);
    if (node->covered_at(partition) != number) continue;
    for (const NodeId source : node->covered(partition)) {
      out.covered.push_back({.new_owner = holder, .source = source});
    }
  }
  return out;
}

bool EpochWatch::is_ready(const Change& change) const {
  const Epoch& epoch = *newest_;
  return std::ranges::all_of(change.handovers, [&](const Handover& handover) {
    const auto partition = handover.partition;
    return missing_for(next_step(change.stage), epoch.at(partition),
                       evidence(epoch, change, partition), transition::smallest_quorums(epoch))
        .is_nothing();
  });
}

/// Checks that no copy gets smaller while owners change. During that time copies only merge
/// records, and nothing is purged.
void EpochWatch::look_at_copies() {
  if (newest_ == nullptr) return;
  for (const Change& change : newest_->changes()) {
    for (const Handover& handover : change.handovers) {
      for (const NodeId owner : newest_->owners(handover.partition)) {
        const auto* node = cluster_.find(owner);
        const auto opening = find(change.id);
        const bool knows = opening != nullptr && node != nullptr && node->is_ready() &&
                           node->view()->epoch->number() >= opening->number();
        if (!knows) continue;
        if (!node->has_copy(handover.partition)) {
          bad_ = {"the last covering copy", in_words(change, handover.partition) + ": " +
                                                node->name() + " has none any more"};
          continue;
        }
        // This copy has not heard of the change yet, so it may still purge records.
        if (node->heard(handover.partition) < opening->configuration(handover.partition)) continue;
        const auto* tree = node->store(handover.partition).tree(handover.partition);
        const std::uint64_t records = tree == nullptr ? 0 : tree->root().records;
        auto& most = held_[{node->index(), handover.partition}];
        // A node that lost its data may empty its copies once more.
        if (records < most && node->begun_anew() == 0) {
          bad_ = {"the last covering copy", in_words(change, handover.partition) + ": " +
                                                node->name() + " had " + std::to_string(most) +
                                                " records and has " + std::to_string(records)};
        }
        most = std::max(most, records);
      }
    }
  }
}

void EpochWatch::forget(const SimNode& node) {
  seen_.erase(node.index());
  std::erase_if(held_, [&node](const auto& entry) { return entry.first.first == node.index(); });
}

bool EpochWatch::are_alike(const std::vector<SimNode*>& all) const {
  return std::ranges::all_of(all, [&](const SimNode* node) {
    if (!node->is_ready() || node->is_broken()) return false;
    const auto view = node->view();
    if (view->epoch->number() != newest()->number()) return false;
    return std::ranges::all_of(all, [&view](const SimNode* other) {
      const auto seen = std::ranges::find(view->peers, other->id(), &PeerView::node);
      return seen != view->peers.end() && seen->liveness == wire::Liveness::alive;
    });
  });
}

}  // namespace coterie::sim
