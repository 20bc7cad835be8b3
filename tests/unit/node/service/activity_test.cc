#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

#include "base/hash.h"
#include "node/process/log_file.h"
#include "node/service/activity/process_use.h"
#include "tests/unit/node/shard/shard_world.h"
#include "tests/unit/storage/temporary_directory.h"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

activity::Subject subject_named(const std::string& key, std::uint32_t partition = 0) {
  activity::Subject out{.token = Token{hash64(key)}, .partition = PartitionId{partition}};
  out.key.assign(key);
  return out;
}

struct TimedWorld : ShardWorld {
  using ShardWorld::ShardWorld;

  /// Lets a node answer the last request that it got.
  void answer_from(std::uint64_t node, const auto& reply) {
    const auto asked = take(link_to(node));
    REQUIRE(!asked.empty());
    hear(link_to(node), reply, wire::decode_header(asked.back())->request_id);
  }
  void ask_within_300ms(const auto& request) {
    receive(client, wire::encode(request, {.request_id = 1, .deadline_ms = 300}));
  }
  NodeId first_asked() const { return node_id(transport.dialled.at(0).first.port - 7000U); }
  activity::SlowRequest only_slow() const {
    const auto slow = shard.status().requests.slow_requests;
    REQUIRE(slow.size() == 1);
    return slow[0];
  }
};

}  // namespace

TEST_CASE("a slow put says how long it waited in the queue, for the disk and for which owner") {
  TimedWorld world;
  world.turns.waited = 3ms;
  world.store.set_cold(true);
  world.hear(ShardWorld::client, ShardWorld::put("a", "value"));
  world.timers.advance(20ms);
  world.store.end_fetches();
  world.timers.advance(50ms);
  world.store.sync();
  world.timers.advance(100ms);
  world.answer_from(3, wire::ReplicaWriteReply{});
  const auto slow = world.only_slow();
  CHECK(slow.subject.key.view() == "a");
  CHECK(slow.queue() == 3ms);
  CHECK(slow.disk == 70ms);
  CHECK(slow.owners == 100ms);
  CHECK(slow.owner == node_id(3));
  CHECK(!slow.error);
  CHECK(world.shard.status().owner_times.at(0).writes.time == 50ms);
}

TEST_CASE("a request that fails at its deadline blames a disk that has not synced") {
  TimedWorld world;
  world.ask_within_300ms(ShardWorld::put("a", "value"));
  world.answer_from(2, wire::ReplicaWriteReply{});
  world.timers.advance(310ms);
  CHECK(world.only_slow().disk >= 300ms);
  CHECK(world.only_slow().owner.is_zero());
  CHECK(world.only_slow().error == ErrorCode::unknown_outcome);
}

TEST_CASE("a read that fails at its deadline names an owner that did not answer") {
  TimedWorld world;
  SUBCASE("a get") {
    world.ask_within_300ms(ShardWorld::get("a"));
  }
  SUBCASE("a scan") {
    world.ask_within_300ms(wire::Scan{.bucket = BucketId{1}});
  }
  world.timers.advance(310ms);
  CHECK(world.only_slow().owners >= 300ms);
  CHECK(world.only_slow().owner == world.first_asked());
}

