#pragma once

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "ring/autopilot/decision.h"
#include "ring/sites.h"
#include "tests/unit/ring/plan/samples.h"

/// A cluster and what the autopilot observes of it.
namespace coterie::autopilot::samples {

using namespace std::chrono_literals;
using plan::samples::member;
using plan::samples::node;

inline constexpr std::uint64_t mib = 1U << 20;
inline constexpr Policy all_on{.joins = true, .replace_after = 30min, .balances = true};

/// Returns one member for each letter, numbered from 1. The letter is its zone.
inline std::vector<Member> in_zones(std::string_view zones) {
  std::vector<Member> out;
  for (const char zone : zones) out.push_back(member(out.size() + 1, std::string(1, zone)));
  return out;
}

struct World {
  explicit World(const Epoch& first, const Policy& policy = all_on)
      : epoch(first), bytes(first.partitions(), 100 * mib), requests(first.partitions()) {
    amend([&](EpochContents& next) { next.autopilot.policy = policy; });
  }
  explicit World(std::string_view zones, const Policy& policy = all_on)
      : World(plan::samples::cluster(in_zones(zones), 256), policy) {}

  Epoch epoch;
  std::vector<std::uint64_t> bytes;
  std::vector<Requests> requests;
  std::map<NodeId, std::uint64_t> disks;  ///< a terabyte if a node is not listed
  std::map<NodeId, Absence> absences;     ///< as all answering members report them
  std::vector<Candidate> candidates;
  WallTime now{std::chrono::days(20'000)};
  Duration quiet_for = 24h;

  void amend(const auto& edit) {
    EpochContents next = transition::following(epoch);
    edit(next);
    epoch = *Epoch::make(std::move(next));
  }
  void kill(std::uint64_t number, Duration lasted = 31min) {
    absences[node(number)] = {.node = node(number), .incarnation = 3, .lasted = lasted};
  }
  Candidate& arrive(std::uint64_t number, const std::string& zone, Duration waited = 1min) {
    candidates.push_back({.member = member(number, zone), .waited = waited});
    return candidates.back();
  }

  [[nodiscard]] std::uint64_t held_by(NodeId id) const {
    std::uint64_t sum = 0;
    for (const PartitionId partition : epoch.partitions_of(id)) sum += bytes[partition.value];
    return sum;
  }

  [[nodiscard]] Observation observe() const {
    Observation out{.now = now, .quiet_for = quiet_for, .requests = requests};
    out.facts.partition_bytes = bytes;
    const auto measure = [&](NodeId id) {
      const std::uint64_t disk = disks.contains(id) ? disks.at(id) : mib * mib;
      out.facts.held_bytes[id] = held_by(id);
      out.facts.free_bytes[id] = disk - std::min(disk, held_by(id));
    };
    for (const Member& one : epoch.members()) {
      out.versions[one.id] = {"1.0", 7};
      if (absences.contains(one.id) && !absences.at(one.id).back_for) continue;
      out.members.push_back({.node = one.id});
      for (const auto& [id, absence] : absences) out.members.back().absences.push_back(absence);
      measure(one.id);
    }
    for (const Candidate& candidate : candidates) {
      if (epoch.member(candidate.member.id) != nullptr) continue;
      out.candidates.push_back(candidate);
      out.versions[candidate.member.id] = {"1.0", 7};
      measure(candidate.member.id);
    }
    return out;
  }

  [[nodiscard]] Decision decision() const { return decide(epoch, observe()); }

  /// Adopts the step's epoch, which must be a legal one.
  void begin(const Step& step) {
    const auto fine = check_succession(epoch, *step.next);
    REQUIRE_MESSAGE(fine.has_value(), (fine ? "" : fine.error().message));
    epoch = *step.next;
  }
  /// Ends the change under way.
  void finish() {
    if (epoch.changes().empty()) return;
    using plan::samples::stepped;
    const Change change = epoch.changes().front();
    if (change.stage == Stage::aborting) {
      epoch = stepped(epoch, transition::Step::end_abort, {});
      return;
    }
    epoch = stepped(stepped(epoch, transition::Step::cut_over, {}), transition::Step::finish,
                    change.leaving);
  }
  /// Takes steps until there are none, with the patience between them, and returns the actions.
  std::vector<Action> settle() {
    std::vector<Action> out;
    while (const auto step = decision().step) {
      begin(*step);
      finish();
      out.push_back(step->action);
      now += epoch.autopilot().policy.patience;
      REQUIRE(out.size() < 40);
    }
    return out;
  }
};

/// Returns the kind of the step, or else the codes of the holds.
inline std::string outcome(const Decision& decision) {
  if (decision.step) return std::string(name(decision.step->action.kind));
  std::string out;
  for (const Hold& hold : decision.holds) out += (out.empty() ? "" : " ") + hold.code;
  return out;
}

inline std::string outcome(const World& world) {
  return outcome(world.decision());
}

}  // namespace coterie::autopilot::samples
