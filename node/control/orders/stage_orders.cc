#include "node/control/orders/stage_orders.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "node/common/account_modes.h"
#include "node/control/orders/planner.h"
#include "ring/plan/members.h"
#include "ring/transition/entries.h"

namespace coterie {

using plan::StagedChange;

void StageOrders::stage(const topology::Stage& order, Done done) {
  if (const auto* at = std::get_if<topology::JoinAt>(&order.what)) {
    return join(*at, std::move(done));
  }
  if (const auto* by = std::get_if<topology::ReplaceBy>(&order.what)) {
    return replace(*by, std::move(done));
  }
  const auto& change = std::get<StagedChange>(order.what);
  if (const auto* removal = std::get_if<plan::Remove>(&change)) {
    return remove(*removal, std::move(done));
  }
  done(add(change));
}

Result<void> StageOrders::add(StagedChange change) {
  return seams_.staging.add(*seams_.epochs.newest(), seams_.epochs.former(), std::move(change));
}

void StageOrders::join(const topology::JoinAt& order, Done done) {
  const Newcomer wanted{.address = order.gossip, .weight = order.weight, .zone = order.zone};
  auto ended = std::make_shared<Done>(std::move(done));
  seams_.survey.ask_newcomer(order.gossip, {}, [this, wanted, ended](const FactsByAddress& facts) {
    const auto member = newcomer(facts, wanted);
    (*ended)(member ? add(plan::Join{*member}) : std::unexpected(member.error()));
  });
}

void StageOrders::replace(const topology::ReplaceBy& order, Done done) {
  const auto old = seams_.members.address_of(order.node);
  auto ended = std::make_shared<Done>(std::move(done));
  seams_.survey.ask_newcomer(order.by, old, [this, order, old, ended](const FactsByAddress& facts) {
    const auto member =
        newcomer(facts, {.address = order.by, .weight = {}, .zone = order.zone, .replaces = true});
    if (!member) return (*ended)(std::unexpected(member.error()));
    plan::Replace change{.node = order.node, .by = *member, .is_dead = order.is_dead};
    // If the new node has taken over the old node's address, the old node's data is unreachable, so
    // treat the old node as dead.
    if (old && *old == order.by) change.is_dead = true;
    const auto known = old ? facts.find(old->text()) : facts.end();
    // A node with a bad disk cannot hand over its data, and the change would wait for it for ever.
    const bool has_bad_disk = seams_.members.has_bad_disk(order.node);
    if (has_bad_disk) change.is_dead = true;
    if (change.is_dead && !has_bad_disk && known != facts.end() && known->second &&
        known->second->node == order.node) {
      return (*ended)(fail(ErrorCode::refused, still_answers(order.node)));
    }
    (*ended)(add(std::move(change)));
  });
}

Result<Member> StageOrders::newcomer(const FactsByAddress& facts, const Newcomer& wanted) const {
  const auto& answer = facts.at(wanted.address.text());
  if (!answer && answer.error().code == ErrorCode::refused) return std::unexpected(answer.error());
  if (!answer) {
    return fail(ErrorCode::unavailable, "the node at " + wanted.address.text() +
                                            " does not answer: " + answer.error().message +
                                            "; check that it runs, that this is its gossip "
                                            "address, and that this node can reach it");
  }
  auto member = member_of(*answer, wanted, *seams_.epochs.newest(), cluster_name_);
  if (!member) return member;
  auto safe = check_newcomer_accounts(*seams_.view(), answer->settings, member->address);
  return safe ? member : std::unexpected(std::move(safe.error()));
}

/// Handles an operator's order to remove a dead node. First, it tells the running changes of owners
/// to stop waiting for the node. Then it stages the node's removal from the cluster, unless the
/// node is already leaving.
void StageOrders::remove(const plan::Remove& order, Done done) {
  std::vector<Address> whom;
  if (const auto address = seams_.members.address_of(order.node)) whom.push_back(*address);
  auto ended = std::make_shared<Done>(std::move(done));
  seams_.survey.ask(whom, false, [this, order, ended](const FactsByAddress& facts) {
    if (answer_from(facts, order.node) != nullptr && !seams_.members.has_bad_disk(order.node)) {
      return (*ended)(fail(ErrorCode::refused, still_answers(order.node)));
    }
    EpochContents next = seams_.epochs.newest()->contents();
    if (!transition::remove_from_changes(next, order.node)) {
      return (*ended)(add_removal(order, false));
    }
    const auto go_on = [node = order.node](EpochContents& entry) -> Result<void> {
      if (!transition::remove_from_changes(entry, node)) {
        return fail(ErrorCode::refused,
                    "the change that waited for this node has ended meanwhile; run `remove` again");
      }
      entry.voters = plan::voters_of(entry);
      return {};
    };
    seams_.queue.propose(go_on, [this, order, ended](Result<void> result) {
      (*ended)(result ? add_removal(order, true) : std::move(result));
    });
  });
}

/// Stages a dead node's removal. `was_taken` is true if the node was removed from running changes a
/// moment ago.
Result<void> StageOrders::add_removal(const plan::Remove& order, bool was_taken) {
  // If a running change already removes the node from the cluster, there is nothing to stage.
  if (seams_.epochs.newest()->is_leaving(order.node)) return {};
  const bool is_to_go = std::ranges::any_of(seams_.staging.staged(), [&order](const auto& change) {
    return takes_for_dead(change, order.node);
  });
  if (was_taken && is_to_go) return {};
  auto staged = add(order);
  if (!staged && was_taken) {
    staged.error().message =
        "the changes under way continue without node " + to_hex(order.node) +
        ", but its removal from the cluster could not be staged: " + staged.error().message;
  }
  return staged;
}

}  // namespace coterie
