// The part of Changes in which operators change the ring and the nodes.

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "ring/plan/members.h"
#include "ring/plan/plan.h"
#include "ring/transition/entries.h"
#include "tests/sim/changes.h"

namespace coterie::sim {

/// Tells the oracles that a node has lost its data. From now on, each key may lack one copy.
void Changes::note_damage() {
  Damage damage{.when = cluster_.world().now(), .owned = {}, .keys = {}};
  for (KeyIndex key = 0; key < history_.keys.size(); ++key) damage.owned.insert(key);
  damage.keys = damage.owned;
  history_.damages.push_back(std::move(damage));
}

/// Crashes the node that leaves, and never brings its data back.
void Changes::lose_for_good() {
  crash(*leaver_);
  is_dead_ = true;
  note_damage();
  if (random_.chance(0.5)) {
    // The next start at this address is a new node without data.
    tell(leaver_->name() + " is wiped");
    ++tally_["wiped"];
    leaver_->wipe();
  }
}

/// Starts the dead node by mistake while a change is removing it. If no change removes it any more,
/// this crashes the node again.
void Changes::start_removed() {
  if (!is_dead_ || leaver_->is_gone() || watch_.newest() == nullptr) return;
  const bool is_removed = transition::is_removed(*watch_.newest(), leaver_id_);
  if (is_removed && !leaver_->is_up() && random_.chance(0.1)) {
    ++tally_["started though removed"];
    if (!leaver_->start()) bad_ = {"progress", "a removed node does not start"};
  } else if (!is_removed && leaver_->is_up()) {
    crash(*leaver_);
    note_damage();
  }
}

/// Takes data away from a node. The node may get its old data directory back. It must then notice
/// that other nodes remember more of it. Or it gets an empty directory and begins anew. The other
/// nodes may not remember the last two seconds of a run. So the first call only restarts the node,
/// and the others hear of that.
void Changes::make_forget() {
  const auto all = members();
  const bool are_all_up =
      std::ranges::all_of(all, [](const SimNode* node) { return node->is_ready(); });
  if (!are_all_up) return;
  if (!std::exchange(forgetful_.is_copy_old, true)) {
    crash(*forgetful_.node);
    start(*forgetful_.node);
    return;
  }
  crash(*forgetful_.node);
  note_damage();
  const auto copy = *std::exchange(forgetful_.copy, std::nullopt);
  const bool is_voter = std::ranges::count(watch_.newest()->voters(), forgetful_.node->id()) != 0;
  if (is_voter) ++tally_["voters that forget"];
  if (random_.chance(0.5)) {
    tell(forgetful_.node->name() + " gets its old data directory");
    forgetful_.node->restore(copy);
    forgetful_.is_put_back = true;
    ++tally_["restored"];
  } else {
    tell(forgetful_.node->name() + " loses its data directory, and begins anew");
    ++tally_["wiped and begun anew"];
    if (!forgetful_.node->begin_anew(forgetful_.node->id()))
      bad_ = {"progress", "it does not begin anew"};
  }
}

EpochContents Changes::shuffled(const Epoch& base) {
  std::vector<Handover> handovers;
  for (std::uint32_t p = 0; p < base.partitions(); ++p) {
    const PartitionId partition{p};
    const bool moves = random_.chance(0.5) || p + 1 == base.partitions();
    if (!moves) continue;
    const auto owners = base.owners(partition);
    std::vector<NodeId> to(owners.begin(), owners.end());
    for (const Member& member : base.members()) {
      const bool is_gone = is_dead_ && member.id == leaver_id_;
      if (base.owns(member.id, partition) || is_gone) continue;
      auto& displaced = to[random_.below(to.size())];
      // A new owner may only replace an old one, and not another new owner.
      if (base.owns(displaced, partition)) displaced = member.id;
    }
    if (std::ranges::equal(owners, to)) continue;
    handovers.push_back({.partition = partition, .new_owners = std::move(to)});
  }
  auto contents = transition::following(base);
  (void)transition::open_change(contents, std::move(handovers), {});
  return contents;
}

/// Returns the epoch that begins the wanted change, or nullopt if no plan can be made. `bad_` then
/// has the reason.
std::optional<EpochContents> Changes::wanted(const Epoch& base) {
  const auto newcomer = [this] {
    return Member{.id = newcomer_->id(), .address = newcomer_->config().doors.gossip.text()};
  };
  std::vector<plan::StagedChange> staged;
  switch (wish_) {
    case Wish::shuffle:
      if (new_replicas_ == 0) return shuffled(base);
      break;
    case Wish::join:
      if (base.member(newcomer_->id()) == nullptr) staged = {plan::Join{.member = newcomer()}};
      break;
    case Wish::leave:
      staged = {plan::Leave{.node = leaver_id_}};
      break;
    case Wish::remove:
      staged = {plan::Remove{.node = leaver_id_}};
      break;
    case Wish::replace:
    case Wish::replace_dead:
      // If a replacement was aborted, the new node is already a member, but has no partitions. It
      // is then enough to take out the other node.
      if (base.member(newcomer_->id()) == nullptr) {
        staged = {plan::Replace{
            .node = leaver_id_, .by = newcomer(), .is_dead = wish_ == Wish::replace_dead}};
      } else if (wish_ == Wish::replace) {
        staged = {plan::Leave{.node = leaver_id_}};
      } else {
        staged = {plan::Remove{.node = leaver_id_}};
      }
      break;
  }
  if (new_replicas_ != 0) staged.emplace_back(plan::Replicas{.count = new_replicas_});
  auto planned = plan::make_plan(base, staged, {});
  if (!planned) {
    bad_ = {"plan", planned.error().message};
    return std::nullopt;
  }
  return planned->next.contents();
}

void Changes::open() {
  auto* node = some_member(true);
  if (node == nullptr || !node->is_ready()) return;
  auto contents = wanted(*node->view()->epoch);
  if (!contents) return;
  if (random_.chance(0.4)) return compete(*node, *contents);
  const bool crashes = random_.chance(0.15);
  propose(*node, *std::move(contents), "");
  if (!crashes) return run_for(draw(random_, 0ms, 10ms));
  // The node that proposes the change crashes just before or just after the decision.
  const auto number = watch_.newest()->number();
  run_for(draw(random_, 0ms, 3ms));
  ++tally_[watch_.newest()->number() == number ? "crashes before open" : "crashes after open"];
  crash(*node);
}

/// Two operators ask two nodes for different changes at once. Only one of the changes may be
/// decided.
void Changes::compete(SimNode& one, const EpochContents& contents) {
  auto* other = some_member(true);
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
    bad_ = {"valid", (theirs ? ours : theirs).error().message};
    return;
  }
  const bool are_equal = theirs->hash() == ours->hash();
  tell(one.name() + " and " + other->name() + " are asked for different changes at once");
  one.propose(std::make_shared<const Epoch>(*std::move(ours)), hears);
  other->propose(std::make_shared<const Epoch>(*std::move(theirs)), hears);
  run_until([said] { return said->decided + said->refused + said->unknown == 2; }, 5s);
  if (said->decided > 1 && !are_equal) bad_ = {"one epoch", "both proposers were told yes"};
  if (said->decided == 1 && said->refused == 1) ++tally_["one of two proposers refused"];
}

