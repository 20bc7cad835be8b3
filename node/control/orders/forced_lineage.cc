#include "node/control/orders/forced_lineage.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "ring/lineage.h"
#include "ring/sites.h"

namespace coterie {
namespace {

/// Returns a message that tells the operator what may be lost by forcing a new lineage.
std::string what_may_be_lost(const Epoch& base, const std::vector<NodeId>& lost) {
  const auto is_lost = [&lost](NodeId node) { return std::ranges::count(lost, node) != 0; };
  std::uint32_t holders = base.replicas();
  for (const Bucket& bucket : base.buckets())
    holders = std::min(holders, fewest_holders(base.contents(), bucket));
  const auto enough = base.replicas() + 1 - holders;
  std::size_t thin = 0;
  std::size_t gone = 0;
  for (std::uint32_t p = 0; p < base.partitions(); ++p) {
    const auto owners = base.owners(PartitionId{p});
    const auto left =
        owners.size() - static_cast<std::size_t>(std::ranges::count_if(owners, is_lost));
    thin += left < enough ? 1U : 0U;
    gone += left == 0 ? 1U : 0U;
  }
  return "nothing was done yet. A new lineage discards everything that the lost voters decided "
         "after epoch " +
         std::to_string(base.number().number) +
         " without the other nodes, so keys that were flushed since may return. If one of the " +
         std::to_string(lost.size()) +
         " lost nodes still runs somewhere, the writes that it acknowledges are lost. " +
         std::to_string(thin) + " of " + std::to_string(base.partitions()) +
         " partitions have so few owners left that acknowledged writes may be lost, and " +
         std::to_string(gone) +
         " have no owner left. If the lost nodes can be started again, do that instead. Otherwise "
         "repeat the command with --yes at this node only, and then stage `remove` or `replace` "
         "for each lost node";
}

}  // namespace

void ForcedLineage::begin(const topology::ForceLineage& order, Done done) const {
  const auto base = seams_.members.epoch();
  if (std::ranges::count(order.lost, seams_.members.self()) != 0) {
    return done(fail(ErrorCode::invalid_argument,
                     "this node is named as lost, but it answers; name only lost nodes"));
  }
  auto made = force_lineage(*base, order.lost, {});
  if (!made) return done(std::unexpected(std::move(made.error())));
  if (!order.is_confirmed) {
    return done(fail(ErrorCode::refused, what_may_be_lost(*base, order.lost)));
  }
  auto ended = std::make_shared<Done>(std::move(done));
  seams_.survey.ask(
      seams_.members.addresses(), false,
      [this, lost = order.lost, base, ended](const FactsByAddress& facts) {
        const auto next = first_epoch(lost, base, facts);
        if (!next) return (*ended)(std::unexpected(next.error()));
        seams_.adopt(*next, [this, ended, forced = *next] {
          if (seams_.members.epoch() == forced) return (*ended)({});
          (*ended)(fail(ErrorCode::io, "this node cannot store the epoch; its log says why"));
        });
      });
}

/// Makes the first epoch of the new lineage. Refuses if a node that the operator declared lost has
/// answered, or if another node knows a later epoch.
Result<std::shared_ptr<const Epoch>> ForcedLineage::first_epoch(
    const std::vector<NodeId>& lost, const std::shared_ptr<const Epoch>& base,
    const FactsByAddress& facts) const {
  std::vector<NodeId> alive = {seams_.members.self()};
  for (const auto& [address, answer] : facts) {
    if (!answer) continue;
    alive.push_back(answer->node);
    const auto who = "node " + to_hex(answer->node) + " at " + address;
    if (std::ranges::count(lost, answer->node) != 0) {
      return fail(ErrorCode::refused, who +
                                          " answers, so it is not lost; if you named it because it "
                                          "lost its data and does not vote yet, stop it first");
    }
    // A node that knows a later epoch than `base` may have acted on it, for example by erasing old
    // copies. That cannot be undone, so the new lineage must start from the later epoch.
    if (answer->cluster == base->cluster() && answer->epoch > base->number()) {
      return fail(ErrorCode::refused,
                  who + " knows a later epoch than this node; run the command at that node");
    }
  }
  if (seams_.members.epoch() != base || seams_.epochs.is_storing()) {
    return fail(ErrorCode::refused,
                "the ring has changed meanwhile; check its state and try again");
  }
  auto forced = force_lineage(*base, lost, alive);
  if (!forced) return std::unexpected(std::move(forced.error()));
  auto next = std::make_shared<const Epoch>(*std::move(forced));
  seams_.log.warn("epochs", "an operator forced lineage " + std::to_string(next->number().lineage) +
                                ", without " + std::to_string(lost.size()) + " lost nodes");
  return next;
}

}  // namespace coterie
