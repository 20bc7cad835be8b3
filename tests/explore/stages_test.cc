#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "ring/sites.h"
#include "tests/explore/explorer.h"
#include "tests/explore/stages/world.h"
#include "tests/scale.h"

using namespace coterie;
using namespace coterie::explore;

namespace {

using Nodes = std::vector<std::size_t>;

std::vector<NodeId> ids_of(const Nodes& nodes) {
  std::vector<NodeId> out;
  for (const auto node : nodes) out.push_back(stages::id_of(node));
  return out;
}

/// Explores each valid pair of R and W for the bucket with the write. For each pair, it also tries
/// all smaller or equal R and W that another bucket may have.
void explore_all(const std::string& name, stages::Scope scope) {
  const auto n = static_cast<std::uint32_t>(scope.from.size());
  std::size_t states = 0;
  std::size_t depth = 0;
  double seconds = 0;
  for (std::uint32_t r = 1; r <= n; ++r) {
    for (std::uint32_t w = n + 1 - r; w <= n; ++w) {
      for (std::uint32_t least_r = 1; least_r <= r; ++least_r) {
        for (std::uint32_t least_w = 1; least_w <= w; ++least_w) {
          scope.r = r;
          scope.w = w;
          scope.smallest = {.r = least_r, .w = least_w};
          const Explored explored = Explorer(stages::World(scope)).run();
          states += explored.states;
          depth = std::max(depth, explored.depth);
          seconds += explored.seconds;
          CAPTURE(r);
          CAPTURE(w);
          CAPTURE(least_r);
          CAPTURE(least_w);
          CHECK(explored.violation == "");
          if (!explored.violation.empty()) return;
        }
      }
    }
  }
  MESSAGE(name << ": " << states << " states, depth " << depth << ", " << seconds << " s");
}

/// Explores a resize with each valid pair of R and W. Returns the first violation.
std::string explore_resize(stages::Scope scope) {
  const auto from = static_cast<std::uint32_t>(scope.from.size());
  const auto to = static_cast<std::uint32_t>(scope.to.size());
  std::size_t states = 0;
  for (scope.r = 1; scope.r <= from; ++scope.r) {
    for (scope.w = from + 1 - scope.r; scope.w <= from; ++scope.w) {
      const auto after = transition::resized(transition::Quorums{scope.r, scope.w}, {from, to});
      scope.smallest = {.r = scope.r, .w = scope.w, .new_r = after.r, .new_w = after.w};
      const Explored explored = Explorer(stages::World(scope)).run();
      if (!explored.violation.empty()) return explored.violation;
      states += explored.states;
    }
  }
  MESSAGE(from << " to " << to << " copies: " << states << " states");
  return {};
}

/// Explores a change with a local write in each site, and with a write to each site. The sites are
/// lists such as "a=1 b=2", or empty. Returns the first violation.
std::string explore_sites(const Nodes& from, const std::string& from_sites, const Nodes& to,
                          const std::string& to_sites,
                          stages::Mistake mistake = stages::Mistake::none) {
  stages::Scope scope{.from = ids_of(from), .to = ids_of(to), .mistake = mistake};
  scope.from_sites = parse_sites(from_sites).value_or(std::vector<Site>());
  scope.to_sites = *parse_sites(to_sites);
  scope.r = scope.w = static_cast<std::uint32_t>(from.size() / 2 + 1);
  const auto majority = static_cast<std::uint32_t>(to.size() / 2 + 1);
  scope.smallest = {.r = scope.r, .w = scope.w, .new_r = majority, .new_w = majority};
  std::size_t states = 0;
  for (const std::string writer : {"", "a", "b", "c"}) {
    if (!writer.empty() && !(from_sites + to_sites).contains(writer)) continue;
    scope.writer = writer;
    scope.w_sites = writer.empty() ? SiteQuorum::each : SiteQuorum::local;
    const Explored explored = Explorer(stages::World(scope)).run();
    if (!explored.violation.empty()) return explored.violation;
    states += explored.states;
  }
  MESSAGE(from_sites << " to " << to_sites << ": " << states << " states");
  return {};
}

}  // namespace

