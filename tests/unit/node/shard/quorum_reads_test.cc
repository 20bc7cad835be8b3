#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/wire/batch.h"
#include "base/wire/feature_bits.h"
#include "node/shard/quorum_reads/limits.h"
#include "tests/unit/node/shard/shard_world.h"

namespace coterie::quorum_reads_test {

using namespace std::chrono_literals;
using Vote = wire::GlanceReply::Vote;

/// One node of a cluster with a linearizable bucket. The test writes the other nodes' replies.
struct Reader : ShardWorld {
  struct Sent {
    ConnectionId link;
    wire::FrameHeader header;
    Bytes body;

    [[nodiscard]] wire::Glance glance() const {
      REQUIRE(header.kind == wire::Kind::glance);
      return wire::decode<wire::Glance>(body).value();
    }
  };

  explicit Reader(std::size_t nodes = 3) : ShardWorld(nodes) {
    change([](EpochContents& contents) {
      contents.buckets[0].kind = BucketKind::linearizable;
      contents.has_transactions = true;
    });
  }
  void change(const auto& edit, std::uint64_t features = wire::own_features) {
    EpochContents contents = epoch->contents();
    edit(contents);
    epoch = std::make_shared<const Epoch>(Epoch::make(std::move(contents)).value());
    auto seen = std::make_shared<RingView>(*view());
    for (PeerView& each : seen->peers) each.meta.features = features;
    shard.set_view(seen);
  }
  /// Returns the n-th key whose first owner is another node.
  [[nodiscard]] Bytes name(std::size_t n, bool is_owned = true) const {
    for (int i = 0;; ++i) {
      Bytes text = "key" + std::to_string(i);
      const PartitionId partition = scope(key(text)).partition;
      const bool fits = epoch->owners(partition)[0] != node_id(1) &&
                        epoch->owns(node_id(1), partition) == is_owned;
      if (fits && n-- == 0) return text;
    }
  }
  void store_register(BytesView text, Register contents) {
    contents.accepted = {scope(key(text)).configuration, 1, RunId{1}};
    Write write{.key = key(text), .value = encode_register(key(text), contents)};
    digest = digest_of_encoded(*write.value);
    REQUIRE(store.append({&write, 1}));
  }
  /// Reads the keys at one moment. The values end up in `outcome`.
  void read(const std::vector<Bytes>& keys) {
    wire::Transact transact{.partition_keys = {keys.begin(), keys.end()}};
    transact.batch.steps.resize(keys.size());
    local->apply({.bucket = BucketId{1},
                  .partition_key = keys[0],
                  .function = wire::transact_function,
                  .arguments = wire::encode(transact),
                  .only_reads = true,
                  .transaction_keys = keys.size(),
                  .is_plain_read = true},
                 [this](const Result<wire::ApplyReply>& reply) {
                   const auto batch = wire::decode_batch_reply(reply.value().result).value();
                   for (const auto& each : batch.results) outcome += "=" + Bytes(each.value);
                 });
  }
  /// Ends the turn, and returns what the shard has sent.
  std::vector<Sent> sent(Duration time = {}) {
    timers.advance(time);
    timers.advance({});
    std::vector<Sent> out;
    for (const auto& [link, frame] : std::exchange(transport.sent, {})) {
      out.push_back({link, *wire::decode_header(frame), frame.substr(wire::header_bytes)});
    }
    for (; opened < transport.dialled.size(); ++opened) {
      shard.on_open(NotingTransport::link(opened + 1),
                    {.role = wire::Role::peer,
                     .node = node_id(transport.dialled[opened].first.port - 7000U)});
    }
    return out;
  }
  void vote(const Sent& asked, Vote each = {}) {
    each.is_given = true;
    const std::vector votes(asked.glance().questions.size(), each);
    hear(asked.link, wire::GlanceReply{.run = RunId{5}, .position = 10, .votes = votes},
         asked.header.request_id);
  }
  [[nodiscard]] bool is_dismissed() {
    const auto next = sent();
    return outcome.empty() && !next.empty() && next.back().header.kind == wire::Kind::apply;
  }

