#include <cmath>

#include "base/random.h"
#include "ring/tilts.h"
#include "tests/unit/ring/autopilot/world.h"

namespace coterie::autopilot::samples {
namespace {

constexpr Policy balances{.balances = true};

double highest(const World& world, double MemberLoad::*measure) {
  return std::ranges::max(world.decision().loads, {}, measure).*measure;
}

std::uint64_t bytes_of(const std::vector<Action>& actions) {
  std::uint64_t sum = 0;
  for (const Action& action : actions) sum += action.bytes;
  return sum;
}

/// Returns the bytes that must leave the members above 1.2 times the mean.
double necessary_bytes(const World& world) {
  double sum = 0;
  for (const MemberLoad& load : world.decision().loads) {
    const auto held = static_cast<double>(world.held_by(load.node));
    if (load.bytes > overload) sum += held - held / load.bytes * overload;
  }
  return sum;
}

/// Gives the partitions sizes from a long-tailed distribution, and makes those of node 1 grow until
/// it has twice the mean.
void skew_bytes(World& world, Random& random) {
  for (auto& bytes : world.bytes) bytes = 400 * mib / (4 + random.below(100));
  const auto own = world.epoch.partitions_of(node(1));
  while (highest(world, &MemberLoad::bytes) < 2) {
    for (int i = 0; i < 20; ++i) world.bytes[own[random.below(own.size())].value] += 10 * mib;
  }
}

std::size_t fewest_zones(const Epoch& epoch) {
  std::size_t out = epoch.replicas();
  for (PartitionId partition{0}; partition.value < epoch.partitions(); ++partition.value) {
    std::set<std::string> zones;
    for (const NodeId owner : epoch.owners(partition)) zones.insert(epoch.member(owner)->zone);
    out = std::min(out, zones.size());
  }
  return out;
}

TEST_CASE("of 30 members, the fullest goes from twice the mean to within 1.2, with few moves") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    std::string zones;
    while (zones.size() < 30)
      zones += static_cast<char>('a' + zones.size() % (seed % 2 == 0 ? 3 : 5));
    World world(plan::samples::cluster(in_zones(zones), 512), balances);
    skew_bytes(world, random);
    const double necessary = necessary_bytes(world);
    CHECK(static_cast<double>(bytes_of(world.settle())) <= 2 * necessary);
    CHECK(highest(world, &MemberLoad::bytes) <= overload);
    CHECK(fewest_zones(world.epoch) == 3);
    world.now += 48h;
    CHECK(outcome(world) == "");
  }
}

TEST_CASE("other owners coordinate first, and then no data moves") {
  World world("aabbcc", balances);
  for (PartitionId partition{0}; partition.value < 256; ++partition.value) {
    world.requests[partition.value].led = world.epoch.owners(partition)[0] == node(1) ? 30 : 10;
  }
  CHECK(highest(world, &MemberLoad::requests) > 2);
  const auto actions = world.settle();
  REQUIRE(actions.size() == 1);
  CHECK(actions[0].kind == ActionKind::reorder);
  CHECK(actions[0].bytes == 0);
  CHECK(highest(world, &MemberLoad::requests) <= overload);
}

TEST_CASE("work that all owners share moves with the partitions") {
  World world("aaaaaaaaaa", balances);
  for (auto& requests : world.requests) requests.shared = 10;
  const auto own = world.epoch.partitions_of(node(1));
  for (std::size_t i = 0; i < 12; ++i) world.requests[own[i].value].shared = 100;
  CHECK(highest(world, &MemberLoad::requests) > 1.5);
  CHECK(world.settle().front().kind == ActionKind::balance);
  CHECK(highest(world, &MemberLoad::requests) <= overload);
  CHECK(highest(world, &MemberLoad::bytes) <= overload);
}

TEST_CASE("a hot partition stays and is named, and its neighbours go") {
  World world("aabbcc", balances);
  for (auto& requests : world.requests) requests.led = 10;
  const PartitionId hot{7};
  const NodeId first = world.epoch.owners(hot)[0];
  world.requests[hot.value].led = 1500;
  CHECK(bytes_of(world.settle()) == 0);
  for (PartitionId partition{0}; partition.value < 256; ++partition.value) {
    CHECK((world.epoch.owners(partition)[0] == first) == (partition == hot));
  }
  world.now += 48h;
  CHECK(outcome(world) == "cannot_balance");
  CHECK(world.decision().too_hot == std::vector{hot});
}