TEST_CASE("with sites, local reads see what their site or each site acknowledged") {
  CHECK(explore_sites({0, 1}, "a=1 b=1", {2, 1}, "a=1 b=1") == "");
  CHECK(explore_sites({0}, "", {0, 1}, "a=1 b=1") == "");
  CHECK(explore_sites({0}, "a=1", {0, 1}, "a=1 b=1") == "");
  CHECK(explore_sites({0, 1}, "a=1 b=1", {0}, "a=1") == "");
  if (coterie::test::is_small()) return;
  CHECK(explore_sites({0, 1}, "a=1 b=1", {0, 2}, "a=1 c=1") == "");
  CHECK(explore_sites({0, 1}, "a=1 b=1", {3, 2}, "a=1 b=1") == "");
  CHECK(explore_sites({0, 1, 2}, "a=1 b=1 c=1", {0, 1}, "a=1 b=1") == "");
  CHECK(explore_sites({0, 1, 2}, "a=2 b=1", {0, 3, 2}, "a=2 b=1") == "");
  if (coterie::test::scale() != "long") return;
  CHECK(explore_sites({0, 1, 2, 3}, "a=3 b=1", {0, 1, 4, 3}, "a=3 b=1") == "");
}

TEST_CASE("a change of the sites that is not a resize loses writes") {
  CHECK(explore_sites({0, 1}, "a=1 b=1", {0, 2}, "a=1 c=1", stages::Mistake::resize_by_totals)
            .contains("is not read"));
}

TEST_CASE("at every stage of a change, whoever reads sees what was acknowledged") {
  explore_all("N=2, one of two replaced, crashes",
              {.from = ids_of({0, 1}), .to = ids_of({1, 2}), .has_crashes = true});
}

TEST_CASE("at every stage of a wider change, whoever reads sees what was acknowledged") {
  // Sanitizers make this ten times slower and find nothing more here.
  if (coterie::test::is_small()) return;
  explore_all("N=2, both replaced", {.from = ids_of({0, 1}), .to = ids_of({2, 3})});
  explore_all("N=3, one of three replaced", {.from = ids_of({0, 1, 2}), .to = ids_of({0, 1, 3})});
}

TEST_CASE("at every stage of a wide change, whoever reads sees what was acknowledged") {
  if (coterie::test::scale() != "long") return;
  explore_all("N=3, one of three replaced, crashes",
              {.from = ids_of({0, 1, 2}), .to = ids_of({0, 1, 3}), .has_crashes = true});
}

TEST_CASE("who is removed for dead by a change that is aborted may come back as it was") {
  for (const std::size_t node : {0U, 1U}) {
    explore_all("N=2, one removed, and an abort", {.from = ids_of({0, 1}),
                                                   .to = ids_of({1, 2}),
                                                   .removed = ids_of({node}),
                                                   .has_cut_over = false,
                                                   .has_crashes = true});
  }
}

// The autopilot removes nobody while a bucket has R = 1 or W = 1, because the other quorum would
// need the dead node.
TEST_CASE("a node that the autopilot has removed may go on serving") {
  const stages::Scope scope{.from = ids_of({0, 1, 2}),
                            .to = ids_of({0, 1, 3}),
                            .removed = ids_of({2}),
                            .may_removed_run = true,
                            .has_abort = !coterie::test::is_small()};
  const Explored explored = Explorer(stages::World(scope)).run();
  CHECK(explored.violation == "");
  MESSAGE(explored.states << " states, " << explored.seconds << " s");
}

TEST_CASE("at every stage of a resize, whoever reads sees what was acknowledged") {
  CHECK(explore_resize({.from = ids_of({0}), .to = ids_of({0, 1}), .has_crashes = true}) == "");
  CHECK(explore_resize({.from = ids_of({0, 1}), .to = ids_of({1}), .has_crashes = true}) == "");
  if (coterie::test::is_small()) return;
  CHECK(explore_resize({.from = ids_of({0}), .to = ids_of({0, 1, 2}), .has_crashes = true}) == "");
  CHECK(explore_resize({.from = ids_of({0}), .to = ids_of({1, 2})}) == "");
  CHECK(explore_resize({.from = ids_of({0, 1}), .to = ids_of({0, 1, 2})}) == "");
  CHECK(explore_resize({.from = ids_of({0, 1, 2}), .to = ids_of({0, 1})}) == "");
  CHECK(explore_resize({.from = ids_of({0, 1, 2}), .to = ids_of({0})}) == "");
  CHECK(explore_resize({.from = ids_of({0, 1, 2}), .to = ids_of({3})}) == "");
}

TEST_CASE("a resize with the rules of other changes loses writes") {
  using enum stages::Mistake;
  CHECK(explore_resize({.from = ids_of({0, 1}), .to = ids_of({0}), .mistake = stayers_copy_nothing})
            .contains("is not read"));
  CHECK(explore_resize({.from = ids_of({0}), .to = ids_of({0, 1, 2}), .mistake = one_w})
            .contains("is not read"));
}
