#include "tools/backup/shards.h"

#include <utility>

#include "client/core/core.h"

namespace coterie::backup {
namespace {

using client::Callback;
using client::ClientCore;

void send_to_shard(ClientCore& core, ClientShards::Request& request,
                   std::chrono::milliseconds deadline, Callback<Bytes> done) {
  // Every call must name a bucket, but any one will do.
  const auto buckets = core.known_ring().epoch->buckets();
  const std::string bucket = buckets.empty() ? "" : buckets.front().name;
  core.send(client::FrameCall{bucket, {}, request.to, std::move(request.frame), std::move(done)},
            deadline);
}

}  // namespace

ClientShards::ClientShards(client::Client& client)
    : wait_([&client](client::CoreAccess::Start start) {
        check(client::CoreAccess::wait(client, std::move(start)).has_value(),
              "no callback asks the shards");
      }) {}

std::vector<Result<Bytes>> ClientShards::ask(std::vector<Request> requests,
                                             std::chrono::milliseconds deadline) {
  std::vector<Result<Bytes>> out(requests.size());
  std::size_t left = requests.size();
  if (left == 0) return out;
  Callback<bool> finish;
  wait_([&](ClientCore& core, Callback<bool> done) {
    finish = std::move(done);
    for (std::size_t i = 0; i < out.size(); ++i) {
      send_to_shard(core, requests[i], deadline, [&, i](Result<Bytes> answer) {
        out[i] = std::move(answer);
        if (--left == 0) std::exchange(finish, nullptr)(true);
      });
    }
  });
  return out;
}

void ClientShards::tell(std::vector<Request> requests, std::chrono::milliseconds deadline) {
  look([&](ClientCore& core) {
    for (Request& each : requests) send_to_shard(core, each, deadline, [](const auto&) {});
  });
}

client::Ring ClientShards::ring() {
  client::Ring out;
  look([&out](ClientCore& core) {
    out = core.known_ring();
    core.seek_ring({});
  });
  return out;
}

Instant ClientShards::now() {
  Instant out;
  look([&out](ClientCore& core) { out = core.environment().clock.now(); });
  return out;
}

void ClientShards::run_for(Duration time) {
  wait_([time](ClientCore& core, Callback<bool> done) {
    (void)core.environment().timers.start(time, [done = std::move(done)]() mutable { done(true); });
  });
}

void ClientShards::look(const std::function<void(ClientCore&)>& at) {
  wait_([&at](ClientCore& core, Callback<bool> done) {
    at(core);
    done(true);
  });
}

}  // namespace coterie::backup
