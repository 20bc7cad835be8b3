#include "tests/sim/change_operators.h"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "ring/plan/members.h"
#include "ring/plan/plan.h"
#include "ring/plan/staged.h"
#include "ring/transition/entries.h"
#include "tests/sim/shuffled_owners.h"

namespace coterie::sim {

EpochContents ChangeOperators::shuffled(const Epoch& base) {
  return with_shuffled_owners(base, goal_.is_dead ? goal_.leaver_id : NodeId{}, seams_.random);
}

void ChangeOperators::run_for(Duration time) {
  seams_.run_until([] { return false; }, time);
}

/// Returns the epoch that begins the wanted change, or nullopt if no plan can be made. The
/// violation then has the reason.
std::optional<EpochContents> ChangeOperators::wanted(const Epoch& base) {
  const auto newcomer = [this] {
    return Member{.id = goal_.newcomer->id(),
                  .address = goal_.newcomer->config().doors.gossip.text()};
  };
  std::vector<plan::StagedChange> staged;
  switch (goal_.wish) {
    case Wish::shuffle:
      if (goal_.new_replicas == 0) return shuffled(base);
      break;
    case Wish::join:
      if (base.member(goal_.newcomer->id()) == nullptr) staged = {plan::Join{.member = newcomer()}};
      break;
    case Wish::leave:
      staged = {plan::Leave{.node = goal_.leaver_id}};
      break;
    case Wish::remove:
      staged = {plan::Remove{.node = goal_.leaver_id}};
      break;
    case Wish::replace:
    case Wish::replace_dead:
      // If a replacement was aborted, the new node is already a member, but has no partitions. It
      // is then enough to take out the other node.
      if (base.member(goal_.newcomer->id()) == nullptr) {
        staged = {plan::Replace{.node = goal_.leaver_id,
                                .by = newcomer(),
                                .is_dead = goal_.wish == Wish::replace_dead}};
      } else if (goal_.wish == Wish::replace) {
        staged = {plan::Leave{.node = goal_.leaver_id}};
      } else {
        staged = {plan::Remove{.node = goal_.leaver_id}};
      }
      break;
  }
  if (goal_.new_replicas != 0) staged.emplace_back(plan::Replicas{.count = goal_.new_replicas});
  auto planned = plan::make_plan(base, staged, {});
  if (!planned) {
    seams_.bad = {"plan", planned.error().message};
    return std::nullopt;
  }
  return planned->next.contents();
}

void ChangeOperators::open() {
  auto* node = seams_.running_member();
  if (node == nullptr || !node->is_ready()) return;
  auto contents = wanted(*node->view()->epoch);
  if (!contents) return;
  if (seams_.random.chance(0.4)) return compete(*node, *contents);
  const bool crashes = seams_.random.chance(0.15);
  propose(*node, *std::move(contents), "");
  if (!crashes) return run_for(draw(seams_.random, 0ms, 10ms));
  // The node that proposes the change crashes just before or just after the decision.
  const auto number = seams_.watch.newest()->number();
  run_for(draw(seams_.random, 0ms, 3ms));
  ++seams_.tally[seams_.watch.newest()->number() == number ? "crashes before open"
                                                           : "crashes after open"];
  seams_.crash(*node);
}

/// Two operators ask two nodes for different changes at once. Only one of the changes may be
/// decided.
void ChangeOperators::compete(SimNode& one, const EpochContents& contents) {
  auto* other = seams_.running_member();
  if (other == nullptr || other == &one || !other->is_ready() ||
      other->view()->epoch->number() != one.view()->epoch->number()) {
    return propose(one, contents, "");
  }
  struct Said {
    int decided = 0;
    int refused = 0;
    int unknown = 0;
  };
  auto said = std::make_shared<Said>();
  const auto hears = [said](const Result<void>& result) {
    if (result) ++said->decided;
    if (!result && result.error().code == ErrorCode::refused) ++said->refused;
    if (!result && result.error().code != ErrorCode::refused) ++said->unknown;
  };
  auto theirs = Epoch::make(shuffled(*other->view()->epoch));
  auto ours = Epoch::make(contents);
  if (!theirs || !ours) {
    seams_.bad = {"valid", (theirs ? ours : theirs).error().message};
    return;
  }
  const bool are_equal = theirs->hash() == ours->hash();
  seams_.cluster.story().tell(
      "people", one.name() + " and " + other->name() + " are asked for different changes at once");
  one.propose(std::make_shared<const Epoch>(*std::move(ours)), hears);
  other->propose(std::make_shared<const Epoch>(*std::move(theirs)), hears);
  seams_.run_until([said] { return said->decided + said->refused + said->unknown == 2; }, 5s);
  if (said->decided > 1 && !are_equal) seams_.bad = {"one epoch", "both proposers were told yes"};
  if (said->decided == 1 && said->refused == 1) ++seams_.tally["one of two proposers refused"];
}

void ChangeOperators::propose(SimNode& node, EpochContents contents, std::string what) {
  auto next = Epoch::make(std::move(contents));
  if (!next) {
    seams_.bad = {"valid", next.error().message};
    return;
  }
  if (!node.is_ready()) return;
  node.propose(std::make_shared<const Epoch>(*std::move(next)),
               [this, what = std::move(what)](const Result<void>& result) {
                 if (!what.empty()) ++seams_.tally[what + (result ? ", decided" : ", refused")];
               });
}

void ChangeOperators::interfere() {
  auto* node = seams_.running_member();
  if (node == nullptr || !node->is_ready() || node->view()->epoch->changes().empty()) return;
  if (!seams_.random.chance(0.5)) return abort_now();
  const auto epoch = node->view()->epoch;
  auto contents = transition::following(*epoch);
  const Change& change = epoch->changes().front();
  if (transition::pause_change(contents, change.id, !change.is_paused)) {
    propose(*node, std::move(contents), "");
  }
}

void ChangeOperators::resume(const Epoch& epoch) {
  if (epoch.changes().empty() || !epoch.changes().front().is_paused) return;
  auto contents = transition::following(epoch);
  if (transition::pause_change(contents, epoch.changes().front().id, false)) {
    propose(*seams_.running_member(), std::move(contents), "");
  }
}

void ChangeOperators::abort_now() {
  auto* node = seams_.running_member();
  if (node == nullptr || !node->is_ready() || node->view()->epoch->changes().empty()) return;
  const auto epoch = node->view()->epoch;
  auto contents = transition::following(*epoch);
  const auto change = epoch->changes().front().id;
  if (!transition::take_step(contents, change, transition::Step::abort)) return;
  const bool is_race = seams_.watch.is_ready(epoch->changes().front());
  propose(*node, std::move(contents), is_race ? "aborts against a cut-over" : "");
  if (!seams_.random.chance(0.2)) return;
  ++seams_.tally["crashes before aborting"];
  seams_.crash(*node);
}

void ChangeOperators::take_out() {
  const auto& epoch = *seams_.watch.newest();
  const bool goes = goal_.wish == Wish::leave || goal_.wish == Wish::remove ||
                    goal_.wish == Wish::replace || goal_.wish == Wish::replace_dead;
  if (!goes || epoch.member(goal_.leaver_id) == nullptr || !epoch.changes().empty()) return;
  if (!epoch.partitions_of(goal_.leaver_id).empty()) return;
  auto contents = transition::following(epoch);
  const NodeId leaver = goal_.leaver_id;
  if (!plan::settle_members(contents, std::span(&leaver, 1))) return;
  if (auto* node = seams_.running_member()) propose(*node, std::move(contents), "");
  run_for(500ms);
}

void ChangeOperators::declare_dead() {
  auto contents = transition::following(*seams_.watch.newest());
  bool is_news = false;
  for (Change& change : contents.changes) {
    const auto place = std::ranges::lower_bound(change.removed, goal_.leaver_id);
    if (place != change.removed.end() && *place == goal_.leaver_id) continue;
    change.removed.insert(place, goal_.leaver_id);
    is_news = true;
  }
  if (!is_news) return;
  ++seams_.tally["declared dead meanwhile"];
  if (auto* node = seams_.running_member()) propose(*node, std::move(contents), "");
}

bool ChangeOperators::is_fulfilled() const {
  const auto& epoch = *seams_.watch.newest();
  if (!epoch.changes().empty()) return false;
  if (goal_.has_aborted && !goal_.is_dead) return true;
  switch (goal_.wish) {
    case Wish::shuffle:
      return goal_.new_replicas == 0 || epoch.replicas() == goal_.new_replicas;
    case Wish::join:
      return !epoch.partitions_of(goal_.newcomer->id()).empty();
    case Wish::leave:
    case Wish::replace:
    case Wish::remove:
    case Wish::replace_dead:
      break;
  }
  return epoch.member(goal_.leaver_id) == nullptr;
}

}  // namespace coterie::sim
