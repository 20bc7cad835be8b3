#include "tests/sim/disks/guard_checks.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "node/ports/admin/api/changes_admin.h"

namespace coterie::sim {
namespace {

/// A guard may refuse a harmless order this often, with a second in between.
constexpr int refusals_most = 20;
constexpr Duration probe_life = 30min;
constexpr Duration replacement_bound = 120s;

admin::HttpRequest post_of(std::string body) {
  admin::HttpRequest request;
  request.is_post = true;
  request.body = std::move(body);
  return request;
}

/// A real node deletes its ballast file in order to store new epochs on a full disk. A simulated
/// node has no such file, so this frees as much space.
void free_ballast(DiskFaults& faults, const SimFileSystem& disk) {
  constexpr std::uint64_t ballast_bytes = 4 << 20;
  if (faults.capacity_bytes > 0) return;
  faults.capacity_bytes = UINT64_MAX;
  const std::uint64_t used_bytes = UINT64_MAX - disk.free_bytes().value();
  faults.capacity_bytes = used_bytes + ballast_bytes;
}

std::string node_field(const SimNode& node) {
  return R"("node": ")" + to_hex(node.id()) + '"';
}

}  // namespace

void GuardChecks::expect_service(const std::string& when) {
  if (watch_.has_quorums_without(nullptr)) probe(when);
}

void GuardChecks::probe(const std::string& when) {
  const auto error = probes_.write_everywhere(probe_life);
  if (error) scene_.report(Violation{"requests go on", when + ", " + *error});
}

Result<std::string> GuardChecks::ask_drain(const SimNode& node) {
  if (!node.is_ready()) return fail(ErrorCode::unavailable, "it does not serve");
  admin::Source source;
  source.stop = [] {};
  return admin::drain(node_status_of(node), post_of("{}"), source);
}

void GuardChecks::try_drains(SimNode& sick) {
  // If a quorum is lost already, no drain can be blamed for failed requests.
  if (!watch_.has_quorums_without(nullptr)) return;
  SimNode* drained = nullptr;
  for (SimNode* node : watch_.owners(random_)) {
    // A node whose disk hangs cannot stop cleanly.
    const bool is_harmless =
        watch_.has_quorums_without(node) && watch_.condition_of(*node) != Condition::hung;
    auto answer = ask_drain(*node);
    for (int refusals = 1; !answer && is_harmless && refusals < refusals_most; ++refusals) {
      scene_.run_for(1s);
      answer = ask_drain(*node);
    }
    ++scene_.tally[answer ? "drains accepted" : "drains refused"];
    if (!answer && is_harmless) {
      scene_.report(Violation{"harmless orders are accepted",
                              "no drain of " + node->name() + ": " + answer.error().message});
    }
    // The most doubtful drain is carried out.
    if (answer && (drained == nullptr || drained == &sick || !is_harmless)) drained = node;
  }
  if (drained == nullptr || scene_.is_over() || (drained == &sick && random_.chance(0.7))) return;
  scene_.tell(drained->name() + " is drained");
  ++scene_.tally[drained == &sick ? "bad disks drained" : "nodes drained beside a bad disk"];
  drained->stop();
  scene_.wait_for([drained] { return !drained->is_up(); }, 60s, drained->name() + " does not stop");
  scene_.crash(*drained);  // the scene forgets the node's run
  probe("after the drain of " + drained->name());
  if (drained == &sick) return;
  scene_.start(*drained);
  scene_.run_for(StatusWatch::promised);
}

void GuardChecks::try_plan(SimNode& sick) {
  auto others = watch_.owners(random_);
  std::erase(others, &sick);
  SimNode& desk = *others[0];
  if (random_.chance(0.4)) return replace(desk, sick);
  const std::vector<std::string> changes = {
      R"("what": "replicas", "replicas": 2)", R"("what": "leave", )" + node_field(*others[1]),
      R"("what": "weight", "weight": 2, )" + node_field(*others[1])};
  for (const std::string& change : changes) {
    const auto committed = commit(desk, change);
    ++scene_.tally[committed ? "plans accepted" : "plans refused"];
    if (!committed) continue;
    probe("during the change " + change);
    // The change may wait until the disk has healed.
    scene_.run_until([this] { return scene_.epoch().changes().empty(); }, StatusWatch::promised);
    return probe("after the change " + change);
  }
}

void GuardChecks::replace(SimNode& desk, SimNode& sick) {
  SimNode& spare = scene_.cluster.add_newcomer(sick, true);
  scene_.start(spare);
  const std::string change = R"("what": "replace", )" + node_field(sick) + R"(, "address": ")" +
                             spare.config().doors.gossip.text() + '"';
  auto committed = commit(desk, change);
  for (int refusals = 1; !committed && refusals < refusals_most; ++refusals) {
    scene_.run_for(1s);
    committed = commit(desk, change);
  }
  if (!committed) {
    return scene_.report(Violation{"harmless orders are accepted",
                                   sick.name() + " is not replaced: " + committed.error().message});
  }
  free_ballast(scene_.cluster.world().faults(sick.index()).disk, sick.disk());
  probe("during the replacement of " + sick.name());
  scene_.wait_for([&] { return scene_.epoch().member(sick.id()) == nullptr; }, replacement_bound,
                  "the replacement of " + sick.name() + " does not end");
  ++scene_.tally["bad disks replaced by hand"];
  probe("after the replacement of " + sick.name());
}

Result<void> GuardChecks::commit(SimNode& desk, const std::string& fields) {
  if (!desk.is_ready()) return fail(ErrorCode::unavailable, desk.name() + " does not serve");
  std::uint64_t hash = 0;
  admin::Source source;
  source.order = [&](const topology::Order& given) {
    auto answer = order(desk, given);
    if (answer && answer->plan) hash = answer->plan->hash;
    return answer;
  };
  const auto staged = admin::act_on_changes(
      node_status_of(desk), post_of(R"({"action": "stage", )" + fields + "}"), source);
  const auto answer =
      staged ? order(desk, topology::Commit{.hash = hash}) : std::unexpected(staged.error());
  scene_.tell(fields + (answer ? " is committed" : " is refused: " + answer.error().message));
  if (answer) return {};
  (void)order(desk, topology::Clear{});
  return std::unexpected(answer.error());
}

Result<topology::Answer> GuardChecks::order(SimNode& desk, const topology::Order& order) {
  auto answer = std::make_shared<std::optional<Result<topology::Answer>>>();
  if (desk.is_up()) {
    desk.order(order, [answer](Result<topology::Answer> result) { *answer = std::move(result); });
  }
  scene_.wait_for([&answer] { return answer->has_value(); }, 60s, "an order gets no answer");
  return answer->value_or(fail(ErrorCode::unavailable, "there is no answer"));
}

}  // namespace coterie::sim
