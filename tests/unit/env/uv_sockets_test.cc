#include "tests/unit/env/peers.h"
#include "tests/unit/env/raw_client.h"

// Tests of input that no correct peer sends, but that a real socket may receive.
namespace coterie::test {

using namespace std::chrono_literals;

TEST_CASE("listener: a first frame that is no hello closes and is counted") {
  Bytes version_9 = wire::encode(wire::Hello{.version = 9, .version_oldest = 9, .build = {}});
  Bytes long_hello = frame_of(1, 8000);
  wire::encode_header({.kind = wire::Kind::hello, .body_bytes = 8000}, long_hello.data());
  Bytes empty_hello = frame_of(1, 64, '\xff');
  wire::encode_header({.kind = wire::Kind::hello, .body_bytes = 64}, empty_hello.data());
  for (const Bytes& bytes : {Bytes(24, 'g'), Bytes("GET / HTTP/1.1\r\nHost: here\r\n\r\n"),
                             frame_of(1, 8), long_hello.substr(0, 24), empty_hello, version_9}) {
    Peers<RealSide> peers;
    RawClient client(peers.listener->address());
    client.say(bytes);
    REQUIRE(peers.side.until([&] { return peers.listener->counters().malformed == 1; }));
    CHECK(peers.side.until([&] { return client.is_closed(); }));
    CHECK(peers.asked.empty());
    CHECK(peers.listener->counters().accepted == 1);
    peers.connect();  // other clients are still served
    CHECK(peers.listener->counters().greeted == 1);
  }
}

TEST_CASE("listener: a hello of an unknown version is answered with words") {
  Peers<RealSide> peers;
  RawClient client(peers.listener->address());
  client.say(wire::encode(wire::Hello{.version = 9, .version_oldest = 9, .build = {}}));
  Bytes heard;
  REQUIRE(peers.side.until([&] {
    heard += client.hear();
    return heard.size() > wire::header_bytes;
  }));
  CHECK(wire::decode_header(heard)->kind == wire::Kind::error);
  const auto why = wire::decode<wire::ErrorReply>(BytesView(heard).substr(wire::header_bytes));
  REQUIRE(why.has_value());
  CHECK(why->code == ErrorCode::unsupported_version);
}

TEST_CASE("listener: a hello in single bytes, with frames right behind it") {
  Peers<RealSide> peers;
  RawClient client(peers.listener->address());
  const Bytes hello = wire::encode(hello_of(5));
  for (std::size_t i = 0; i + 1 < hello.size(); ++i) {
    client.say(BytesView(hello).substr(i, 1));
    if (i % 16 == 0) peers.side.loop().turn(1ms);
  }
  CHECK(peers.asked.empty());
  const Bytes cut = frame_of(3, 32);
  client.say(hello.substr(hello.size() - 1) + frame_of(1, 8) + frame_of(2, 16) + cut.substr(0, 30));
  REQUIRE(peers.side.until([&] { return peers.served.frames.size() == 2; }));
  CHECK(peers.served.opened.size() == 1);
  client.say(cut.substr(30));
  REQUIRE(peers.side.until([&] { return peers.served.frames.size() == 3; }));
  CHECK(peers.served.frames[2].header.request_id == 3);
}

TEST_CASE("listener: who says nothing is closed, who leaves is forgotten") {
  Peers<RealSide> peers({}, {.hello_timeout = 30ms});
  RawClient silent(peers.listener->address());
  RawClient half(peers.listener->address());
  half.say(wire::encode(hello_of(5)).substr(0, 40));
  RawClient leaving(peers.listener->address());
  leaving.close();
  REQUIRE(peers.side.until([&] { return peers.listener->counters().silent == 2; }));
  CHECK(peers.side.until([&] { return silent.is_closed() && half.is_closed(); }));
  CHECK(peers.side.until([&] { return peers.listener->counters().gone == 1; }));
  CHECK(peers.asked.empty());
}

TEST_CASE("listener: half-open connections are bounded, and the oldest go") {
  Peers<RealSide> peers({}, {.half_open = 3});
  std::vector<std::unique_ptr<RawClient>> clients;
  for (int i = 0; i < 5; ++i) {
    clients.push_back(std::make_unique<RawClient>(peers.listener->address()));
  }
  REQUIRE(peers.side.until([&] { return peers.listener->counters().crowded_out == 2; }));
  CHECK(peers.side.until([&] { return clients[0]->is_closed() && clients[1]->is_closed(); }));
  CHECK_FALSE(clients[4]->is_closed());
  peers.connect();
}

TEST_CASE("listener: an accept() that fails is made again after a pause") {
  static int refusals;
  static int calls;
  static int number;
  for (const int why : {EMFILE, ENFILE, ENOBUFS, ENOMEM, EPERM, ECONNABORTED, EINTR}) {
    CAPTURE(why);
    number = why;
    refusals = 3;
    calls = 0;
    Peers<RealSide> peers({}, {.accept_pause = 5ms, .accept = [](int socket) {
                                 ++calls;
                                 if (refusals == 0) {
                                   return ::accept4(socket, nullptr, nullptr, SOCK_NONBLOCK);
                                 }
                                 --refusals;
                                 errno = number;
                                 return -1;
                               }});
    peers.connect();
    const bool is_common = why == ECONNABORTED || why == EINTR;
    CHECK(peers.listener->counters().failed == (is_common ? 0 : 3));
    CHECK(peers.listener->counters().greeted == 1);
    CHECK(calls < 10);
  }
}

TEST_CASE("listener: descriptors are kept for others; silent connections make room for new ones") {
  const int open = FileDescriptor(::dup(0)).get();
  Peers<RealSide> peers({}, {.descriptors = open + 40});
  std::vector<std::unique_ptr<RawClient>> clients;
  const auto connect_until = [&](const std::uint64_t& count, bool says_hello) {
    const std::size_t most = clients.size() + 60;
    while (count == 0 && clients.size() < most) {
      const auto before = peers.listener->counters().accepted + peers.listener->counters().refused;
      clients.push_back(std::make_unique<RawClient>(peers.listener->address()));
      if (says_hello) clients.back()->say(wire::encode(hello_of(5)));
      REQUIRE(peers.side.until([&] {
        return peers.listener->counters().accepted + peers.listener->counters().refused > before;
      }));
      peers.side.loop().turn(0ms);
    }
    REQUIRE(count > 0);
  };
  connect_until(peers.listener->counters().crowded_out, false);
  CHECK(peers.listener->counters().refused == 0);
  CHECK(peers.side.until([&] { return clients.front()->is_closed(); }));
  CHECK_FALSE(clients.back()->is_closed());
  connect_until(peers.listener->counters().refused, true);
  CHECK(peers.listener->counters().greeted > 10);
  Bytes heard;
  REQUIRE(peers.side.until([&] {
    heard += clients.back()->hear();
    return heard.size() > wire::header_bytes;
  }));
  const auto why = wire::decode<wire::ErrorReply>(BytesView(heard).substr(wire::header_bytes));
  REQUIRE(why.has_value());
  CHECK(why->code == ErrorCode::overloaded);
}

TEST_CASE("listener: its end closes those that have not said hello") {
  Peers<RealSide> peers;
  RawClient client(peers.listener->address());
  REQUIRE(peers.side.until([&] { return peers.listener->counters().accepted == 1; }));
  peers.listener.reset();
  CHECK(peers.side.until([&] { return client.is_closed(); }));
}

TEST_CASE("listener: addresses that cannot be had") {
  RealSide side;
  for (const Address& address :
       {Address{.host = "192.0.2.1", .port = 0}, Address{.host = "some.name", .port = 1}}) {
    const auto listener = side.listen(address, [](GreetedSocket) {});
    REQUIRE_FALSE(listener.has_value());
    CHECK(listener.error().message.find(address.text()) != std::string::npos);
  }
}

TEST_CASE("transport: half a frame and then the end") {
  Peers<RealSide> peers;
  RawClient client(peers.listener->address());
  client.say(wire::encode(hello_of(5)) + frame_of(1, 1000).substr(0, 500));
  REQUIRE(peers.side.until([&] { return peers.served.opened.size() == 1; }));
  client.close();
  REQUIRE(peers.side.until([&] { return peers.served.closed.size() == 1; }));
  CHECK(peers.served.frames.empty());
  const Error& why = peers.served.closed.begin()->second;
  CHECK(why.code == ErrorCode::closed);
  CHECK(why.message.find("middle of a message") != std::string::npos);
}

TEST_CASE("transport: dialling what is no Coterie, or says no hello") {
  struct Sample {
    Bytes bytes;
    ErrorCode code;
    bool is_malformed;
  };
  for (const Sample& sample :
       {Sample{"220 mail.example ESMTP ready here\r\n", ErrorCode::corrupt, true},
        Sample{frame_of(1, 8), ErrorCode::corrupt, true},
        Sample{wire::encode(wire::Hello{.version = 9, .version_oldest = 9, .build = {}}),
               ErrorCode::unsupported_version, true},
        Sample{"", ErrorCode::closed, false}}) {
    RealSide side;
    Recorder calls;
    auto transport = side.make_transport(calls, {.hello_timeout = 50ms});
    RawServer server;
    const ConnectionId id = transport->dial(server.address(), hello_of(2));
    const FileDescriptor guest = server.accept_and_say(sample.bytes);
    REQUIRE(side.until([&] { return calls.closed.contains(id); }));
    CHECK(calls.closed.at(id).code == sample.code);
    CHECK(calls.closed.at(id).message.find(server.address().text()) != std::string::npos);
    CHECK(transport->counters().frames_malformed == (sample.is_malformed ? 1 : 0));
    CHECK(transport->counters().dials_failed == 1);
    CHECK(calls.opened.empty());
  }
}

TEST_CASE("transport: a name is resolved, and its addresses are tried in turn") {
  // The server listens only on 127.0.0.1, but "localhost" may mean ::1 first.
  Peers<RealSide> peers;
  const ConnectionId id = peers.client->dial(
      {.host = "localhost", .port = peers.listener->address().port}, hello_of(2));
  REQUIRE(peers.side.until([&] { return peers.calls.opened.size() == 1; }));
  CHECK(peers.calls.opened[0] == id);
  const ConnectionId nowhere =
      peers.client->dial({.host = "no-such-host.invalid", .port = 1}, hello_of(2));
  REQUIRE(peers.side.until([&] { return peers.calls.closed.contains(nowhere); }));
  CHECK(peers.calls.closed.at(nowhere).message.find("no-such-host.invalid") != std::string::npos);
}

TEST_CASE("transport: its end in every state leaves nothing behind") {
  for (int turns = 0; turns < 8; ++turns) {
    Peers<RealSide> peers;
    const ConnectionId id = peers.client->dial(peers.listener->address(), hello_of(2));
    static_cast<void>(peers.client->dial({.host = "localhost", .port = 9}, hello_of(2)));
    CHECK(peers.client->send(id, frame_of(1, 4 << 20)));
    for (int i = 0; i < turns; ++i) peers.side.loop().turn(1ms);
    const std::size_t closed = peers.calls.closed.size();
    peers.client.reset();
    peers.server.reset();
    peers.listener.reset();
    peers.side.loop().turn(1ms);
    CHECK(peers.calls.closed.size() == closed);
  }
}

TEST_CASE("transport: writing to one that has reset is an error, not a signal") {
  Peers<RealSide> peers;
  auto client = std::make_unique<RawClient>(peers.listener->address());
  client->say(wire::encode(hello_of(5)));
  REQUIRE(peers.side.until([&] { return peers.served.opened.size() == 1; }));
  client.reset();
  peers.server->pause_reading(peers.accepted, true);  // then only a write can notice the loss
  CHECK(peers.side.until([&] {
    static_cast<void>(peers.server->send(peers.accepted, frame_of(1, 64 << 10)));
    return peers.served.closed.contains(peers.accepted);
  }));
  CHECK(peers.served.closed.at(peers.accepted).code == ErrorCode::closed);
}

TEST_CASE("transport: a frame is kept, and counts as queued, until all of it has left") {
  Peers<RealSide> peers;
  const ConnectionId id = peers.connect();
  peers.server->pause_reading(peers.accepted, true);
  const Bytes frame = frame_of(1, 30 << 20);  // too large for the buffers of the operating system
  REQUIRE(peers.client->send(id, Bytes(frame)));
  CHECK(peers.client->queued_bytes(id) == frame.size());
  peers.server->pause_reading(peers.accepted, false);
  REQUIRE(peers.side.until([&] { return peers.served.frames.size() == 1; }));
  CHECK(peers.side.until([&] { return peers.client->queued_bytes(id) == 0; }));
}

}  // namespace coterie::test
