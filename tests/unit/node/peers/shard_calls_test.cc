#include "node/peers/shard_calls.h"

#include <doctest/doctest.h>

#include <array>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/wire/codec.h"
#include "tests/unit/node/hand_time.h"
#include "tests/unit/node/noting_transport.h"
#include "tests/unit/node/samples.h"

namespace coterie::shard_calls_test {
namespace {

using namespace std::chrono_literals;
using Topic = ShardCalls::Topic;
using Texts = std::vector<std::string>;

constexpr ConnectionId incoming{1};

ShardCalls::Target at(std::uint64_t node, std::uint16_t shard) {
  return {node_id(node), ShardIndex{shard}};
}

/// The two shards of node 1. They share their links, and one mailbox that the test empties.
struct TwoShards {
  TwoShards() {
    auto view = std::make_shared<RingView>(RingView{.epoch = sample_epoch(3)});
    for (const Member& member : view->epoch->members()) {
      view->peers.push_back({.node = member.id,
                             .liveness = wire::Liveness::alive,
                             .meta = {.peer = {.host = "127.0.0.1", .port = 7000}, .shards = 1}});
    }
    links.attach(transport);
    links.set_view(view);
    peers.relays().set_view(view);
    start(0);
    start(1);
  }
  void start(std::uint16_t shard) {
    connections[shard].attach(transport);
    const auto post = [this](ShardIndex to, ShardCalls::Task task) {
      if (!is_full) mailbox.emplace_back(to, std::move(task));
      return !is_full;
    };
    // The shard refuses the first frame, and answers all others.
    const auto on_frame = [this, shard](const wire::FrameHeader& header, BytesView) {
      const wire::Envelope envelope{.request_id = header.request_id};
      const wire::ErrorReply refusal{.code = ErrorCode::overloaded, .message = "busy"};
      deadlines_ms.push_back(header.deadline_ms);
      connections[shard].send(Connections::inner,
                              deadlines_ms.size() == 1
                                  ? wire::encode(refusal, envelope)
                                  : wire::encode(wire::GlanceReply{}, envelope));
    };
    shards[shard].emplace(ShardCalls::Parts{at(1, shard), 2, clock, timers, peers,
                                            connections[shard], post, on_frame, [] {}});
    shards[shard]->serve(Topic::journal, [shard](const auto& message, bool, auto reply) {
      reply({.bytes = message->words.at(0) + std::to_string(shard)});
    });
    shards[shard]->serve(Topic::publish, [](const auto&, bool is_remote, auto reply) {
      ShardCalls::Answer answer;
      answer.counts.add(is_remote ? "remote" : "local", 1);
      reply(std::move(answer));
    });
  }
  void run_mailbox() {
    for (; !mailbox.empty(); mailbox.pop_front()) {
      auto& [to, task] = mailbox.front();
      if (shards[to.value]) task(*shards[to.value]);
    }
  }
  ShardCalls::Done note() {
    return [this](const Result<BytesView>& bytes) {
      answers.emplace_back(bytes ? *bytes : name(bytes.error().code));
    };
  }
  bool ask(const ShardCalls::Target& to, Topic topic = Topic::journal, Duration timeout = 2s) {
    return shards[0]->ask(to, {.topic = topic, .words = {"page"}}, timeout, note());
  }
  void ask_all(Topic topic) {
    shards[0]->ask_all(
        std::make_shared<const ShardCalls::Message>(ShardCalls::Message{topic, {"page"}}),
        {.timeout = 2s,
         .remote = {at(2, 0)},
         .on_answer = [this](NodeId from,
                             BytesView bytes) { parts.emplace_back(from.low, Bytes(bytes)); },
         .done = [this](ShardCalls::Counts counts) { sums.push_back(std::move(counts)); }});
  }
  [[nodiscard]] Bytes last_frame() const { return transport.sent.back().second; }
  /// Answers the last frame, as the other node would.
  void answer(const wire::BroadcastReply& reply) {
    const Bytes frame =
        wire::encode(reply, {.request_id = wire::decode_header(last_frame())->request_id});
    CHECK(peers.on_frame(*wire::decode_header(frame), frame.substr(wire::header_bytes)));
  }
  Bytes reply_to(Topic topic) {
    const Bytes frame = wire::encode(wire::Broadcast{.topic = topic, .words = {"page"}}, {});
    CHECK(shards[0]->on_request(incoming, 7, frame.substr(wire::header_bytes)));
    return last_frame();
  }

