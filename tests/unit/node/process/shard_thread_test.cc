#include "node/process/shard_thread.h"

#include <doctest/doctest.h>
#include <sys/socket.h>

#include <array>
#include <future>
#include <vector>

#include "redis_formats/record_roles.h"
#include "tests/unit/node/shard/shard_world.h"
#include "tests/unit/storage/temporary_directory.h"

namespace coterie::shard_thread_test {

namespace {

/// The thread of a shard that has finished its recovery.
struct Started {
  Started(const std::string& directory, std::uint16_t index, Mesh& mesh, Log& log,
          std::shared_ptr<const RingView> view)
      : thread(redis::record_roles, options(directory, index), mesh, log,
               [this](const Result<OwnLog>& result) { ready.set_value(result.has_value()); }) {
    REQUIRE(ready.get_future().get());
    CHECK(thread.post([view = std::move(view)](ShardLifecycle& shard) { shard.begin(view); }));
  }
  static ShardThread::Options options(const std::string& directory, std::uint16_t index) {
    ShardThread::Options out;
    out.shard.shard.node = node_id(1);
    out.shard.shard.shard = ShardIndex{index};
    out.shard.shard.shards = 2;
    out.shard.partitions = 16;
    out.place.folder = out.place.link = directory + "/shard-" + std::to_string(index);
    out.connections = 8;
    return out;
  }

  std::promise<bool> ready;
  ShardThread thread;
};

}  // namespace

TEST_CASE("shards that still run may name one whose thread has ended") {
  const TemporaryDirectory directory;
  const ShardWorld world;
  NoMesh mesh;
  NoLog log;
  Started first(directory.path, 0, mesh, log, world.view());
  Started second(directory.path, 1, mesh, log, world.view());
  first.thread.stop();
  first.thread.join();
  std::promise<bool> posted;
  REQUIRE(second.thread.post(
      [&](ShardLifecycle&) { posted.set_value(first.thread.post([](ShardLifecycle&) {})); }));
  CHECK_FALSE(posted.get_future().get());
  second.thread.stop();
  second.thread.join();
}

TEST_CASE("a shard that refuses further clients still has room for nodes") {
  const TemporaryDirectory directory;
  const ShardWorld world(1);  // a single node makes no connections of its own
  NoMesh mesh;
  NoLog log;
  Started shard(directory.path, 0, mesh, log, world.view());
  std::vector<FileDescriptor> kept;
  const auto count_accepted = [&](wire::Role role) {
    int accepted = 0;
    for (int i = 0; i < 20; ++i) {
      std::array<int, 2> ends{};
      REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) == 0);
      kept.emplace_back(ends[0]);
      shard.thread.adopt(
          {.socket = {.socket = FileDescriptor(ends[1]),
                      .theirs = OwnedHello(wire::Hello{.role = role, .node = node_id(2)})}});
      Bytes answer(1024, '\0');
      REQUIRE(::recv(ends[0], answer.data(), answer.size(), 0) > 0);
      if (!answer.contains("limit of connections")) ++accepted;
    }
    return accepted;
  };
  CHECK(count_accepted(wire::Role::client) == 8);
  CHECK(count_accepted(wire::Role::peer) == 8);
}

}  // namespace coterie::shard_thread_test
