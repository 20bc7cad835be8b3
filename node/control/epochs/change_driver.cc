#include "node/control/epochs/change_driver.h"

#include <algorithm>

#include "ring/plan/members.h"
#include "ring/transition/entries.h"

namespace coterie {
namespace {

using transition::Step;

/// Returns the step that follows if the change goes well.
std::optional<Step> step_after(const Change& change) {
  switch (change.stage) {
    case Stage::open:
      return change.is_paused ? std::nullopt : std::optional(Step::cut_over);
    case Stage::cut_over:
      return Step::finish;
    case Stage::aborting:
      return Step::end_abort;
    case Stage::stable:
      break;
  }
  return std::nullopt;
}

/// Advances `change` by one step in the epoch `next`. Fails and leaves `next` unchanged if
/// the step cannot be combined with the steps of other changes.
Result<void> take_further(EpochContents& next, std::uint64_t change, Step step) {
  EpochContents further = next;
  const auto leaving = std::ranges::find(next.changes, change, &Change::id)->leaving;
  auto done = transition::take_step(further, change, step);
  if (done && step == Step::finish) done = plan::settle_members(further, leaving);
  if (done) next = std::move(further);
  return done;
}

/// Says why a change does not take a step for which all its partitions are ready.
std::string why_not_taken(const Epoch& epoch, std::uint64_t change, Step step) {
  EpochContents next = transition::following(epoch);
  const auto done = take_further(next, change, step);
  return done ? "the voters have not decided its next stage; start those that are away"
              : done.error().message;
}

std::string in_partitions(std::size_t count) {
  return count == 1 ? "1 partition" : std::to_string(count) + " partitions";
}

}  // namespace

void ChangeDriver::on_epoch(std::shared_ptr<const Epoch> epoch) {
  epoch_ = std::move(epoch);
  smallest_ = transition::smallest_quorums(*epoch_);
  changes_.clear();
  for (const Change& change : epoch_->changes()) {
    auto& moving = changes_[change.id];
    moving.step = step_after(change);
    for (const Handover& handover : change.handovers) moving.waiting.insert(handover.partition);
    // Leaving nodes must hand over their hints before the cut-over, because after it the change
    // cannot be stopped. The other steps do not wait for hints.
    if (moving.step != Step::cut_over) continue;
    for (const NodeId node : change.leaving) {
      const bool is_bound = std::ranges::count(change.removed, node) == 0;
      if (is_bound && !free_.contains({change.id, node})) moving.bound.insert(node);
    }
  }
  std::erase_if(free_, [this](const auto& entry) { return !changes_.contains(entry.first); });
  std::erase_if(known_,
                [this](const auto& entry) { return epoch_->change(entry.first) == nullptr; });
}

bool ChangeDriver::note(NodeId node, const wire::PartitionEvidence& evidence) {
  const bool is_of_change = epoch_ != nullptr && evidence.partition.value < epoch_->partitions() &&
                            epoch_->change(evidence.partition) != nullptr;
  if (!is_of_change) return false;
  Known& known = known_[evidence.partition][node];
  bool is_news = evidence.fenced > known.fenced;
  known.fenced = std::max(known.fenced, evidence.fenced);
  if (evidence.covered_at < known.covered_at) return is_news;
  if (evidence.covered_at > known.covered_at) known.covered.clear();
  known.covered_at = evidence.covered_at;
  for (const NodeId source : evidence.covered) {
    is_news = known.covered.insert(source).second || is_news;
  }
  return is_news;
}

bool ChangeDriver::note_free(NodeId node, std::uint64_t change) {
  const auto moving = changes_.find(change);
  if (moving == changes_.end()) return false;
  free_.insert({change, node});
  return moving->second.bound.erase(node) > 0;
}

transition::Evidence ChangeDriver::evidence(const Change& change, PartitionId partition) const {
  transition::Evidence out{.fenced = {}, .covered = {}, .removed = change.removed};
  out.may_removed_run = epoch_->autopilot().opener_of(change.id) != nullptr;
  const auto of = known_.find(partition);
  if (of == known_.end()) return out;
  const auto now = epoch_->configuration(partition);
  for (const auto& [node, known] : of->second) {
    if (known.fenced >= now) out.fenced.push_back(node);
    if (known.covered_at != now) continue;
    for (const NodeId source : known.covered) {
      out.covered.push_back({.new_owner = node, .source = source});
    }
  }
  return out;
}

transition::Missing ChangeDriver::missing(const Change& change, Step step,
                                          PartitionId partition) const {
  return missing_for(step, epoch_->at(partition), evidence(change, partition), smallest_);
}

/// Finds out which partitions are ready for the next stage of their change, and removes them from
/// `waiting`. A partition that was ready stays ready, so only the others are checked.
void ChangeDriver::look() {
  if (epoch_ == nullptr) return;
  for (const Change& change : epoch_->changes()) {
    auto& moving = changes_.at(change.id);
    if (!moving.step) continue;
    std::erase_if(moving.waiting, [&](PartitionId partition) {
      return missing(change, *moving.step, partition).is_nothing();
    });
  }
}

std::vector<ChangeDriver::Question> ChangeDriver::questions() {
  look();
  std::set<Question> out;
  for (const auto& [id, moving] : changes_) {
    if (!moving.step) continue;
    const Change& change = *std::ranges::find(epoch_->changes(), id, &Change::id);
    for (const NodeId node : moving.bound) out.insert({.node = node, .change = id});
    for (const auto partition : moving.waiting) {
      const auto lacks = missing(change, *moving.step, partition);
      for (const NodeId node : lacks.unfenced) out.insert({.node = node, .change = id});
      for (const NodeId node : lacks.uncovered) out.insert({.node = node, .change = id});
    }
  }
  return {out.begin(), out.end()};
}

/// Returns true if the change cannot reach its cut-over, because a new owner is removed as dead.
bool ChangeDriver::waits_for_removed(std::uint64_t id) const {
  const Change& change = *std::ranges::find(epoch_->changes(), id, &Change::id);
  const Moving& moving = changes_.at(id);
  if (moving.step != Step::cut_over || change.removed.empty()) return false;
  return std::ranges::any_of(moving.waiting, [&](PartitionId partition) {
    return std::ranges::any_of(
        missing(change, Step::cut_over, partition).uncovered,
        [&change](NodeId node) { return std::ranges::binary_search(change.removed, node); });
  });
}

std::shared_ptr<const Epoch> ChangeDriver::next(Pace pace) {
  look();
  if (epoch_ == nullptr) return nullptr;
  EpochContents contents = transition::following(*epoch_);
  bool is_further = false;
  for (const auto& [id, moving] : changes_) {
    if (pace == Pace::stalled && waits_for_removed(id)) {
      is_further |= take_further(contents, id, Step::abort).has_value();
    } else if (moving.step && moving.waiting.empty() && moving.bound.empty()) {
      is_further |= take_further(contents, id, *moving.step).has_value();
    }
  }
  if (!is_further) return nullptr;
  auto made = Epoch::make(std::move(contents));
  return made ? std::make_shared<const Epoch>(*std::move(made)) : nullptr;
}

std::vector<ChangeProgress> ChangeDriver::progress(Pace pace) const {
  std::vector<ChangeProgress> out;
  for (const auto& [id, moving] : changes_) {
    const Change& change = *std::ranges::find(epoch_->changes(), id, &Change::id);
    ChangeProgress one{.change = id,
                       .stage = change.stage,
                       .is_paused = change.is_paused,
                       .partitions = change.handovers.size(),
                       .ready = change.handovers.size() - moving.waiting.size(),
                       .missing = {},
                       .is_stalled = pace == Pace::stalled};
    std::map<NodeId, std::size_t> unfenced;
    std::map<NodeId, std::size_t> uncovered;
    // A paused change has no next step. Its status shows how many partitions are ready for the
    // cut-over.
    const Step step = moving.step.value_or(Step::cut_over);
    for (const auto partition : moving.waiting) {
      const auto lacks = missing(change, step, partition);
      if (lacks.is_nothing()) ++one.ready;
      if (lacks.is_nothing() || !moving.step) continue;
      for (const NodeId node : lacks.unfenced) ++unfenced[node];
      for (const NodeId node : lacks.uncovered) ++uncovered[node];
    }
    if (!moving.step) one.missing.emplace_back("the change is paused; resume it");
    for (const NodeId node : moving.bound) {
      one.missing.push_back(short_name(node) +
                            " is leaving and may still keep writes for nodes that are away; if it "
                            "is dead, use `remove`");
    }
    for (const auto& [node, count] : uncovered) {
      const bool is_removed = std::ranges::binary_search(change.removed, node);
      one.missing.push_back(short_name(node) +
                            (is_removed ? " is being removed, but should receive "
                                        : " has not received all data of ") +
                            in_partitions(count) + (is_removed ? "; abort the change" : ""));
    }
    for (const auto& [node, count] : unfenced) {
      one.missing.push_back(short_name(node) + " has not confirmed the new stage for " +
                            in_partitions(count));
    }
    if (one.is_stalled && one.missing.empty()) one.missing = {why_not_taken(*epoch_, id, step)};
    out.push_back(std::move(one));
  }
  return out;
}

std::size_t driving_rank(const Epoch& epoch, NodeId self, const std::vector<NodeId>& alive) {
  const auto is_voter = [&epoch](NodeId node) {
    return std::ranges::binary_search(epoch.voters(), node);
  };
  return static_cast<std::size_t>(std::ranges::count_if(epoch.members(), [&](const Member& member) {
    if (member.id == self || std::ranges::count(alive, member.id) == 0) return false;
    if (is_voter(member.id) != is_voter(self)) return is_voter(member.id);
    return member.id < self;
  }));
}

}  // namespace coterie
