#include "node/eviction/portions.h"

#include <doctest/doctest.h>

#include <chrono>
#include <vector>

namespace coterie::eviction::portions_test {
namespace {

using namespace std::chrono_literals;

const Portion old_keys{.bytes = 600,
                       .slices = {{.oldest_ms = 9000, .newest_ms = 8000, .bytes = 600}}};
const Portion new_keys{.bytes = 600, .slices = {{.oldest_ms = 2000, .newest_ms = 0, .bytes = 600}}};

double owed(const Portion& own, const Portion& other, std::uint64_t max_bytes, Duration age = {}) {
  const std::vector<HeardPortion> heard{{.portion = &own}, {.portion = &other, .age = age}};
  return static_cast<double>(assess(heard, max_bytes).owed_bytes);
}

}  // namespace

TEST_CASE("the shard with the oldest keys evicts") {
  CHECK(owed(old_keys, new_keys, 1200) == 0);
  CHECK(owed(old_keys, new_keys, 1000) == 200);
  CHECK(owed(new_keys, old_keys, 1000) == 0);
  CHECK(owed(old_keys, new_keys, 500) == 600);
  CHECK(owed(new_keys, old_keys, 500) == doctest::Approx(100).epsilon(0.02));
  CHECK(owed(new_keys, new_keys, 1000) == doctest::Approx(100).epsilon(0.02));
}

TEST_CASE("the others evict in place of a silent shard, or of one without victims") {
  CHECK(owed(new_keys, old_keys, 1000, 4s) == 200);
  const Portion lasting{.bytes = 600};
  CHECK(owed(new_keys, lasting, 1000) == 200);
  CHECK(owed(new_keys, lasting, 100) == 600);
  const std::vector<HeardPortion> heard{{.portion = &lasting}};
  CHECK_FALSE(assess(heard, 100).has_victims);
}

TEST_CASE("a lower limit does not evict too much if a shard stalls after it has chosen victims") {
  const auto batch = [](std::uint64_t own_bytes, std::uint64_t other_bytes, Duration age) {
    const Portion own{.bytes = own_bytes, .slices = {{.oldest_ms = 1000, .bytes = own_bytes}}};
    const Portion other{.bytes = other_bytes,
                        .slices = {{.oldest_ms = 1000, .bytes = other_bytes}}};
    const std::vector<HeardPortion> heard{{.portion = &own}, {.portion = &other, .age = age}};
    return assess(heard, 30'000).batch_bytes;
  };
  const std::uint64_t chosen = batch(25'000, 25'000, {});
  std::uint64_t lively_bytes = 25'000;
  for (int step = 0; step < 100; ++step) lively_bytes -= batch(lively_bytes, 25'000, 4s);
  CHECK(lively_bytes == 5000);
  CHECK(chosen > 0);
  CHECK(lively_bytes + 25'000 - chosen > 28'500);
}

TEST_CASE("a batch has all the room for the writes that wait") {
  const Portion writer{.bytes = 400, .waiting_bytes = 30, .saved_bytes = 300};
  const std::vector<HeardPortion> heard{{.portion = &old_keys}, {.portion = &writer}};
  CHECK(assess(heard, 1000).batch_bytes == 330);
}

TEST_CASE("urgent writes cannot empty the bucket") {
  const Portion writer{.bytes = 400, .waiting_bytes = 5000, .saved_bytes = 5000};
  const std::vector<HeardPortion> heard{{.portion = &old_keys}, {.portion = &writer}};
  CHECK(assess(heard, 1000).owed_bytes == 400);
  CHECK(assess(heard, 1000).saved_bytes == 300);
}

TEST_CASE("writes that wait get room in advance, up to a tenth of the limit") {
  CHECK(owed(old_keys, {.bytes = 400, .waiting_bytes = 30}, 1000) == 30);
  CHECK(owed(old_keys, {.bytes = 400, .waiting_bytes = 5000}, 1000) == 100);
  CHECK(owed(old_keys, {.bytes = 100, .waiting_bytes = 5000}, 1000) == 0);
}

TEST_CASE("eviction makes all the room that a large write has saved up") {
  CHECK(owed(old_keys, {.bytes = 400, .waiting_bytes = 30, .saved_bytes = 300}, 1000) == 330);
}

TEST_CASE("the shard with the oldest waiting write has the first ticket") {
  const auto is_first = [](std::uint64_t own, std::uint64_t other) {
    const std::vector<Portion> both{{.ticket = own}, {.ticket = other}};
    const std::vector<HeardPortion> heard{{.portion = both.data()}, {.portion = &both[1]}};
    return assess(heard, 1000).has_first_ticket;
  };
  CHECK((is_first(5, 0) && is_first(5, 6)));
  CHECK_FALSE((is_first(0, 0) || is_first(6, 5)));
}

TEST_CASE("a report survives its encoding, and impossible ages are refused") {
  Report report{.node = {1, 2}, .shard = ShardIndex{3}, .division = 4, .portions = {old_keys, {}}};
  const Bytes encoded = encode(report);
  CHECK(decode_report(encoded) == report);
  CHECK_FALSE(decode_report(encoded.substr(0, encoded.size() - 1)));
  report.portions[0].slices[0].newest_ms = 9001;
  CHECK_FALSE(decode_report(encode(report)));
}

}  // namespace coterie::eviction::portions_test
