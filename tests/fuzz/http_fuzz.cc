// Sends the input to the admin door's HTTP server over a socket pair. A request may reach the
// handler only if it keeps to the door's rules, and only such a request may succeed.

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "base/check.h"
#include "base/limits.h"
#include "node/ports/admin/http/http_socket.h"

namespace coterie::admin {
namespace {

std::string read_to_end(int socket) {
  std::string out;
  std::array<char, 4096> part{};
  while (true) {
    const auto size = ::recv(socket, part.data(), part.size(), 0);
    if (size <= 0) return out;
    out.append(part.data(), static_cast<std::size_t>(size));
  }
}

class FuzzedDoor {
 public:
  void visit(const std::uint8_t* data, std::size_t size) {
    std::array<int, 2> ends{};
    check(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) == 0, "the system has sockets");
    // Input that does not fit into the socket's buffer is left out.
    check(::send(ends[0], data, size, MSG_DONTWAIT) >= 0, "the request is sent");
    ::shutdown(ends[0], SHUT_WR);
    handled_ = 0;
    serve_(ends[1]);
    const std::string answer = read_to_end(ends[0]);
    ::close(ends[0]);
    check(answer.empty() || answer.starts_with("HTTP/1.1 "), "the answer is HTTP");
    check(handled_ == (answer.contains("HTTP/1.1 200 OK\r\n") ? 1 : 0),
          "a request succeeds exactly if the handler has run once");
    check(!answer.contains("\r\nContent-Range:"), "the answer is complete");
    check(answer.size() < 4096, "a request cannot make the answer long");
  }

 private:
  HttpAnswer handle(const HttpRequest& request) {
    ++handled_;
    auto headers = request.headers;
    check(rules_.check(headers["host"], headers["origin"]).has_value(), "the host rules hold");
    const auto most = request.path == data_path ? data_request_bytes : limits::admin_request_bytes;
    check(request.body.size() <= (request.is_post ? most : 0),
          "only POST has a body, and its size is limited");
    check(!request.is_encrypted && request.certificate_user.empty() && request.user.empty(),
          "the server takes no user from a plain request");
    return {.body = "{}"};
  }

  int handled_ = 0;
  HostRules rules_{{"node.example", "*.pods.example", "proxy.example:443"}};
  std::function<void(int)> serve_ =
      http_socket_server([this](const HttpRequest& request) { return handle(request); }, rules_);
};

}  // namespace
}  // namespace coterie::admin

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static coterie::admin::FuzzedDoor door;
  door.visit(data, size);
  return 0;
}