void Changes::propose(SimNode& node, EpochContents contents, std::string what) {
  auto next = Epoch::make(std::move(contents));
  if (!next) {
    bad_ = {"valid", next.error().message};
    return;
  }
  if (!node.is_ready()) return;
  node.propose(std::make_shared<const Epoch>(*std::move(next)),
               [this, what = std::move(what)](const Result<void>& result) {
                 if (!what.empty()) ++tally_[what + (result ? ", decided" : ", refused")];
               });
}

/// Lets an operator pause, resume or abort the change. At the same time, the nodes may be proposing
/// its next stage.
void Changes::interfere() {
  auto* node = some_member(true);
  if (node == nullptr || !node->is_ready() || node->view()->epoch->changes().empty()) return;
  if (!random_.chance(0.5)) return abort_now();
  const auto epoch = node->view()->epoch;
  auto contents = transition::following(*epoch);
  const Change& change = epoch->changes().front();
  if (transition::pause_change(contents, change.id, !change.is_paused)) {
    propose(*node, std::move(contents), "");
  }
}

void Changes::abort_now() {
  auto* node = some_member(true);
  if (node == nullptr || !node->is_ready() || node->view()->epoch->changes().empty()) return;
  const auto epoch = node->view()->epoch;
  auto contents = transition::following(*epoch);
  const auto change = epoch->changes().front().id;
  if (!transition::take_step(contents, change, transition::Step::abort)) return;
  const bool is_race = watch_.is_ready(epoch->changes().front());
  propose(*node, std::move(contents), is_race ? "aborts against a cut-over" : "");
  if (!random_.chance(0.2)) return;
  ++tally_["crashes before aborting"];
  crash(*node);
}

/// Takes the leaving node out of the members when it owns nothing any more.
void Changes::take_out() {
  const auto& epoch = *watch_.newest();
  const bool goes = wish_ == Wish::leave || wish_ == Wish::remove || wish_ == Wish::replace ||
                    wish_ == Wish::replace_dead;
  if (!goes || epoch.member(leaver_id_) == nullptr || !epoch.changes().empty()) return;
  if (!epoch.partitions_of(leaver_id_).empty()) return;
  auto contents = transition::following(epoch);
  const NodeId leaver = leaver_id_;
  if (!plan::settle_members(contents, std::span(&leaver, 1))) return;
  if (auto* node = some_member(true)) propose(*node, std::move(contents), "");
  run_for(500ms);
}

/// Marks the dead node as removed in all changes. Otherwise a change that began before the death
/// would wait for this node's fence.
void Changes::declare_dead() {
  auto contents = transition::following(*watch_.newest());
  bool is_news = false;
  for (Change& change : contents.changes) {
    const auto place = std::ranges::lower_bound(change.removed, leaver_id_);
    if (place != change.removed.end() && *place == leaver_id_) continue;
    change.removed.insert(place, leaver_id_);
    is_news = true;
  }
  if (!is_news) return;
  ++tally_["declared dead meanwhile"];
  if (auto* node = some_member(true)) propose(*node, std::move(contents), "");
}

bool Changes::is_fulfilled() const {
  const auto& epoch = *watch_.newest();
  if (!epoch.changes().empty()) return false;
  if (has_aborted_ && !is_dead_) return true;
  switch (wish_) {
    case Wish::shuffle:
      return new_replicas_ == 0 || epoch.replicas() == new_replicas_;
    case Wish::join:
      return !epoch.partitions_of(newcomer_->id()).empty();
    case Wish::leave:
    case Wish::replace:
    case Wish::remove:
    case Wish::replace_dead:
      break;
  }
  return epoch.member(leaver_id_) == nullptr;
}

}  // namespace coterie::sim
