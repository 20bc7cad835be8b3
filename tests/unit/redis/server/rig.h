#pragma once

#include <deque>
#include <map>
#include <memory>
#include <utility>

#include "base/check.h"
#include "node/ports/redis/commands/run.h"
#include "node/ports/redis/server/server.h"
#include "redis_formats/record_roles.h"
#include "tests/unit/node/hand_time.h"
#include "tests/unit/node/samples.h"

namespace coterie::redis::test {

/// Registers in memory. The test decides when they answer.
class HandRequests final : public service::LocalClient {
 public:
  void apply(Call call, Then<wire::ApplyReply> then) override {
    ++sent;
    waiting.emplace_back(std::move(call), std::move(then));
  }
  void get(const wire::Get&, Then<wire::GetReply>) override { check(false, "only registers"); }
  void put(const wire::Put&, Then<wire::PutReply>) override { check(false, "only registers"); }
  void scan(const wire::Scan&, Then<wire::ScanReply>) override { check(false, "only registers"); }

  /// Answers one request. Returns false if all of them wait for a change.
  bool answer_one() {
    for (std::size_t i = 0; i < waiting.size(); ++i) {
      const auto at =
          waiting.begin() + static_cast<std::ptrdiff_t>(is_reversed ? waiting.size() - 1 - i : i);
      Bytes& stored = stored_[{at->first.bucket, at->first.partition_key}];
      registers::Draft draft(stored.empty() ? Register{} : *decode_register("key", stored),
                             {.roles = redis::record_roles, .now = {}, .key = "key"});
      if (draft.revision() < at->first.until_revision) continue;
      auto [call, then] = std::move(*at);
      waiting.erase(at);
      const Bytes result = run(draft, call.arguments).value();
      draft.finish();
      const std::uint64_t revision = draft.revision();
      if (draft.is_changed()) stored = encode_register("key", draft.close({.counter = 1}));
      if (on_run) on_run(call, stored);
      then(wire::ApplyReply{.revision = revision, .result = result});
      return true;
    }
    return false;
  }
  void fail_one(ErrorCode code) { fail_one_with({.code = code, .message = "why"}); }
  void fail_one_with(const Error& error) {
    auto then = std::move(waiting.front().second);
    waiting.pop_front();
    then(std::unexpected(error));
  }

  std::deque<std::pair<Call, Then<wire::ApplyReply>>> waiting;
  std::size_t sent = 0;
  /// Gets the register after each call, before the call is answered.
  std::function<void(const Call&, BytesView stored)> on_run;
  bool is_reversed = false;  // whether the newest request is answered first

 private:
  std::map<Waits::Register, Bytes> stored_;
};

/// A Server without sockets. Database 0 is plain, 1 is atomic, and 2 keeps siblings.
class Rig final : private ByteStreams {
 public:
  struct Client {
    Bytes received;
    std::size_t unread = 0;
    bool is_heard = true;
    bool is_closed = false;
  };

  explicit Rig(
      accounts::Accounts* users = nullptr, std::shared_ptr<Mailbox> mailbox = {},
      const MemoryPlan& memory = {},
      const std::function<Extensions(Context&)>& make_extensions = [](Context&) {
        return Extensions();
      }) {
    config_.redis = {.databases = {"plain", "atomic", "commit"}, .atomic = {"atomic"}};
    EpochContents contents = sample_epoch()->contents();
    contents.buckets[1] = {.id = BucketId{2}, .name = "plain", .kind = BucketKind::linearizable};
    contents.buckets.push_back(
        {.id = BucketId{3}, .name = "atomic", .kind = BucketKind::linearizable});
    contents.buckets[1].database_number = 0;
    contents.buckets[1].key_layout = KeyLayout::tags;
    contents.buckets[2].database_number = 1;
    contents.buckets[2].key_layout = KeyLayout::atomic;
    view_.epoch = std::make_shared<const Epoch>(first_epoch({.cluster = contents.cluster,
                                                             .partitions = 16,
                                                             .replicas = 3,
                                                             .members = contents.members,
                                                             .buckets = contents.buckets})
                                                    .value());
    auto made = std::make_unique<HandRequests>();
    requests = made.get();
    server = std::make_unique<Server>(Context{.clock = clock,
                                              .timers = timers,
                                              .requests = *requests,
                                              .config = config_,
                                              .counters = counters_,
                                              .random = Random(1),
                                              .view = [this]() -> const RingView& { return view_; },
                                              .accounts = users,
                                              .mailbox = std::move(mailbox),
                                              .memory = memory},
                                      std::move(made), static_cast<ByteStreams&>(*this),
                                      make_extensions);
  }

  /// Sends bytes, and lets no request be answered yet.
  void write(BytesView bytes, std::uint64_t client = 1) {
    if (clients.try_emplace(client).second) server->on_open(ConnectionId{client}, {});
    server->on_bytes(ConnectionId{client}, bytes);
  }
  /// Answers all requests, and returns the bytes that the client has received.
  Bytes read(std::uint64_t client = 1) {
    timers.advance({});
    while (requests->answer_one()) timers.advance({});
    return std::exchange(clients[client].received, {});
  }
  /// Calls write() and read(). The result has a space for each line end.
  Bytes operator()(BytesView bytes, std::uint64_t client = 1) {
    write(bytes, client);
    Bytes out = read(client);
    std::erase(out, '\r');
    std::ranges::replace(out, '\n', ' ');
    return out;
  }

  /// Deletes the bucket of database 0, and fails the requests that wait. If `is_restored`, an empty
  /// bucket with a new id takes its name.
  void delete_plain(bool is_restored) {
    EpochContents next = view_.epoch->contents();
    Bucket bucket = *view_.epoch->bucket("plain");
    std::erase(next.buckets, bucket);
    next.highest_deleted_bucket = bucket.id;
    bucket.id = BucketId{9};
    if (is_restored) next.buckets.push_back(bucket);
    view_.epoch = std::make_shared<const Epoch>(Epoch::make(std::move(next)).value());
    while (!requests->waiting.empty() &&
           view_.epoch->was_deleted(requests->waiting[0].first.bucket)) {
      requests->fail_one(ErrorCode::unknown_bucket);
    }
  }

  [[nodiscard]] RingView& view() { return view_; }

  HandClock clock;
  HandTimers timers{clock};
  std::map<std::uint64_t, Client> clients;
  HandRequests* requests = nullptr;
  std::unique_ptr<Server> server;

 private:
  void send(ConnectionId id, Bytes bytes) override { clients[id.value].received += bytes; }
  [[nodiscard]] std::size_t queued_bytes(ConnectionId id) const override {
    return clients.at(id.value).unread;
  }
  void set_reading(ConnectionId id, bool is_reading) override {
    clients[id.value].is_heard = is_reading;
  }
  void close(ConnectionId id) override { abort(id); }
  void abort(ConnectionId id) override {
    clients[id.value].is_closed = true;
    timers.start({}, [this, id] { server->on_closed(id); });
  }

  Config config_;
  RingView view_;
  std::vector<Counters> counters_{1};
};

inline Bytes repeated(BytesView text, std::size_t times) {
  Bytes out;
  for (std::size_t i = 0; i < times; ++i) out += text;
  return out;
}

}  // namespace coterie::redis::test
