#include "tools/cluster_admin/fetch.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

// This is the only file in this folder that includes httplib.h.
#include <httplib.h>
#include <nlohmann/json.hpp>

#include "base/env/posix/system.h"
#include "base/env/tls/blocking_socket.h"
#include "base/env/tls/tls.h"
#include "base/text/text.h"

namespace coterie::admin_tool {
namespace {

constexpr auto connect_patience = std::chrono::seconds(2);
// How long to wait for an answer. An admin door answers within this time, even if it has to wait
// for its node's event loops.
constexpr auto answer_patience = std::chrono::seconds(5);
// How long to wait for the answer to an order. A node answers within limits::admin_order_patience,
// which is shorter.
constexpr auto decision_patience = std::chrono::seconds(20);
constexpr std::size_t doors_at_a_time = 16;

/// Converts an httplib error into an Error that explains why no answer came. If the connection was
/// never established, the Error also says that the request was not executed.
Error failure_of(httplib::Error error, bool is_in_time) {
  switch (error) {
    case httplib::Error::Connection:
      return {.code = ErrorCode::unavailable,
              .message = "no program listens there, or the host does not exist"};
    case httplib::Error::ConnectionTimeout:
      return {.code = ErrorCode::unavailable, .message = "the connection attempt got no answer"};
    case httplib::Error::Unknown:  // the TLS handshake has not finished
    case httplib::Error::Read:
      return {.code = ErrorCode::unknown_outcome,
              .message = is_in_time
                             ? "it closed the connection without an HTTP answer; this may be "
                               "another port of the node, for clients or other nodes"
                             : "it accepted the connection, but did not answer in time"};
    case httplib::Error::Write:
      return {.code = ErrorCode::unknown_outcome,
              .message = "it closed the connection before the request was sent"};
    default:
      return {.code = ErrorCode::unknown_outcome, .message = httplib::to_string(error)};
  }
}

/// An HTTP client that makes the same TLS checks as the SDK.
class DoorClient final : public httplib::ClientImpl {
 public:
  DoorClient(const tool::Access& access, const Address& door, Duration wait)
      : ClientImpl(door.host, door.port), tls_(access.public_ports_tls), door_(door), wait_(wait) {
    set_connection_timeout(std::min<Duration>(connect_patience, wait));
    set_tcp_nodelay(true);
  }

  /// Returns the TLS error of the last request, or nullopt if there was none.
  [[nodiscard]] std::optional<Error> tls_error() const {
    if (session_ == nullptr || session_->failure().empty()) return std::nullopt;
    return Error{
        .code = session_->is_established() ? ErrorCode::unknown_outcome : ErrorCode::unavailable,
        .message = "TLS failed: " + session_->failure()};
  }

 private:
  bool process_socket(const Socket& connected,
                      std::function<bool(httplib::Stream&)> exchange) override {
    BlockingSocket channel(connected.sock, wait_);
    if (tls_ != nullptr) {
      session_ = tls_->dial(door_);
      if (!channel.start_tls(session_)) return false;
    }
    HttpStream<httplib::Stream> stream(channel);
    return exchange(stream);
  }