  std::unique_ptr<service::LocalClient> local = shard.make_local_client("test", 77);
  std::string outcome;
  std::uint64_t digest = 0;  // of the last stored register
  std::size_t opened = 0;
};

TEST_CASE_FIXTURE(Reader, "any owner serves a read, and leaves it to the first if copies differ") {
  read({name(0)});
  read({name(0)});
  const auto asked = sent();
  REQUIRE(asked.size() == 1);
  CHECK(asked[0].glance().questions.size() == 1);
  SUBCASE("they are equal") {
    vote(asked[0]);
    CHECK(sent().empty());
    CHECK(outcome == "==");
  }
  SUBCASE("they differ") {
    vote(asked[0], {.digest = 5});
    CHECK(is_dismissed());
    read({name(0)});
    CHECK(is_dismissed());
    (void)sent(limits::register_guest_pause);
    read({name(0)});
    CHECK(sent().at(0).header.kind == wire::Kind::glance);
  }
  CHECK(shard.status().served.failed == 0);
}

TEST_CASE_FIXTURE(Reader, "the reads of a turn share one message for each owner") {
  for (std::size_t i = 0; i < 20; ++i) read({name(i)});
  const auto asked = sent();
  CHECK(asked.size() <= 2);
  for (const Sent& each : asked) vote(each);
  CHECK(sent().empty());
  CHECK(outcome == std::string(20, '='));
}

TEST_CASE("several keys need a second quorum read only if a copy is newer than a known position") {
  for (const bool is_owned : {true, false}) {
    Reader world(is_owned ? 3 : 5);
    const auto tries = [&](std::uint64_t changed) {
      world.outcome.clear();
      world.read({world.name(0, is_owned), world.name(1, is_owned)});
      int count = 0;
      for (auto asked = world.sent(); world.outcome.empty(); asked = world.sent(), ++count) {
        if (asked.at(0).header.kind == wire::Kind::apply) return -1;
        for (const auto& each : asked) world.vote(each, {.changed = changed});
      }
      return count;
    };
    CHECK(tries(10) == 2);
    CHECK(tries(10) == 1);
    CHECK(tries(11) == -1);
  }
}

TEST_CASE_FIXTURE(Reader, "a quorum read asks all owners if the first is late") {
  read({name(0)});
  const ConnectionId late = sent().at(0).link;
  for (const Sent& each : sent(2 * coordinator::LatencyTracker::unknown)) {
    if (each.link != late) vote(each);
  }
  (void)sent();
  CHECK(outcome == "=");
}

TEST_CASE_FIXTURE(Reader, "a second quorum read does not wait long for its last hope") {
  read({name(0), name(1)});
  for (const Sent& each : sent()) vote(each, {.changed = 10});
  vote(sent().at(0), {.changed = 11});
  CHECK(sent().empty());
  CHECK(sent(2 * coordinator::LatencyTracker::unknown).back().header.kind == wire::Kind::apply);
}

TEST_CASE_FIXTURE(Reader, "of the registers of a quorum read, only the first may be large") {
  const Bytes large(limits::quorum_read_record_bytes, 'v');
  store_register(name(0), {.revision = 1, .entries = {{.revision = 1, .value = large}}});
  store.sync();
  read({name(0)});
  vote(sent().at(0), {.digest = digest});
  (void)sent();
  CHECK(std::exchange(outcome, "") == "=" + large);
  read({name(1), name(0)});
  CHECK(is_dismissed());
}

TEST_CASE_FIXTURE(Reader, "a quorum read of several registers gives each key its own value") {
  for (std::size_t i = 0; i < 3; ++i) {
    const Bytes value = "value" + std::to_string(i);
    store_register(name(i), {.revision = 1, .entries = {{.revision = 1, .value = value}}});
  }
  store.sync();
  read({name(2), name(0), name(1)});
  // All three have the same ballot, and so the same digest. The first try learns the positions.
  for (int turn = 0; turn < 3; ++turn) {
    for (const Sent& each : sent()) vote(each, {.digest = digest, .changed = 10});
  }
  CHECK(outcome == "=value2=value0=value1");
}

TEST_CASE_FIXTURE(Reader, "a quorum read waits until the own copy is on the disk") {
  store_register(name(0), {.revision = 1, .entries = {{.revision = 1, .value = "one"}}});
  read({name(0)});
  vote(sent().at(0), {.digest = digest});
  (void)sent();
  CHECK(outcome.empty());
  store.sync();
  (void)sent();
  CHECK(outcome == "=one");
}

TEST_CASE_FIXTURE(Reader, "only the first owner serves a read that needs a change first") {
  Register contents{.revision = 1, .entries = {{.revision = 1, .value = "one"}}};
  SUBCASE("the register is locked") {
    contents.marks.lock = RegisterLock{.home = "home"};
  }
  SUBCASE("a record has expired") {
    timers.advance(1s);
    contents.entries[0].expires_ms = 1;
  }
  SUBCASE("the other nodes do not know quorum reads") {
    change([](EpochContents&) {}, wire::own_features & ~wire::glances_feature);
  }
  SUBCASE("the node is short of memory") {
    read({name(0)});
    is_short_of_memory = true;
    CHECK(sent().empty());
    return;
  }
  store_register(name(0), contents);
  store.sync();
  read({name(0)});
  CHECK(is_dismissed());
}

TEST_CASE_FIXTURE(Reader, "an owner votes when its copies are on the disk, with their positions") {
  const Bytes large(limits::quorum_read_record_bytes, 'v');
  store_register("large", {.entries = {{.value = large}}});
  store_register("small", {.revision = 1});
  const std::vector keys = {key("small"), key("absent"), key("large")};
  wire::Glance glance;
  for (const Bytes& each : keys) {
    glance.questions.push_back({.scope = scope(each), .key = each});
  }
  hear(peer, glance);
  CHECK(take(peer).empty());
  store.sync();
  const Bytes body = take(peer).at(0).substr(wire::header_bytes);
  const auto reply = wire::decode<wire::GlanceReply>(body).value();
  CHECK(reply.position == store.last().value);
  CHECK(reply.votes.at(0).changed == store.last().value);
  CHECK(reply.votes.at(0).digest == digest_of_encoded(reply.votes.at(0).record));
  CHECK((reply.votes.at(1).is_given && reply.votes.at(1).digest == 0));
  CHECK((reply.votes.at(2).is_too_large && reply.votes.at(2).record.empty()));
}

}  // namespace coterie::quorum_reads_test
