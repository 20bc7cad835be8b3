#include "node/control/members/gossip_keys.h"

#include <doctest/doctest.h>

#include <optional>

#include "base/codec.h"
#include "base/hash.h"
#include "node/common/identity.h"
#include "tests/unit/node/control/ring_world.h"

namespace coterie {
namespace {

using namespace std::chrono_literals;

/// Three nodes that go over to encrypted gossip.
struct KeysWorld : RingWorld {
  using Action = KeyOrder::Action;

  void restart(Node& node, TlsMode mode) {
    if (node.run != nullptr) node.crash();
    node.config.tls.certificate = "simulated";
    node.config.tls.mode = mode;
    node.start();
    run_for(3s);
  }
  void encrypt_all() {
    for (const auto mode : {TlsMode::accept, TlsMode::send, TlsMode::require}) {
      for (const auto& node : nodes) {
        restart(*node, mode);
        CHECK(sum(&gossip::Counters::suspicions) == 0);
      }
    }
  }
  Result<KeyReport> tell(const Node& node, Action action, std::uint32_t key = 0) {
    std::optional<Result<KeyReport>> said;
    node.control().order_keys({action, key}, [&said](auto report) { said = std::move(report); });
    REQUIRE(world.run_until([&said] { return said.has_value(); }, 10s));
    return *said;
  }
  KeyReport rotate(const Node& node) {
    const auto key = tell(node, Action::add).value().key;
    REQUIRE(tell(node, Action::use, key));
    run_for(500ms);
    return tell(node, Action::retire, key).value();
  }
  [[nodiscard]] std::uint64_t sum(std::uint64_t gossip::Counters::*counter) const {
    std::uint64_t out = 0;
    for (const auto& node : nodes) out += node->control().gossip_counters().*counter;
    return out;
  }
  /// Checks that all nodes have only this key, and that they answer each other's probes.
  void check_all_have(std::uint32_t key) {
    for (const auto& node : nodes) {
      const auto keys = tell(*node, Action::list)->keys;
      CHECK((keys.size() == 1 && keys[0].id == key && keys[0].is_used));
      CHECK(node->control().gossip().living() == nodes.size());
    }
    const auto failed = sum(&gossip::Counters::probes_indirect);
    run_for(3s);
    CHECK(sum(&gossip::Counters::probes_indirect) == failed);
  }
};

}  // namespace

TEST_CASE_FIXTURE(KeysWorld, "gossip keys: a rotation loses no packet, whatever the clocks say") {
  world.faults(at(2).index).wall_skew = 48h;
  CHECK(tell(at(1), Action::add).error().code == ErrorCode::refused);
  encrypt_all();
  const auto report = rotate(at(1));
  CHECK(report.confirmed.size() == 3);
  check_all_have(report.key);
  CHECK(sum(&gossip::Counters::dropped_unverified) == 0);
  CHECK(tell(at(1), Action::use, report.key + 1).error().code == ErrorCode::refused);
}

TEST_CASE_FIXTURE(KeysWorld, "gossip keys: an interrupted rotation survives the crash of all") {
  encrypt_all();
  CHECK_FALSE(at(1).control().open_orders().is_rotating_keys);
  const auto key = tell(at(1), Action::add).value().key;
  // Node 3 stays alive, but refuses keys.
  at(3).run->transport->pretend_tls(false);
  const auto used = tell(at(1), Action::use, key);
  CHECK((!used && used.error().code == ErrorCode::unavailable));
  for (const auto& node : nodes) node->crash();
  for (const auto& node : nodes) node->start();
  run_for(3s);
  CHECK(at(1).control().open_orders().is_rotating_keys);
  REQUIRE(tell(at(3), Action::retire, key));
  CHECK_FALSE(at(1).control().open_orders().is_rotating_keys);
  check_all_have(key);
}

TEST_CASE_FIXTURE(KeysWorld, "gossip keys: a node that was down during rotations gets back in") {
  encrypt_all();
  auto mode = TlsMode::require;
  SUBCASE("with its old keys") {}
  SUBCASE("with damaged keys") {
    REQUIRE(replace_file(at(3).disk, "gossip-keys", "x"));
  }
  SUBCASE("in a mode in which it cannot ask") {
    for (const auto& node : nodes) restart(*node, TlsMode::send);
    mode = TlsMode::accept;
  }
  at(3).crash();
  run_for(8s);
  rotate(at(1));
  const auto report = rotate(at(2));
  CHECK(report.away == std::vector{node_id(3)});
  restart(at(3), mode);
  check_all_have(report.key);
}

TEST_CASE_FIXTURE(KeysWorld,
                  "gossip keys: both sides of a split rotate, and then find each other") {
  encrypt_all();
  for (const std::size_t other : {1U, 2U}) {
    world.link(at(3).index, at(other).index).is_blocked = true;
    world.link(at(other).index, at(3).index).is_blocked = true;
  }
  run_for(60s);
  rotate(at(1));
  rotate(at(3));
  const auto key = rotate(at(3)).key;
  run_for(30s);
  world.reset_links();
  run_for(6s);
  check_all_have(key);
}

TEST_CASE_FIXTURE(KeysWorld, "gossip keys: if no number is left, a rotation says what to do") {
  encrypt_all();
  Bytes file;
  ByteWriter writer(file);
  writer.u16(1);
  writer.u8(1);
  writer.u64(UINT64_MAX);
  writer.u8(static_cast<std::uint8_t>(gossip::KeyStage::sole));
  writer.raw(Bytes(sizeof(gossip::Key::Secret), 'k'));
  writer.u64(hash64(file));
  REQUIRE(replace_file(at(3).disk, "gossip-keys", file));
  restart(at(3), TlsMode::require);
  const auto added = tell(at(1), Action::add);
  REQUIRE((!added && added.error().message.contains("delete the file gossip-keys")));
  for (const auto& node : nodes) {
    REQUIRE(node->disk.remove("gossip-keys"));
    node->crash();
  }
  for (const auto& node : nodes) node->start();
  run_for(5s);
  check_all_have(rotate(at(1)).key);
}

TEST_CASE_FIXTURE(KeysWorld, "gossip keys: a node that joins gets the key and brings none") {
  encrypt_all();
  const auto key = tell(at(1), Action::list)->keys.at(0).id;
  restart(add(4), TlsMode::require);
  commit(at(1), topology::JoinAt{.gossip = door_of(at(4))});
  settle(at(1));
  check_all_have(key);
}

TEST_CASE_FIXTURE(KeysWorld, "gossip keys: only a node's certificate lets one read or add keys") {
  encrypt_all();
  Calls calls(at(1).run->timers, {});
  FileJobs files(at(1).disk);
  GossipKeys keys({files, at(1).log, calls, {}}, TlsMode::send);
  keys.open();
  gossip::KeySet offered;
  offered.add({1});
  const Bytes state = offered.encode();
  const Bytes body = wire::encode(wire::PushPull{.state = state}, wire::Kind::gossip_keys, {})
                         .substr(wire::header_bytes);
  for (const Remote& asker : {Remote{}, Remote{.is_encrypted = true}}) {
    CHECK(keys.answer(asker, body, {}).error().code == ErrorCode::refused);
  }
  CHECK(keys.set().all().size() == 1);
  CHECK(keys.answer({.is_encrypted = true, .is_node = true}, body, {}));
  CHECK(keys.set().all().size() == 2);
}

}  // namespace coterie
