#include "bench/protocols/wire_session.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "bench/machine/socket_pairs.h"

namespace coterie::bench {
namespace {

/// A session of CouchDB's protocol. The test plays the server, and record 0 is loaded.
class SessionAndServer final : public SessionListener {
 public:
  /// Returns the outcome of connecting. Unless `is_listening`, the port refuses connections.
  Result<void> connect(const std::string& host, bool is_listening = true, std::size_t pool = 1) {
    sockaddr_in address{};
    socklen_t size = sizeof address;
    REQUIRE(::getsockname(listener_.get(), reinterpret_cast<sockaddr*>(&address), &size) == 0);
    if (is_listening) REQUIRE(::listen(listener_.get(), 8) == 0);
    session_ = wire_sessions({.servers = {{.host = host, .port = ntohs(address.sin_port)}},
                              .make_protocol = couch_protocol,
                              .route = {},
                              .pool = pool,
                              .has_revisions = true},
                             space)(loop_, *this, 0);
    std::optional<Result<void>> ready;
    session_->when_ready([&ready](const Result<void>& result) { ready = result; });
    turn_until([&ready] { return ready.has_value(); });
    while (*ready && sockets.size() < pool) {
      sockets.emplace_back(::accept(listener_.get(), nullptr, nullptr));
    }
    return *ready;
  }

  void perform(Kind kind, std::uint64_t record) {
    session_->perform(
        {.session = 0, .operation = {.kind = kind, .record = record}, .begun = {}, .asked = {}});
    session_->flush();
  }

  std::string request_at(std::size_t socket) {
    std::array<char, 1024> buffer{};
    REQUIRE(::recv(sockets[socket].get(), buffer.data(), buffer.size() - 1, 0) > 0);
    return buffer.data();
  }

  /// Sends a response, and returns the error that the session reports for it.
  std::optional<ErrorCode> respond(const std::string& head) {
    const std::string response = "HTTP/1.1 " + head + "\r\n\r\n";
    REQUIRE(write_all(sockets[0].get(), response.data(), response.size()));
    return next_outcome();
  }

  std::optional<ErrorCode> next_outcome() {
    const std::size_t before = outcomes_.size();
    turn_until([&] { return outcomes_.size() > before; });
    return outcomes_.back();
  }

  Bytes next_value() override { return "v"; }
  void on_answered(const Flight&, bool) override { outcomes_.emplace_back(); }
  void on_failed(const Flight&, const Error& error) override { outcomes_.emplace_back(error.code); }
  void follow_up(const Flight& flight, Kind kind) override {
    perform(kind, flight.operation.record);
  }

  KeySpace space{"b", "k", 1};
  std::vector<FileDescriptor> sockets;

 private:
  void turn_until(const std::function<bool()>& is_done) {
    for (int turns = 0; turns < 300 && !is_done(); ++turns) {
      loop_.turn(std::chrono::milliseconds(100));
    }
    REQUIRE(is_done());
  }

  FileDescriptor listener_ = bound_on_loopback(SOCK_STREAM, 0);
  UvLoop loop_;
  std::unique_ptr<Session> session_;
  std::vector<std::optional<ErrorCode>> outcomes_;
};

}  // namespace

TEST_CASE("an insert that fails does not keep later records from being read") {
  SessionAndServer test;
  REQUIRE(test.connect("127.0.0.1"));
  test.perform(Kind::insert, test.space.insert());
  CHECK(test.respond("500 No") == ErrorCode::refused);
  CHECK(test.space.readable() == 2);
  test.perform(Kind::insert, test.space.insert());
  test.sockets.clear();
  CHECK(test.next_outcome() == ErrorCode::unavailable);
  CHECK(test.space.readable() == 3);
}

TEST_CASE("a session that cannot connect names the cause") {
  const auto named = SessionAndServer().connect("localhost");
  REQUIRE_FALSE(named);
  CHECK(named.error().code == ErrorCode::unavailable);  // coterie-bench exits with 5
  CHECK(named.error().message.contains("IPv4 address"));
  const auto refused = SessionAndServer().connect("127.0.0.1", false);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().message.contains("Connection refused"));
}

TEST_CASE("a write names the last revision, which is read again after a conflict") {
  SessionAndServer test;
  REQUIRE(test.connect("127.0.0.1"));
  test.perform(Kind::update, 0);
  CHECK_FALSE(test.request_at(0).contains("If-Match"));
  CHECK_FALSE(test.respond("201 Created\r\nETag: \"1-a\""));
  test.perform(Kind::update, 0);
  CHECK(test.request_at(0).contains("If-Match: 1-a\r\n"));
  CHECK(test.respond("409 Conflict") == ErrorCode::condition_failed);
  CHECK(test.request_at(0).starts_with("GET "));
  CHECK_FALSE(test.respond("200 OK\r\nETag: \"2-b\""));
  test.perform(Kind::update, 0);
  CHECK(test.request_at(0).contains("If-Match: 2-b\r\n"));
}

TEST_CASE("a pool has one operation in progress on each connection") {
  SessionAndServer test;
  REQUIRE(test.connect("127.0.0.1", true, 3));
  for (std::size_t i = 0; i < 3; ++i) test.perform(Kind::read, 0);
  for (std::size_t i = 0; i < 3; ++i) {
    const std::string request = test.request_at(i);
    REQUIRE(request.rfind("GET ") == 0);
  }
}

}  // namespace coterie::bench