TEST_CASE("a forwarded request names its owner, and only the first node counts its latency") {
  TimedWorld world(5);
  std::string key = "k";
  while (world.epoch->owns(node_id(1), world.scope(world.key(key)).partition)) key += 'k';
  world.hear(ShardWorld::client, ShardWorld::get(key));
  world.timers.advance(200ms);
  world.answer_from(world.first_asked().low, wire::GetReply{});
  CHECK(world.only_slow().is_forwarded);
  CHECK(world.only_slow().owners == 200ms);
  CHECK(world.only_slow().owner == world.first_asked());
  CHECK(world.shard.status().requests.series.at(0).latencies.sum_us == 200'000);

  TimedWorld owner(1);
  wire::Get get = ShardWorld::get(key);
  get.forwarded = true;
  owner.hear(ShardWorld::peer, get);
  CHECK(owner.shard.status().requests.coordinated == 1);
  CHECK(owner.shard.status().requests.series.empty());
  CHECK(owner.shard.status().requests.slow_total == 0);
}

TEST_CASE("slow lines are limited, count those left out, and hold no key") {
  struct : Log {
    void write(LogLevel, std::string_view, std::string_view line) override {
      lines.emplace_back(line);
    }
    std::vector<std::string> lines;
  } log;
  activity::SlowLog slow(log);
  const activity::SlowRequest request{.subject = subject_named("secret", 7),
                                      .protocol = "redis",
                                      .total = 600500us,
                                      .disk = 100ms,
                                      .owners = 500ms,
                                      .owner = {.high = 0xabcdef12ULL << 32}};
  for (int ms = 0; ms <= 1000; ++ms) slow.add(request, "carts", Instant(ms * 1ms));
  REQUIRE(log.lines.size() == 11);
  CHECK(log.lines[0] ==
        "redis get in bucket carts, partition 7, took 600.5 ms: queue 0.5 ms, disk 100.0 ms, "
        "owners 500.0 ms (longest for abcdef12)");
  CHECK(log.lines[10] == log.lines[0] + "; slow requests not logged before it: 990");
  activity::Report report;
  slow.report(report);
  CHECK(report.slow_total == 1001);
  CHECK(report.slow_requests.size() == limits::slow_requests_kept);
  CHECK(!activity::RequestMeter(log, 0ms).is_slow(1h));
}

TEST_CASE("a latency counts for the lowest bound that it does not exceed") {
  activity::Latencies latencies;
  latencies.add(-1s);
  latencies.add(Duration::max());
  for (const auto bound : activity::Latencies::bounds_us) {
    latencies.add(bound * 1us);
    latencies.add((bound + 1) * 1us);
  }
  for (const auto count : latencies.counts) CHECK(count == 2);
}

TEST_CASE("hot keys are found among many others, and forgotten when they cool down") {
  activity::HotKeys hot;
  hot.set_partitions(4);
  Instant now;
  for (int i = 0; i < 150'000; ++i, now += 100us) {
    hot.note(i % 10 == 0 ? subject_named("hot", 3) : subject_named(std::to_string(i)), now);
  }
  activity::Report report;
  hot.report(now, report);
  REQUIRE(report.hot_keys.size() == 1);
  CHECK(report.hot_keys[0].subject.key.view() == "hot");
  CHECK(report.hot_keys[0].per_second == doctest::Approx(1000).epsilon(0.2));
  REQUIRE(report.hot_partitions.size() == 2);
  CHECK(report.hot_partitions[0].per_second == doctest::Approx(9000).epsilon(0.1));
  hot.report(now + 20s, report = {});
  CHECK(report.hot_keys.empty());
  CHECK(report.hot_partitions.empty());
}

TEST_CASE("the keys with the most siblings are listed until they are resolved or old") {
  activity::SiblingKeys keys;
  const auto listed = [&](Duration at) {
    activity::Report report;
    keys.report(Instant(at), {}, report);
    report.trim();
    return report.sibling_keys;
  };
  for (std::size_t i = 1; i <= 40; ++i) keys.note(subject_named(std::to_string(i)), i, {});
  CHECK(listed(0s).front().siblings == 40);
  CHECK(listed(0s).back().siblings == 25);
  keys.note(subject_named("40"), 1, {});
  CHECK(listed(0s).front().siblings == 39);
  keys.note(subject_named("40"), 30, {});
  keys.note(subject_named("new"), 2, Instant(6min));
  REQUIRE(listed(6min).size() == 1);
  CHECK(listed(12min).empty());
}

TEST_CASE("the limits of the process are the lowest of its cgroups") {
  const TemporaryDirectory root;
  const auto write = [&](const std::string& name, const char* text) {
    const std::filesystem::path path = root.path + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  };
  write("/proc/self/cgroup", "0::/a/b\n");
  write("/sys/fs/cgroup/a/b/memory.max", "max\n");
  write("/sys/fs/cgroup/a/b/cpu.max", "max 100000\n");
  write("/sys/fs/cgroup/a/memory.max", "4096\n");
  write("/sys/fs/cgroup/cpu.max", "50000 100000\n");
  CHECK(activity::measure_process(root.path).memory_limit_bytes == 4096);
  CHECK(activity::measure_process(root.path).cores == 0.5);
}

TEST_CASE("a log in JSON keeps any text within one object on one line") {
  const TemporaryDirectory directory;
  const std::string path = directory.path + "/log";
  const auto log = make_log("info", path, LogFormat::json);
  const std::vector<LogField> fields = {{"ms", 1.5}, {"is", true}};
  (*log)->debug("node", "hidden");
  (*log)->write_fields(LogLevel::warn, "node", "a\"}\n{}%v\xff", fields);
  std::ifstream file(path);
  const std::string text{std::istreambuf_iterator<char>(file), {}};
  CHECK(text.starts_with("{\"time\":\"2"));
  CHECK(text.substr(text.find('Z')) ==
        R"(Z","level":"warning","component":"node","message":"a\"}\n{}%v)"
        "\xef\xbf\xbd\",\"ms\":1.5,\"is\":true}\n");
}