TEST_CASE("two hot partitions get different coordinators") {
  World world("abc", balances);
  std::vector<PartitionId> hot = world.epoch.partitions_of(node(1));
  std::erase_if(hot, [&](PartitionId one) { return world.epoch.owners(one)[0] != node(1); });
  world.requests[hot[0].value].led = world.requests[hot[1].value].led = 1000;
  world.settle();
  CHECK(world.epoch.owners(hot[0])[0] != world.epoch.owners(hot[1])[0]);
}

TEST_CASE("a member keeps its small partitions if giving them away would hardly help") {
  World world("aaaaaaaaaa", balances);
  std::ranges::fill(world.bytes, 10 * mib);
  const PartitionId giant{0};
  world.bytes[giant.value] = 20'000 * mib;
  const auto owners = world.epoch.owners(giant);
  const NodeId stuck = owners[0];
  // Another member is overloaded by partitions that can move, so there is a plan.
  const auto is_other = [&](const Member& one) { return std::ranges::count(owners, one.id) == 0; };
  const NodeId other = std::ranges::find_if(world.epoch.members(), is_other)->id;
  for (const PartitionId partition : world.epoch.partitions_of(other)) {
    if (!world.epoch.owns(stuck, partition)) world.bytes[partition.value] = 300 * mib;
  }
  const auto before = world.epoch.partitions_of(stuck);
  CHECK(!world.settle().empty());
  CHECK(world.epoch.partitions_of(stuck) == before);
}

TEST_CASE("weights and zones decide what is fair") {
  auto members = in_zones("aaabc");
  members[0].weight = 3;
  World world(plan::samples::cluster(members, 256), balances);
  for (auto& requests : world.requests) requests = {.led = 5, .shared = 5};
  CHECK(outcome(world) == "");
}

TEST_CASE("a few bytes or requests are not worth a change") {
  World world("aabbcc", balances);
  std::ranges::fill(world.bytes, 0);
  for (const PartitionId partition : world.epoch.partitions_of(node(1))) {
    world.bytes[partition.value] = 1000;
    world.requests[partition.value] = {.led = 0.02, .shared = 0.02};
  }
  CHECK(outcome(world) == "");
}

TEST_CASE("a disk that fills up sheds partitions, and does not get them back") {
  World world("aabbcc", balances);
  world.disks[node(1)] = world.held_by(node(1)) * 100 / 79;
  CHECK(outcome(world) == "");
  world.disks[node(1)] = world.held_by(node(1)) * 100 / 85;
  world.quiet_for = 1min;
  CHECK(outcome(world) == "shed");
  world.quiet_for = 1h;
  CHECK(world.settle().size() == 1);
  CHECK(highest(world, &MemberLoad::disk) == doctest::Approx(0.7).epsilon(0.02));
  const std::uint64_t held = world.held_by(node(1));
  world.now += 48h;
  world.bytes[world.epoch.partitions_of(node(2))[0].value] += 3000 * mib;
  world.settle();
  CHECK(world.held_by(node(1)) == held);
}

TEST_CASE("a disk that nobody can relieve needs an operator") {
  World world("abc", balances);
  world.disks[node(1)] = world.held_by(node(1)) * 100 / 85;
  CHECK(outcome(world) == "no_room");
}

