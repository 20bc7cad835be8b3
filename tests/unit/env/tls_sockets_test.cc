#include <doctest/doctest.h>

#include <atomic>
#include <mutex>

#include "tests/unit/env/peers.h"
#include "tests/unit/env/raw_client.h"
#include "tests/unit/env/tls_files.h"

namespace coterie::test {
namespace {

std::shared_ptr<Tls> node_in(TlsMode mode, TlsFiles& files, Log* log = nullptr) {
  auto settings = files.issue("one");
  settings.mode = mode;
  return Tls::load(settings, log).value();
}

TEST_CASE("TLS: neighbouring modes work together, and nobody falls back to plain") {
  TlsFiles files;
  const std::vector<std::shared_ptr<Tls>> stages = {nullptr, node_in(TlsMode::accept, files),
                                                    node_in(TlsMode::send, files),
                                                    node_in(TlsMode::require, files)};
  std::string seen;  // a word for each dialling side: p is plain, E encrypted, and - refused
  for (const auto& from : stages) {
    for (const auto& to : stages) {
      Peers<RealSide> peers({.tls = from}, {.tls = to, .is_for_nodes = true});
      peers.client->dial(peers.listener->address(), hello_of(2));
      REQUIRE(peers.side.until(
          [&] { return peers.calls.opened.size() + peers.calls.closed.size() > 0; }));
      if (peers.asked.empty()) {
        CHECK(peers.calls.closed.begin()->second.message.contains("TLS"));
        seen += '-';
        continue;
      }
      const Remote remote = peers.server->remote(peers.accepted);
      CHECK(remote.from.host == "127.0.0.1");
      CHECK(remote.is_node == remote.is_encrypted);
      seen += remote.is_encrypted ? 'E' : 'p';
    }
    seen += ' ';
  }
  CHECK(seen == "ppp- ppp- -EEE -EEE ");
}

TEST_CASE("TLS: frames of all sizes arrive in order, although the reader pauses") {
  TlsFiles files;
  const auto tls = node_in(TlsMode::require, files);
  Peers<RealSide> peers({.tls = tls}, {.tls = tls});
  const auto id = peers.connect();
  peers.served.when_frame = [&](ConnectionId from) { peers.server->pause_reading(from, true); };
  const std::vector<std::size_t> sizes = {8, 16360, 0, 65512, 8 << 20, 8, 70000, 4096, 1 << 20, 8};
  const auto fill = [](std::size_t i) { return static_cast<char>('a' + i); };
  for (std::size_t i = 0; i < sizes.size(); ++i)
    REQUIRE(peers.client->send(id, frame_of(i, sizes[i], fill(i))));
  for (std::size_t i = 0; i < sizes.size(); ++i) {
    REQUIRE(peers.side.until([&] { return peers.served.frames.size() == i + 1; }));
    CHECK((peers.served.frames[i].body == Bytes(sizes[i], fill(i))));
    peers.server->pause_reading(peers.accepted, false);
  }
  CHECK(peers.client->queued_bytes(id) == 0);
  peers.client->close(id);
  REQUIRE(peers.side.until([&] { return !peers.served.closed.empty(); }));
  CHECK(tls->status().refused == 0);
}

TEST_CASE("TLS: the frames of a turn share one record, and half a record survives the move") {
  TlsFiles files;
  const auto tls = node_in(TlsMode::require, files);
  Peers<RealSide> peers({}, {.tls = tls});
  RawClient raw(peers.listener->address());
  const auto session = tls->dial(peers.listener->address());
  raw.say(session->take_output());
  REQUIRE(peers.side.until(
      [&] { return session->decrypt(raw.hear()).empty() && session->is_established(); }));
  session->encrypt(wire::encode(hello_of(2)) + frame_of(1, 8));
  session->encrypt(frame_of(2, 800));
  const Bytes records = session->take_output();
  raw.say(records.substr(0, records.size() - 400));
  REQUIRE(peers.side.until([&] { return peers.served.frames.size() == 1; }));
  raw.say(records.substr(records.size() - 400));
  REQUIRE(peers.side.until([&] { return peers.served.frames.size() == 2; }));
  CHECK(session->decrypt(raw.hear()) == wire::encode(hello_of(1)));

  for (int i = 0; i < 100; ++i) REQUIRE(peers.server->send(peers.accepted, frame_of(1, 8)));
  Bytes heard;
  REQUIRE(peers.side.until([&] { return (heard += raw.hear()).size() > 3200; }));
  CHECK(heard.size() == 3200 + 22);
}

TEST_CASE("TLS: the loop and other doors go on while the handshakes of one door hang") {
  /// Holds up the thread that reports a failed handshake.
  struct SlowLog final : Log {
    void write(LogLevel, std::string_view, std::string_view) override {
      is_called = true;
      const std::scoped_lock wait(gate);
    }
    std::mutex gate;
    std::atomic<bool> is_called = false;
  } log;
  TlsFiles files;
  const auto tls = node_in(TlsMode::require, files, &log);
  Peers<RealSide> peers({.tls = tls}, {.tls = tls});
  const auto busy = peers.side
                        .listen(RealSide::any_address(), [](const GreetedSocket&) {},
                                {.half_open = 4, .tls = tls})
                        .value();
  const std::scoped_lock hold(log.gate);
  std::vector<RawClient> crowd;
  crowd.emplace_back(busy->address()).say("\x16 is not enough");
  REQUIRE(peers.side.until([&] { return log.is_called.load(); }));
  while (crowd.size() < 20)
    crowd.emplace_back(busy->address()).say(tls->dial(busy->address())->take_output());
  peers.connect();
  CHECK(busy->counters().crowded_out == 16);
}

TEST_CASE(
    "TLS: a slow handshake is closed, but a silent Redis client is served if it may be plain") {
  TlsFiles files;
  for (const TlsMode mode : {TlsMode::send, TlsMode::require}) {
    RealSide side;
    std::vector<GreetedSocket> served;
    const auto door =
        side.listen(RealSide::any_address(),
                    [&](GreetedSocket socket) { served.push_back(std::move(socket)); },
                    {.hello_timeout = std::chrono::seconds(1),
                     .foreign_refusal = [](const Error& why) { return why.message; },
                     .tls = node_in(mode, files)})
            .value();
    const RawClient silent(door->address());
    RawClient slow(door->address());
    slow.say("\x16\3");
    REQUIRE(side.until([&] { return slow.is_closed(); }));
    CHECK(served.size() == (mode == TlsMode::send ? 1 : 0));
    CHECK(served.size() + door->counters().silent == 2);
  }
}

}  // namespace
}  // namespace coterie::test
