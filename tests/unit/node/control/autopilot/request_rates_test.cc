#include "node/control/autopilot/request_rates.h"

#include <doctest/doctest.h>

#include <chrono>
#include <vector>

namespace coterie::request_rates_test {
namespace {

using namespace std::chrono_literals;
constexpr std::uint32_t replicas = 3;

/// A node with two partitions, whose counters are sampled once a minute.
struct Sampled {
  Sampled() { rates.note(now, {}); }

  void pass(int minutes, std::uint64_t led_a_minute) {
    for (int minute = 0; minute < minutes; ++minute) {
      counts[0].led += led_a_minute;
      rates.note(now += 1min, counts);
    }
  }
  std::uint64_t lasting_led() const {
    const auto lasting = rates.lasting(replicas);
    return lasting.empty() ? 0 : lasting[0].led;
  }

  RequestRates rates;
  Instant now;
  std::vector<RequestCounts> counts = {{PartitionId{2}}, {PartitionId{5}}};
};

}  // namespace

TEST_CASE("without samples there are no rates") {
  const RequestRates rates;
  CHECK(rates.lasting(replicas).empty());
  CHECK(rates.recent({}, {{PartitionId{1}, 100}}, replicas).empty());
}

TEST_CASE("owners share free requests, and each of them works for a write") {
  Sampled node;
  for (int minute = 0; minute < 8; ++minute) {
    node.counts[1].led += 40;
    node.counts[1].free += 300;
    node.counts[1].writes += 60;
    node.pass(1, 0);
  }
  const auto lasting = node.rates.lasting(replicas);
  REQUIRE(lasting.size() == 1);
  CHECK(lasting[0].partition == PartitionId{5});
  CHECK(lasting[0].led == 40);
  CHECK(lasting[0].shared == 300 / replicas + 60 / 2);
}

TEST_CASE("a burst does not change the lasting rate, but a load for most of the time does") {
  Sampled node;
  node.pass(8, 100);
  node.pass(4, 1'000'000);
  CHECK(node.lasting_led() == 100);
  node.pass(1, 5000);
  CHECK(node.lasting_led() == 5000);
  node.pass(4, 0);
  CHECK(node.lasting_led() == 0);
}

TEST_CASE("a node that has just started has no lasting rate") {
  Sampled node;
  node.pass(4, 100);
  CHECK(node.lasting_led() == 0);
  node.pass(1, 100);
  CHECK(node.lasting_led() == 100);
}

TEST_CASE("a shard that misses samples does not bring its whole past into the next one") {
  Sampled node;
  node.pass(100, 60);
  node.counts[0].led += 60;
  node.rates.note(node.now += 1min, {node.counts[1]});
  CHECK(node.lasting_led() == 60);
  node.counts[0].led += 60;
  const auto recent = node.rates.recent(node.now + 1min, node.counts, replicas);
  REQUIRE(recent.size() == 1);
  CHECK(recent[0].led <= 120);
  node.pass(1, 0);
  CHECK(node.lasting_led() == 60);
}

TEST_CASE("counters that begin again give no huge rate") {
  Sampled node;
  node.pass(8, 100);
  node.counts[0].led = 1;
  CHECK(node.rates.recent(node.now + 10s, node.counts, replicas).empty());
  node.pass(8, 7);
  CHECK(node.lasting_led() == 7);
}

TEST_CASE("the recent rate shows a burst, and covers at least a few seconds") {
  Sampled node;
  node.pass(8, 60);
  node.counts[0].led += 1000;
  CHECK(node.rates.recent(node.now + 30s, node.counts, replicas).at(0).led == 2000);
  CHECK(node.rates.recent(node.now + 1s, node.counts, replicas).at(0).led == 1060 * 60 / 61);
}

}  // namespace coterie::request_rates_test
