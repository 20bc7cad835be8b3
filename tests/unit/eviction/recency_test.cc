#include "node/eviction/recency.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <list>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/random.h"
#include "node/eviction/limits.h"

namespace coterie::eviction::recency_test {
namespace {

using namespace std::chrono_literals;

constexpr PartitionId somewhere{3};

class ZipfKeys {
 public:
  explicit ZipfKeys(std::size_t keys) {
    for (std::size_t rank = 1; rank <= keys; ++rank) {
      sums_.push_back((sums_.empty() ? 0 : sums_.back()) + 1 / static_cast<double>(rank));
    }
  }
  std::size_t next() {
    const auto at = std::ranges::lower_bound(sums_, random_.unit() * sums_.back());
    return static_cast<std::size_t>(at - sums_.begin());
  }

 private:
  std::vector<double> sums_;
  Random random_{1};
};

struct ExactLru {
  /// Returns true for a hit.
  bool use(std::size_t key, std::size_t room) {
    const bool is_hit = places.contains(key);
    if (is_hit) order.erase(places[key]);
    places[key] = order.insert(order.end(), key);
    if (order.size() > room) {
      places.erase(order.front());
      order.pop_front();
    }
    return is_hit;
  }

  std::list<std::size_t> order;
  std::unordered_map<std::size_t, std::list<std::size_t>::iterator> places;
};

/// Shards whose keys weigh one unit each, and who hear each other one step late.
struct Shards {
  static constexpr std::uint64_t key_bytes = 100;

  void step(std::size_t room, Instant now, Duration pause) {
    std::vector<Portion> fresh;
    for (const Recency& each : orders) {
      fresh.push_back({.bytes = each.size() * key_bytes, .slices = each.slices(key_bytes, now)});
    }
    for (std::size_t own = 0; own < orders.size(); ++own) {
      std::vector<HeardPortion> heard{{.portion = &fresh[own]}};
      for (std::size_t other = 0; other < reports.size(); ++other) {
        if (other != own) heard.push_back({.portion = &reports[other], .age = pause});
      }
      const std::uint64_t owed = assess(heard, room * key_bytes).owed_bytes;
      for (std::uint64_t freed = 0; freed < owed; freed += key_bytes) {
        orders[own].forget(orders[own].take_used().value().key);
      }
    }
    reports = fresh;
  }
  [[nodiscard]] std::size_t size() const {
    std::size_t keys = 0;
    for (const Recency& each : orders) keys += each.size();
    return keys;
  }

  std::vector<Recency> orders = std::vector<Recency>(4);
  std::vector<Portion> reports;
};

}  // namespace

TEST_CASE("the key that was used longest ago leaves first, and a use calls it back") {
  Recency order;
  for (const BytesView key : {"a", "b", "c", "a"}) order.use(key, somewhere, Instant(1s));
  order.add_found("a", somewhere);
  order.add_found("stranger", somewhere);
  CHECK(order.size_of(somewhere) == 4);
  CHECK(order.take_found()->key == "stranger");
  CHECK_FALSE(order.take_found());
  CHECK(order.take_used()->key == "b");
  CHECK(order.is_leaving("b"));
  order.use("b", somewhere, Instant(2s));
  CHECK_FALSE(order.is_leaving("b"));
  CHECK(order.drop().used == Instant(1s));
  CHECK_FALSE(order.knows("c"));
  CHECK(order.take_used()->key == "a");
  CHECK(order.oldest_use() == Instant(2s));
  while (order.size() > 0) order.drop();
  CHECK(order.memory_bytes() == 0);
  CHECK(order.size_of(somewhere) == 0);
}

TEST_CASE("the slices are few, and cover each used key once") {
  Recency order;
  ZipfKeys keys(3000);
  Instant now;
  for (int i = 0; i < 20'000; ++i) order.use(std::to_string(keys.next()), somewhere, now += 1ms);
  const auto slices = order.slices(1, now);
  CHECK(slices.size() <= limits::eviction_slices);
  CHECK(slices.front().oldest_ms == age_ms(order.oldest_use(), now));
  std::uint64_t covered = 0;
  for (const Slice& slice : slices) {
    CHECK(slice.bytes <= order.used() / 10);
    covered += slice.bytes;
  }
  CHECK(covered == order.used());
}

TEST_CASE("uneven shards with late reports hit as often as one exact LRU") {
  constexpr std::size_t room = 1000;
  constexpr int requests = 40'000;
  ZipfKeys keys(10 * room);
  ExactLru exact;
  Shards shards;
  int lead = 0;
  std::size_t least = SIZE_MAX;
  std::size_t most = 0;
  Instant now;
  for (int i = 0; i < requests; ++i) {
    // Halfway, the traffic moves to other keys, and to other shards.
    const bool has_moved = i >= requests / 2;
    const std::size_t key = keys.next() + (has_moved ? 10 * room : 0);
    Recency& order = shards.orders[has_moved ? 2 + key % 5 / 4 : key % 3];
    lead += (order.knows(std::to_string(key)) ? 1 : 0) - (exact.use(key, room) ? 1 : 0);
    order.use(std::to_string(key), somewhere, now += 200us);
    if (i % 50 != 0) continue;
    most = std::max(most, shards.size());
    shards.step(room, now, 10ms);
    if (i > requests / 4) least = std::min(least, shards.size());
  }
  CHECK(std::abs(lead) < requests / 100);
  CHECK(most <= room * 11 / 10);
  CHECK(least >= room * 97 / 100);
  CHECK(shards.orders[0].size() == 0);
}

}  // namespace coterie::eviction::recency_test