  std::shared_ptr<Tls> tls_;
  Address door_;
  Duration wait_;
  std::shared_ptr<TlsSession> session_;
};

bool is_health_check(const std::string& path) {
  return path == "/livez" || path == "/healthz";
}

HttpRequest post_of(const std::string& path, const std::string& document) {
  return {.method = "POST",
          .path = path,
          .headers = {{"Content-Type", "application/json"}},
          .body = document};
}

/// A health check carries no password.
Result<Fetched> send_request(const tool::Access& access, Duration patience, const Address& door,
                             const HttpRequest& request) {
  try {
    DoorClient http(access, door, patience);
    if (!access.account.user.empty() && !is_health_check(request.path))
      http.set_basic_auth(access.account.user, access.account.password);
    const auto send = [&](httplib::Headers headers) {
      httplib::Request sent;
      sent.method = request.method;
      sent.path = request.path;
      sent.headers = std::move(headers);
      sent.headers.insert(request.headers.begin(), request.headers.end());
      sent.body = request.body;
      return http.send(sent);
    };
    const WallTime before = SystemClock().wall_now();
    auto answer = send({});
    // An admin door refuses requests with an unknown Host header, so that malicious web pages
    // cannot reach it through a browser (DNS rebinding). Here the user supplied the host name, so
    // it is safe to retry with "Host: localhost".
    if (answer && answer->status == 403 && !answer->body.contains("\"forbidden\"")) {
      answer = send({{"Host", "localhost"}});
    }
    const auto taken = SystemClock().wall_now() - before;
    if (!answer) {
      return std::unexpected(
          http.tls_error().value_or(failure_of(answer.error(), taken < patience)));
    }
    Fetched out{.status = answer->status, .body = answer->body, .at = before + taken / 2};
    for (const auto& [header, value] : answer->headers) out.headers[lower_case(header)] = value;
    return out;
  } catch (const std::exception& error) {
    return fail(ErrorCode::unavailable, error.what());
  }
}

/// Checks without a password that a node of the cluster answers at this address.
Result<void> check_node_at(const tool::Access& access, Duration timeout, const Address& address) {
  // Early releases have no /livez.
  for (const char* path : {"/livez", "/healthz"}) {
    const auto answer = send_request(access, timeout, address, {.path = path});
    if (!answer) return fail(ErrorCode::unavailable, answer.error().message);
    const auto document = nlohmann::json::parse(answer->body, nullptr, false);
    if (!document.contains("node") || !document.at("node").is_string()) continue;
    if (access.node_ids.contains(document.at("node").get<std::string>())) return {};
    break;
  }
  return fail(ErrorCode::unavailable,
              "no node of this cluster answers there, so the password was not sent; check "
              "advertise.admin");
}

template <class Ask>
std::vector<Result<Fetched>> ask_all(const std::vector<Address>& doors, const Ask& ask) {
  std::vector<Result<Fetched>> out(doors.size(), fail(ErrorCode::unavailable, "not asked"));
  std::atomic<std::size_t> next = 0;
  const auto work = [&] {
    for (auto i = next++; i < doors.size(); i = next++) out[i] = ask(doors[i]);
  };
  std::vector<std::thread> threads;
  for (std::size_t i = 0; i < std::min(doors.size(), doors_at_a_time); ++i) {
    threads.emplace_back(work);
  }
  for (auto& thread : threads) thread.join();
  return out;
}

}  // namespace

tool::Access with_advertised_nodes(tool::Access access, const std::string& asked,
                                   const std::string& document) {
  const auto all = nlohmann::json::parse(document);
  const auto named = Address::parse(asked);
  for (const auto& node : all.at("nodes")) {
    access.node_ids.insert(node.at("id").get<std::string>());
    const auto& text = node.at("addresses").at("admin");
    const auto address = Address::parse(text.is_string() ? text.get<std::string>() : "");
    if (address && !(named && *address == *named)) access.advertised.insert(*address);
  }
  return access;
}

Result<Fetched> send_http(const tool::Access& access, const Address& address,
                          const HttpRequest& request, Duration timeout) {
  if (!access.account.user.empty() && !is_health_check(request.path) &&
      access.advertised.contains(address)) {
    if (auto ours = check_node_at(access, timeout, address); !ours)
      return std::unexpected(std::move(ours.error()));
  }
  return send_request(access, timeout, address, request);
}

Result<Fetched> fetch(const tool::Access& access, const Address& door, const std::string& path) {
  return send_http(access, door, {.path = path}, answer_patience);
}

std::vector<Result<Fetched>> fetch_all(const tool::Access& access,
                                       const std::vector<Address>& doors, const std::string& path,
                                       Duration timeout) {
  return ask_all(
      doors, [&](const Address& door) { return send_http(access, door, {.path = path}, timeout); });
}

std::vector<Result<Fetched>> post_all(const tool::Access& access, const std::vector<Address>& doors,
                                      const std::string& path, const std::string& document) {
  return ask_all(doors, [&](const Address& door) {
    return send_http(access, door, post_of(path, document), answer_patience);
  });
}

Result<Fetched> post_patiently(const tool::Access& access, const Address& door,
                               const std::string& path, const std::string& document) {
  return send_http(access, door, post_of(path, document), decision_patience);
}

}  // namespace coterie::admin_tool