TEST_CASE("balancing waits for a quiet ring, and moves a quarter of the day's budget at most") {
  Random random(1);
  World world("aaaaaaaaaaaa", {.balances = true, .percent_per_day = 4});
  skew_bytes(world, random);
  world.quiet_for = 9min;
  CHECK(outcome(world) == "settling");
  world.quiet_for = 10min;
  world.settle();
  CHECK(world.decision().millionths_today > 5'000);
  CHECK(world.decision().millionths_today <= 10'000);
  CHECK(outcome(world) == "budget");
  world.now += 24h;
  CHECK(outcome(world) == "balance");
}

TEST_CASE("under a wandering hot spot, no partition moves twice in a day") {
  Random random(2);
  World world("aaaaaaaa", {.balances = true, .percent_per_day = 1000});
  std::map<PartitionId, int> moves;
  for (int round = 0; round < 20; ++round) {
    std::ranges::fill(world.requests, Requests{.shared = 10});
    for (const PartitionId partition : world.epoch.partitions_of(node(1 + random.below(2)))) {
      if (partition.value % 4 == 0) world.requests[partition.value].shared = 100;
    }
    for (const Action& action : world.settle()) {
      for (const PartitionId partition : action.moved) CHECK(++moves[partition] == 1);
    }
  }
  CHECK(moves.size() > 20);
}

TEST_CASE("on any ring, balancing ends, keeps the zones, and overloads nobody more") {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    std::vector<Member> members;
    const std::uint64_t zones = 1 + random.below(5);
    for (std::uint64_t count = 3 + random.below(10); count > 0; --count) {
      members.push_back(member(count, std::to_string(random.below(zones)),
                               static_cast<std::uint32_t>(1 + random.below(3))));
    }
    World world(plan::samples::cluster(members, 64), {.balances = true, .percent_per_day = 1000});
    const auto skewed = [&random] { return std::pow(1.5, static_cast<double>(random.below(16))); };
    for (auto& bytes : world.bytes) bytes = static_cast<std::uint64_t>(skewed()) * mib;
    for (auto& requests : world.requests) requests = {skewed(), skewed()};
    const std::size_t spread = fewest_zones(world.epoch);
    const double bytes = std::max(overload, highest(world, &MemberLoad::bytes));
    const double requests = std::max(overload, highest(world, &MemberLoad::requests));
    for (int day = 0; !world.settle().empty(); ++day) {
      REQUIRE(day < 5);
      world.now += 48h;
    }
    CHECK(fewest_zones(world.epoch) >= spread);
    CHECK(highest(world, &MemberLoad::bytes) <= bytes + 1e-9);
    CHECK(highest(world, &MemberLoad::requests) <= requests + 1e-9);
  }
}

TEST_CASE("later plans keep a balance, until it is reset") {
  Random random(3);
  auto members = in_zones("abcabcabcabc");
  members[4].weight = 2;
  World world(plan::samples::cluster(members, 256), balances);
  skew_bytes(world, random);
  for (const PartitionId partition : world.epoch.partitions_of(node(2))) {
    if (world.epoch.owners(partition)[0] == node(2)) world.requests[partition.value].led = 100;
  }
  world.settle();
  const std::size_t own = world.epoch.partitions_of(node(1)).size();
  REQUIRE(own < 55);
  CHECK(!plan::make_plan(world.epoch, {}, {}));

  using plan::samples::finished;
  using plan::samples::planned;
  const auto replaced = planned(world.epoch, {plan::Replace{node(1), member(20, "a")}});
  CHECK(replaced.handovers.size() == own);
  const auto joined = planned(world.epoch, {plan::Join{member(20, "b")}});
  CHECK(joined.handovers.size() == finished(joined).partitions_of(node(20)).size());
  CHECK(finished(joined).partitions_of(node(1)).size() == own);

  const Epoch reset = finished(planned(world.epoch, {plan::Balance{}}));
  CHECK(!is_tilted(reset.members()));
  CHECK(reset.partitions_of(node(1)).size() == 64);
}

TEST_CASE("a staged balance stands alone, and is refused once its partitions have changed") {
  Random random(4);
  World world("aaaaaaaa", balances);
  skew_bytes(world, random);
  const plan::StagedChange change = balance(world.epoch, world.observe().facts, {}, {}).change;
  CHECK(plan::samples::planned(world.epoch, {change}).hash == world.decision().step->plan->hash);
  std::vector<plan::StagedChange> staged = {change};
  CHECK(!plan::stage(world.epoch, {}, staged, plan::Weigh{node(1), 2}));
  staged = {plan::Weigh{node(1), 2}};
  CHECK(!plan::stage(world.epoch, {}, staged, change));
  world.settle();
  CHECK(plan::make_plan(world.epoch, std::vector{change}, {}).error().message.contains("again"));
}

TEST_CASE("beside a full disk that nobody can relieve, balancing names its own reason") {
  World world("abc", balances);
  world.disks[node(1)] = world.held_by(node(1)) * 100 / 85;
  for (PartitionId partition{0}; partition.value < 256; ++partition.value) {
    world.requests[partition.value].led = world.epoch.owners(partition)[0] == node(2) ? 30 : 10;
  }
  const auto step = world.decision().step;
  REQUIRE(step);
  CHECK(step->action.why.starts_with("node " + short_name(node(2)) + " has 1.8 times"));
}

TEST_CASE("the short wait for shedding lets no other balancing begin") {
  World world("aabbcc", balances);
  world.disks[node(1)] = world.held_by(node(1)) * 100 / 85;
  for (PartitionId partition{0}; partition.value < 256; ++partition.value) {
    world.requests[partition.value].led = world.epoch.owners(partition)[0] == node(3) ? 30 : 10;
  }
  world.amend([&](EpochContents& next) {
    next.autopilot.record({.at = world.now, .millionths = 1'000'000});
  });
  world.quiet_for = 1min;
  CHECK(outcome(world) == "budget");
}

}  // namespace
}  // namespace coterie::autopilot::samples