  HandClock clock;
  HandTimers timers{clock};
  NotingTransport transport;
  PeerLinks links{clock, Random(1), [](ShardIndex theirs) { return wire::Hello{.shard = theirs}; }};
  PeerCalls peers{{clock, timers, links, node_id(1)}};
  std::array<Connections, 2> connections;
  std::array<std::optional<ShardCalls>, 2> shards;
  std::deque<std::pair<ShardIndex, ShardCalls::Task>> mailbox;
  bool is_full = false;
  Texts answers;
  std::vector<std::pair<std::uint64_t, Bytes>> parts;
  std::vector<ShardCalls::Counts> sums;
  std::vector<std::uint32_t> deadlines_ms;
};

TEST_CASE("a shard calls itself at once, and a sibling through the mailbox, in order") {
  TwoShards node;
  REQUIRE(node.ask(at(1, 1)));
  REQUIRE(node.ask(at(1, 1), Topic::survey));  // nobody serves it
  REQUIRE(node.ask(at(1, 0)));
  CHECK(node.answers == Texts{"page0"});
  node.run_mailbox();
  node.timers.advance(3s);
  CHECK(node.answers == Texts{"page0", "page1", ""});
  CHECK(node.transport.sent.empty());
}

TEST_CASE("a shard call that cannot be sent says so, and never ends") {
  TwoShards node;
  CHECK_FALSE(node.ask(at(1, 2)));
  CHECK_FALSE(node.ask(at(9, 0)));
  CHECK_FALSE(
      node.shards[0]->ask_frame(at(1, 2), wire::encode(wire::Glance{}, {}), 2s, node.note()));
  node.is_full = true;
  CHECK_FALSE(node.ask(at(1, 1)));
  CHECK_FALSE(
      node.shards[0]->ask_frame(at(1, 1), wire::encode(wire::Glance{}, {}), 2s, node.note()));
  node.timers.advance(3s);
  CHECK(node.answers.empty());
}

TEST_CASE("each shard call ends at its own timeout, and a late answer is dropped") {
  TwoShards node;
  REQUIRE(node.ask(at(1, 1), Topic::journal, 2s));
  REQUIRE(node.ask(at(1, 1), Topic::journal, 1s));
  REQUIRE(node.ask(at(2, 0), Topic::journal, 3s));
  node.timers.advance(999ms);
  for (std::size_t ended = 0; ended < 3; ++ended) {
    CHECK(node.answers.size() == ended);
    node.timers.advance(1s);
  }
  node.run_mailbox();
  CHECK(node.answers == Texts(3, "unavailable"));
}

TEST_CASE("a shard call to another node has the bytes that all releases know") {
  TwoShards node;
  REQUIRE(node.ask(at(2, 1)));
  const std::uint64_t id = wire::decode_header(node.last_frame())->request_id;
  CHECK(node.last_frame() == wire::encode(wire::Broadcast{Topic::journal, {"page"}},
                                          {.request_id = id, .deadline_ms = 2000}));
  node.answer({{{.name = "theirs"}}});
  REQUIRE(node.ask(at(2, 0)));
  node.answer({});  // a release without this topic
  REQUIRE(node.ask(at(2, 0)));
  node.peers.on_peer_lost(at(2, 0));
  CHECK(node.answers == Texts{"theirs", "", "unavailable"});

  const auto frame_of = [](const wire::BroadcastReply& reply) {
    return wire::encode(reply, {.request_id = 7});
  };
  CHECK(node.reply_to(Topic::journal) == frame_of({{{.name = "page0"}}}));
  CHECK(node.reply_to(Topic::publish) == frame_of({{{.name = "remote", .count = 1}}}));
  CHECK(node.reply_to(Topic::eviction) == frame_of({}));
  CHECK(node.reply_to(Topic{99}) == frame_of({}));
  CHECK_FALSE(node.shards[0]->on_request(incoming, 7, Bytes("x")));
  CHECK(wire::decode_header(node.last_frame())->kind == wire::Kind::error);
}

TEST_CASE("a call to all shards passes each answer on") {
  TwoShards node;
  node.ask_all(Topic::journal);
  node.answer({{{.name = "theirs"}}});
  CHECK(node.sums.empty());
  node.run_mailbox();
  CHECK(node.parts == decltype(node.parts){{1, "page0"}, {2, "theirs"}, {1, "page1"}});
  REQUIRE(node.sums.size() == 1);
  CHECK(node.sums[0].all().empty());
}

TEST_CASE("a call to all shards sums the counts of those that answer") {
  TwoShards node;
  node.ask_all(Topic::publish);
  node.answer({{{.name = "local", .count = 5}}});
  node.run_mailbox();

  node.is_full = true;
  node.ask_all(Topic::publish);
  node.peers.on_peer_silent(at(2, 0));
  CHECK(node.sums.size() == 2);

  node.is_full = false;
  node.ask_all(Topic::publish);
  node.answer({{{.name = "local", .count = 3}}});
  node.timers.advance(2s);
  node.run_mailbox();
  REQUIRE(node.sums.size() == 3);
  CHECK(node.sums[0].of("local") == 7);
  CHECK(node.sums[1].of("local") == 1);
  CHECK(node.sums[2].of("local") == 4);
}

TEST_CASE("a frame for this node goes to its handler, or else to the shard") {
  TwoShards node;
  const Bytes frame = wire::encode(wire::Glance{}, {});
  REQUIRE(node.shards[0]->ask_frame(at(1, 1), frame, 2s, node.note()));
  REQUIRE(node.shards[0]->ask_frame(at(1, 0), frame, 1s, node.note()));
  CHECK(node.answers.empty());
  node.run_mailbox();
  node.shards[1]->serve(wire::Kind::glance,
                        [](BytesView body, auto reply) { reply({.bytes = Bytes(body)}); });
  REQUIRE(node.shards[0]->ask_frame(at(1, 1), frame, 2s, node.note()));
  node.run_mailbox();
  CHECK(node.deadlines_ms == std::vector<std::uint32_t>{2000, 1000});
  CHECK(node.answers == Texts{"overloaded",
                              wire::encode(wire::GlanceReply{}, {}).substr(wire::header_bytes),
                              frame.substr(wire::header_bytes)});
}

TEST_CASE("queued frames wait for room, and their failures come later") {
  TwoShards node;
  const auto queue = [&node](const ShardCalls::Target& to, Duration timeout) {
    node.shards[0]->queue_frame(to, wire::encode(wire::Glance{}, {}), timeout, node.note());
  };
  queue(at(9, 0), 2s);
  CHECK(node.answers.empty());
  node.timers.advance(0ms);
  CHECK(node.answers == Texts{"unavailable"});

  for (std::size_t i = 0; i < limits::queued_calls_in_flight; ++i) queue(at(2, 0), 5s);
  queue(at(3, 0), 1s);
  queue(at(3, 0), 5s);
  node.timers.advance(1100ms);
  CHECK(node.peers.in_progress() == limits::queued_calls_in_flight);
  CHECK(node.answers.size() == 2);  // one has timed out in the queue
  node.peers.on_peer_lost(at(2, 0));
  node.timers.advance(0ms);
  CHECK(node.answers.size() == 2 + limits::queued_calls_in_flight);
  CHECK(node.peers.in_progress() == 1);
}

TEST_CASE("a shard that stops drops its pending calls, and the calls to it time out") {
  TwoShards node;
  REQUIRE(node.ask(at(1, 1)));
  node.ask_all(Topic::publish);
  REQUIRE(
      node.shards[1]->ask(at(1, 0), {.topic = Topic::journal, .words = {"page"}}, 2s, node.note()));
  node.shards[0].reset();
  node.run_mailbox();
  node.answer({});
  node.timers.advance(3s);
  CHECK(node.answers == Texts{"unavailable"});
  CHECK(node.sums.empty());
}

}  // namespace
}  // namespace coterie::shard_calls_test
