#include "gossip/encryption/cipher.h"

#include <doctest/doctest.h>

#include <chrono>
#include <cstdint>
#include <vector>

#include "base/limits/gossip_limits.h"

namespace coterie::gossip {
namespace {

using namespace std::chrono_literals;
using Plain = std::vector<Bytes>;

/// One run of a node. Its clock shows `now` plus an error of its own.
struct Speaker {
  Speaker(const Instant& time, std::uint64_t number, TlsMode mode = TlsMode::require)
      : now(time),
        clock_error(1000h * static_cast<int>(number)),
        cipher(now + clock_error, {.mode = mode, .node = {.low = number}, .process = {number, 0}},
               keys) {
    keys.add({1});
  }
  Bytes say(BytesView text) { return *cipher.send(now + clock_error, text); }
  Cipher::Received take(BytesView packet) { return cipher.receive(now + clock_error, packet); }
  /// Takes a packet, and lets `sender` answer a challenge. Returns the packets that pass.
  Plain hear(Speaker& sender, BytesView packet) {
    const auto first = take(packet);
    const auto response = first.reply ? sender.take(*first.reply).reply : std::nullopt;
    return response ? take(*response).packets : first.packets;
  }
  [[nodiscard]] Counters drops() const { return cipher.add_drops({}); }

  const Instant& now;
  Duration clock_error;
  KeySet keys;
  Cipher cipher;
};

struct TwoSpeakers {
  TwoSpeakers() { now += 1s; }
  void meet() { REQUIRE(b.hear(a, a.say("hello")) == Plain{"hello"}); }

  Instant now;
  Speaker a{now, 1};
  Speaker b{now, 2};
};

}  // namespace

TEST_CASE_FIXTURE(TwoSpeakers, "packets hide their content, and one challenge serves both ways") {
  const Bytes packet = a.say("who is alive");
  CHECK(packet.size() == 12 + encryption_bytes);
  CHECK(packet.find("alive") == Bytes::npos);
  CHECK(packet != a.say("who is alive"));
  CHECK(b.hear(a, packet) == Plain{"who is alive"});
  CHECK(b.take(a.say("there")).packets == Plain{"there"});
  CHECK(a.take(b.say("back")).packets == Plain{"back"});
}

TEST_CASE_FIXTURE(TwoSpeakers, "a packet with another key is dropped without an answer") {
  meet();
  a.keys.advance(a.keys.add({2}), KeyStage::used);
  const Bytes packet = a.say("new");
  const auto received = b.take(packet);
  CHECK(received.packets.empty());
  CHECK(!received.reply);
  CHECK(received.other_key_at == 1U);
  CHECK(b.drops().dropped_unverified == 1);
  const auto id = b.keys.add({2});
  CHECK(b.take(packet).packets == Plain{"new"});
  CHECK(a.take(b.say("old")).packets == Plain{"old"});
  a.keys.advance(id, KeyStage::sole);
  CHECK(a.take(b.say("retired")).packets.empty());
}

TEST_CASE_FIXTURE(TwoSpeakers, "a packet that was changed or cut at any place is dropped") {
  meet();
  const Bytes packet = a.say("text");
  for (std::size_t i = 0; i < packet.size(); ++i) {
    Bytes changed = packet;
    changed[i] = static_cast<char>(changed[i] ^ 2);
    for (const auto& received : {b.take(changed), b.take(packet.substr(0, i))}) {
      CHECK((received.packets.empty() && !received.reply));
    }
  }
  CHECK(b.take(packet).packets == Plain{"text"});
}

TEST_CASE_FIXTURE(TwoSpeakers, "the mode decides about plain packets") {
  Speaker accepting(now, 3, TlsMode::accept);
  Speaker sending(now, 4, TlsMode::send);
  now += 1s;
  CHECK(accepting.say("plain") == "plain");
  CHECK(accepting.take("plain").packets == Plain{"plain"});
  CHECK(sending.take("plain").packets == Plain{"plain"});
  CHECK(a.take("plain").packets.empty());
  CHECK(a.drops().dropped_plain == 1);
  CHECK(accepting.hear(sending, sending.say("text")) == Plain{"text"});
  CHECK(a.hear(sending, sending.say("text")) == Plain{"text"});
  sending.keys = {};
  CHECK(!sending.cipher.send(now, "text"));
}

TEST_CASE_FIXTURE(TwoSpeakers, "packets pass out of order, but never twice") {
  meet();
  std::vector<Bytes> packets;
  for (std::size_t i = 0; i < 4 * limits::gossip_overtaking_packets; ++i) {
    packets.push_back(a.say("text"));
  }
  for (std::size_t i = 0; i < packets.size(); ++i) {
    CHECK(b.take(packets[i ^ 7]).packets.size() == 1);
  }
  for (const Bytes& packet : packets) CHECK(b.hear(a, packet).empty());
  CHECK(b.drops().dropped_replayed == packets.size());
}

TEST_CASE_FIXTURE(TwoSpeakers, "a packet that was held back for too long is dropped") {
  SUBCASE("from a known sender") {
    meet();
  }
  SUBCASE("from a new sender") {}
  const Bytes late = a.say("late");
  now += 2s;
  const Bytes young = a.say("young");
  now += limits::gossip_packet_age - 1s;
  CHECK(b.hear(a, late).empty());
  CHECK(b.hear(a, young) == Plain{"young"});
}

TEST_CASE_FIXTURE(TwoSpeakers, "a restarted receiver takes nothing that was sent before") {
  const Bytes packet = a.say("text");
  const Bytes challenge = *b.take(packet).reply;
  const Bytes response = *a.take(challenge).reply;
  REQUIRE(b.take(response).packets == Plain{"text"});
  CHECK(!a.take(challenge).reply);
  now += 1ms;
  Speaker restarted(now, 3);
  now += 2s;
  CHECK(restarted.take(packet).packets.empty());
  CHECK(restarted.take(response).packets.empty());
  CHECK(restarted.hear(a, packet).empty());
  CHECK(restarted.hear(a, a.say("new")) == Plain{"new"});
}

TEST_CASE_FIXTURE(TwoSpeakers, "packets of an ended process never pass, and few of them wait") {
  const Bytes packet = a.say("text");
  Speaker restarted(now, 3);
  for (std::size_t i = 0; i < limits::gossip_waiting_packets + 5; ++i) {
    CHECK(b.hear(restarted, packet).empty());
  }
  CHECK(b.drops().dropped_replayed == 5);
  CHECK(b.hear(restarted, restarted.say("new")) == Plain{"new"});
}

TEST_CASE_FIXTURE(TwoSpeakers,
                  "a clock that stood still loses no packet and lets no old one pass") {
  meet();
  now += 1h;
  SUBCASE("the sender's") {
    a.clock_error -= 1h;
  }
  SUBCASE("the receiver's") {
    b.clock_error -= 1h;
  }
  meet();
  const Bytes late = a.say("late");
  now += limits::gossip_packet_age + 1s;
  CHECK(b.hear(a, late).empty());
}

}  // namespace coterie::gossip
