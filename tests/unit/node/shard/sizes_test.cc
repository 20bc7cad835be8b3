#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/text/byte_sizes.h"
#include "node/shard/sizes/limits.h"
#include "node/shard/sizes/survey_sheet.h"
#include "ring/bucket_entries.h"
#include "storage/records/key.h"
#include "tests/unit/node/samples.h"
#include "tests/unit/node/shard/shard_world.h"

namespace coterie::sizes::sizes_test {
namespace {

constexpr BucketId asked{1};
constexpr PartitionId watched{0};

/// Five nodes with three copies, of which each has its own counts.
struct Surveyed {
  void add(NodeId node, const Weight& weight) {
    counts_of(node).change(*encode_key({Token{}, asked, "key", ""}), {}, weight);
  }
  ShardCounts& counts_of(NodeId node) {
    return counts.try_emplace(node, epoch->partitions()).first->second;
  }
  [[nodiscard]] NodeId owner(std::size_t place) const { return epoch->owners(watched)[place]; }

  BucketCount survey(const std::vector<NodeId>& away = {}) {
    SurveySheet sheet(epoch, {&asked, 1});
    for (const Member& member : epoch->members()) {
      if (std::ranges::count(away, member.id) != 0) continue;
      std::vector<SurveyedCopy> copies;
      for (const PartitionId each : epoch->partitions_of(member.id)) copies.push_back({each, true});
      const auto answer =
          answer_survey(sheet.question(), *epoch, copies, counts_of(member.id), 100);
      REQUIRE(sheet.add(member.id, answer.value()));
    }
    CHECK(sheet.has_quorums() == (away.size() < 2));
    return sheet.result().at(0);
  }
  std::pair<std::uint64_t, Doubt> keys(const std::vector<NodeId>& away = {}) {
    const BucketCount count = survey(away);
    return {count.keys, count.partitions.at(watched.value).doubt};
  }

  std::shared_ptr<const Epoch> epoch = sample_epoch(5);
  std::map<NodeId, ShardCounts> counts;
};

Weight key_with(std::uint64_t hash) {
  return {.counts = {.records = 1, .bytes = 10}, .hash = hash};
}

using Keys = std::pair<std::uint64_t, Doubt>;

TEST_CASE("a survey counts each key once, and follows the majority") {
  Surveyed world;
  world.add(world.owner(1), key_with(1));
  world.add(world.owner(2), key_with(1));
  CHECK(world.keys() == Keys(1, Doubt::none));
  CHECK(world.survey().bytes == 10);
  CHECK(world.keys({world.owner(0)}) == Keys(1, Doubt::none));
  CHECK(world.keys({world.owner(1)}).second == Doubt::passing);
  CHECK(world.keys({world.owner(0), world.owner(1)}) == Keys(1, Doubt::lasting));
  CHECK_FALSE(world.survey({world.owner(0), world.owner(1), world.owner(2)}).is_complete);
}

TEST_CASE("copies with as many keys, but other ones, do not agree") {
  Surveyed world;
  for (const std::size_t place : {0U, 1U}) world.add(world.owner(place), key_with(1));
  for (const std::size_t place : {1U, 2U}) world.add(world.owner(place), key_with(2));
  CHECK(world.keys().second == Doubt::passing);
}

TEST_CASE("locks and expired keys put a count in doubt") {
  Weight expired = key_with(1);
  expired.counts.expiring_records = 1;
  expired.first_expiry_ms = 100;
  Weight expiring = expired;
  expiring.first_expiry_ms = 101;
  for (const auto& [weight, doubt] : {std::pair(Weight{.locks = 1, .hash = 1}, Doubt::passing),
                                      {expired, Doubt::lasting},
                                      {expiring, Doubt::none}}) {
    Surveyed world;
    for (const std::size_t place : {0U, 1U, 2U}) world.add(world.owner(place), weight);
    CHECK(world.keys().second == doubt);
  }
}

TEST_CASE("a survey ignores a truncated answer") {
  Surveyed world;
  world.add(world.owner(0), key_with(1));
  const SurveyedCopy copy{watched, true};
  const Bytes question = SurveySheet(world.epoch, {&asked, 1}).question();
  const ShardCounts& counts = world.counts_of(world.owner(0));
  CHECK_FALSE(answer_survey(question + question, *world.epoch, {&copy, 1}, counts, 0));
  const Bytes answer = answer_survey(question, *world.epoch, {&copy, 1}, counts, 0).value();
  for (std::size_t size = 0; size < answer.size(); ++size) {
    SurveySheet sheet(world.epoch, {&asked, 1});
    sheet.add(world.owner(0), answer.substr(0, size));
    CHECK(sheet.result().at(0).keys == 0);
  }
}

TEST_CASE("a survey of many buckets asks for a few at a time, and has one result") {
  EpochContents contents = sample_epoch(1, 1024)->contents();
  std::vector<BucketId> all{BucketId{1}, BucketId{2}};
  for (std::uint32_t id = 3; id <= 100; ++id) {
    contents.buckets.push_back(contents.buckets.front());
    contents.buckets.back().id = all.emplace_back(BucketId{id});
    contents.buckets.back().name = "tenant" + std::to_string(id);
  }
  ShardWorld world(std::make_shared<const Epoch>(Epoch::make(contents).value()));
  std::vector<std::vector<BucketCount>> results;
  world.shard.sizes().surveys().ask(all,
                                    [&](auto counts) { results.push_back(std::move(counts)); });
  world.timers.advance(3 * limits::survey_question_pause);
  CHECK(results.empty());
  for (int step = 0; step < 10; ++step) world.timers.advance(limits::survey_question_pause);
  REQUIRE(results.size() == 1);
  CHECK(std::ranges::equal(results.front(), all, {}, &BucketCount::bucket));
}

TEST_CASE("sizes are read and written with their units") {
  CHECK(size_in("1GB") == 1'000'000'000U);
  CHECK(size_in("1.5 mib") == 3U << 19);
  CHECK(size_in("64k") == 64'000U);
  CHECK(size_in("4096") == 4096U);
  for (const char* text : {"", "GB", "-1", "1.5", "1.GB", "1.2.3MB", "1 apple", "99999999999TB"}) {
    CHECK_FALSE(size_in(text));
  }
  CHECK(size_text(1'000'000'000) == "1GB");
  CHECK(size_text(1U << 16) == "64KiB");
  CHECK(size_text(1001) == "1001B");
}

TEST_CASE("a size limit must make sense") {
  EpochContents next = sample_epoch()->contents();
  CHECK_FALSE(set_bucket(next, "commit", {.eviction = Eviction::lru}));
  CHECK_FALSE(set_bucket(next, "commit", {.max_bytes = 63'999}));
  CHECK(set_bucket(next, "commit", {.max_bytes = 64'000, .eviction = Eviction::lru}));
  CHECK(set_bucket(next, "commit", {.max_bytes = 0}));
  CHECK(next.buckets[0].eviction == Eviction::none);
  for (const auto name :
       {system_bucket_name, file_index_name, file_blocks_name, cursor_bucket_name}) {
    CHECK_FALSE(check_size_limit({.name = std::string(name), .max_bytes = 1'000'000}));
  }
}

}  // namespace
}  // namespace coterie::sizes::sizes_test
