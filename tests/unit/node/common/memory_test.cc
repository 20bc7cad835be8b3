#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <string>

#include "node/common/cgroup.h"
#include "node/common/memory_brake.h"
#include "node/common/memory_plan.h"
#include "tests/unit/storage/temporary_directory.h"

namespace coterie::memory_test {
namespace {

using namespace std::chrono_literals;
constexpr std::uint64_t mib = 1U << 20;

CgroupLimits limits_in(const std::map<std::string, std::string>& files) {
  const TemporaryDirectory root;
  for (const auto& [name, text] : files) {
    const std::filesystem::path path = root.path + name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text << "\n";
  }
  return cgroup_limits(root.path);
}

struct Braked {
  std::uint64_t used = 0;
  std::uint64_t idle = 0;
  unsigned warnings = 0;
  Instant now;
  MemoryBrake brake{64 * mib,
                    {.used_bytes = [this] { return used + idle; },
                     .give_back = [this] { idle = 0; },
                     .warn = [this](std::uint64_t) { ++warnings; }}};

  bool is_on_with(std::uint64_t used_mib, Duration later = 100ms) {
    used = used_mib * mib;
    now += later;
    return brake.is_on(now);
  }
};

}  // namespace

TEST_CASE("cgroups of version 2: the lowest limit of all ancestors holds") {
  const auto found =
      limits_in({{"/proc/self/cgroup", "0::/a/b:c"},
                 {"/proc/self/mountinfo", "3 2 0:4 / /groups rw shared:9 - cgroup2 none rw"},
                 {"/groups/a/b:c/memory.max", "max"},
                 {"/groups/a/b:c/memory.high", "4096"},
                 {"/groups/a/b:c/cpu.max", "max 100000"},
                 {"/groups/a/memory.max", "8192"},
                 {"/groups/a/cpu.max", "150000 100000"}});
  CHECK(found.memory_bytes == 4096);
  CHECK(found.cores == 1.5);
}

TEST_CASE("the root of a cgroup namespace limits only the processes in it") {
  const auto memory_of = [](const char* group) {
    return limits_in({{"/proc/self/cgroup", group}, {"/sys/fs/cgroup/memory.max", "4096"}})
        .memory_bytes;
  };
  CHECK(memory_of("0::/") == 4096);
  CHECK(memory_of("0::/../other") == 0);
  CHECK(memory_of("nonsense") == 0);
}

TEST_CASE("cgroups of version 1: a container's mounts begin at its own group") {
  const auto found = limits_in(
      {{"/proc/self/cgroup", "5:cpuset:/\n4:memory:/box/1/in\n2:cpu,cpuacct:/box/1\n0::/"},
       {"/proc/self/mountinfo",
        "3 2 0:4 /box/1 /m ro - cgroup cgroup rw,memory\n"
        "4 2 0:4 /box/2 /other ro - cgroup cgroup rw,memory\n"
        "5 2 0:5 /box/1 /c ro - cgroup cgroup rw,cpu,cpuacct"},
       {"/m/in/memory.limit_in_bytes", "4096"},
       {"/other/memory.limit_in_bytes", "1"},
       {"/c/cpu.cfs_quota_us", "25000"},
       {"/c/cpu.cfs_period_us", "50000"}});
  CHECK(found.memory_bytes == 4096);
  CHECK(found.cores == 0.5);
}

TEST_CASE("cgroups of version 1 without limits") {
  const auto found =
      limits_in({{"/proc/self/cgroup", "4:memory:/\n2:cpu:/"},
                 {"/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712"},
                 {"/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1"},
                 {"/sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000"}});
  CHECK(found.memory_bytes == 0);
  CHECK(found.cores == 0);
}

TEST_CASE("the default number of shards follows cores, quota and memory") {
  CHECK(default_shards(64, {}) == 8);
  CHECK(default_shards(2, {.cores = 4}) == 2);
  CHECK(default_shards(64, {.cores = 0.1}) == 1);
  CHECK(default_shards(64, {.cores = 2.5}) == 3);
  CHECK(default_shards(64, {.memory_bytes = mib}) == 1);
  CHECK(default_shards(64, {.memory_bytes = 512 * mib}) == 2);
}

TEST_CASE("a memory plan lies between working sizes and the defaults") {
  CHECK(plan_memory(0, 8).overlay_bytes == limits::overlay_bytes);
  CHECK(plan_memory(mib * mib, 8).overlay_bytes == limits::overlay_bytes);
  CHECK(plan_memory(256 * mib, 2).overlay_bytes == 4 * mib);
  const MemoryPlan tiny = plan_memory(mib, 64);
  CHECK(tiny.requests > limits::register_watches);
  CHECK(tiny.s3_slots == 4);
  CHECK(tiny.link_bytes > limits::record_bytes);
  CHECK(tiny.unread_bytes > limits::frame_bytes);
  CHECK(tiny.redis_bytes > 3 * limits::redis_command_bytes + limits::redis_reply_bytes);
}

TEST_CASE("the memory brake gives back free memory before it refuses") {
  Braked node;
  node.idle = 30 * mib;
  CHECK_FALSE(node.is_on_with(60));
  CHECK(node.idle == 0);
  CHECK(node.is_on_with(65));
  CHECK(node.is_on_with(65));
  CHECK_FALSE(node.is_on_with(64));
  CHECK(node.warnings == 1);
}

TEST_CASE("the memory brake yields to memory that refusals do not free, until it is freed") {
  Braked node;
  CHECK(node.is_on_with(70));
  CHECK_FALSE(node.is_on_with(70, 1s));
  CHECK(node.is_on_with(72));
  CHECK_FALSE(node.is_on_with(50));
  CHECK(node.is_on_with(65));
}

TEST_CASE("a raised mark of the memory brake falls with the memory") {
  Braked node;
  CHECK(node.is_on_with(100));
  CHECK_FALSE(node.is_on_with(100, 1s));
  CHECK_FALSE(node.is_on_with(70));
  CHECK(node.is_on_with(80));
}

TEST_CASE("a large step needs room below a ceiling that no raised mark lifts") {
  Braked node;
  node.used = 50 * mib;
  node.idle = 10 * mib;
  CHECK(node.brake.has_room_for(24 * mib, node.now));
  CHECK_FALSE(node.brake.has_room_for(25 * mib, node.now));
  CHECK_FALSE(node.brake.has_room_for(SIZE_MAX, node.now));
  CHECK(node.is_on_with(100));
  CHECK_FALSE(node.is_on_with(100, 1s));
  CHECK_FALSE(node.brake.has_room_for(9 * mib, node.now));
  CHECK(node.brake.has_room_for(8 * mib, node.now));
}

}  // namespace coterie::memory_test
