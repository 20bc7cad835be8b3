#include "node/ports/redis/sentinel/announcer.h"

#include <doctest/doctest.h>

#include <chrono>
#include <map>
#include <string>
#include <utility>

#include "base/limits/redis_limits.h"
#include "tests/unit/redis/server/rig.h"

namespace coterie::redis {
namespace {

/// Node 1 of three. The test decides which nodes it has lost, and which answer its probes.
struct AnnouncingNode {
  static NodeId id(std::uint16_t node) { return {.low = node}; }
  static Address address(std::uint16_t node) { return {.host = "db", .port = node}; }

  AnnouncingNode() {
    for (const std::uint16_t node : std::to_array<std::uint16_t>({2, 3})) {
      topology.neighbours[id(node)] = {.data = address(node)};
    }
    wait(std::chrono::seconds(1));
  }
  void wait(Duration time) {
    for (Duration passed = {}; passed < time; passed += limits::redis_failover_look) {
      timers.advance(limits::redis_failover_look);
    }
  }
  void lose(std::uint16_t node) {
    topology.neighbours.erase(id(node));
    if (topology.neighbours.empty()) topology.master.reset();
    wait(std::chrono::seconds(1));
  }
  void hear_from(std::uint16_t node) {
    probes.at(id(node))();
    timers.advance({});
  }
  [[nodiscard]] std::set<NodeId> members() const {
    std::set<NodeId> out;
    for (const auto& [node, ports] : topology.neighbours) out.insert(node);
    return out;
  }
  void report(const Topology& before, const Topology& after) {
    for (const auto& [channel, message] : events_between(before, after, readers)) {
      events += Bytes(channel) + ' ' + message + '\n';
    }
  }

  HandClock clock;
  HandTimers timers{clock};
  Topology topology{.own = {.data = address(1)}, .master = address(1), .members = 3};
  EventReaders readers{.master_name = "m"};
  std::map<NodeId, Announcer::OnAnswer> probes;
  std::string events;
  Announcer announcer{
      clock,
      timers,
      {.topology = [this] { return topology; },
       .members = [this] { return members(); },
       .probe = [this](NodeId node, Announcer::OnAnswer then) { probes[node] = std::move(then); },
       .has_subscribers = [] { return true; },
       .report = std::bind_front(&AnnouncingNode::report, this)}};
};

TEST_CASE("a node that is being cut off never names itself") {
  AnnouncingNode node;
  node.lose(2);
  node.lose(3);
  node.wait(2 * limits::redis_probe_time);
  CHECK(node.events == "+sdown master m db 1\n");
}

TEST_CASE("a node names itself as soon as the remaining members answer") {
  AnnouncingNode node;
  node.lose(2);
  CHECK(node.events.empty());
  node.hear_from(3);
  CHECK(node.events.contains("+switch-master m db 2 db 1\n+sdown slave db:2 db 2 @ m db 1\n"));
}

TEST_CASE("an answer to a probe from before the change proves nothing") {
  AnnouncingNode node;
  node.topology.neighbours[AnnouncingNode::id(4)] = {.data = AnnouncingNode::address(4)};
  node.wait(std::chrono::seconds(1));
  node.lose(4);
  auto older = std::move(node.probes.at(AnnouncingNode::id(3)));
  node.lose(2);
  older();
  node.wait(std::chrono::seconds(1));
  CHECK_FALSE(node.events.contains("+switch-master"));
}

TEST_CASE("a probe that fails is repeated") {
  AnnouncingNode node;
  node.lose(2);
  node.probes.clear();
  node.wait(limits::redis_failover_look);
  node.hear_from(3);
  CHECK(node.events.contains("+switch-master m db 2 db 1\n"));
}

TEST_CASE("a node that comes and goes during the probes still causes a failover") {
  AnnouncingNode node;
  node.topology.neighbours[AnnouncingNode::id(4)] = {.data = AnnouncingNode::address(4)};
  node.lose(2);
  CHECK(node.events.starts_with("+slave slave db:4 db 4 @ m db 1\n"));
  node.lose(4);
  node.hear_from(3);
  CHECK(node.events.contains("+switch-master m db 4 db 1\n"));
}

TEST_CASE("a node names no neighbour that has a bad disk or cannot reach it") {
  test::Rig rig;
  const auto& members = rig.view().epoch->members();
  for (const Member& member : members) {
    rig.view().peers.push_back({.node = member.id,
                                .liveness = wire::Liveness::alive,
                                .meta = {.shards = 1, .redis = AnnouncingNode::address(1)}});
  }
  const Config config;
  const Context context{.clock = rig.clock,
                        .timers = rig.timers,
                        .requests = *rig.requests,
                        .config = config,
                        .self = members[0].id,
                        .random = Random(1),
                        .view = [&rig]() -> const RingView& { return rig.view(); }};
  CHECK(Topology::of(context).neighbours.contains(members[1].id));
  MemberMeta& meta = rig.view().peers[1].meta;
  SUBCASE("disk") {
    meta.disks.failed = 1;
  }
  SUBCASE("link") {
    meta.unreached = {{.node = context.self}};
  }
  CHECK_FALSE(Topology::of(context).neighbours.contains(members[1].id));
}

TEST_CASE("a member that neither answers nor is lost only delays the event") {
  AnnouncingNode node;
  node.lose(2);
  node.wait(limits::redis_probe_time);
  CHECK(node.events.contains("+switch-master m db 2 db 1\n"));
}

TEST_CASE("a node that hands over tells strangers no other address") {
  for (const bool are_strangers : {false, true}) {
    AnnouncingNode node;
    node.readers.are_strangers = are_strangers;
    node.topology.master = AnnouncingNode::address(3);
    node.wait(2 * limits::redis_probe_time);
    CHECK(node.events.starts_with("+sdown master m db 1\n"));
    CHECK(node.events.contains("db 3") == !are_strangers);
    CHECK(node.events.ends_with("+switch-master m db 1 db 3\n") == !are_strangers);
  }
}

}  // namespace
}  // namespace coterie::redis
