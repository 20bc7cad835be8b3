#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/address.h"
#include "base/error.h"
#include "node/config/host_rules.h"

namespace coterie {
class Tls;
}

namespace coterie::accounts {
struct User;
class Visitor;
}  // namespace coterie::accounts

namespace coterie::admin {

/// Returns true if the user may see this partition key. An empty key stands for the whole bucket.
using MayRead = std::function<bool(std::string_view bucket, std::string_view partition_key)>;

/// A POST to this path may carry a value of the usual maximum size in base64, so its body has a
/// limit of its own.
inline constexpr std::string_view data_path = "/v1/data";
inline constexpr std::size_t data_request_bytes = 3U << 19;

struct HttpRequest {
  std::string path;
  // The URL's query parameters. If a name occurs more than once, its first value is used.
  std::map<std::string, std::string> parameters;
  bool is_post = false;
  // The Content-Type header and the body, both set only for POST. The body is at most
  // limits::admin_request_bytes long, or data_request_bytes.
  std::string content_type;
  std::string body;
  std::map<std::string, std::string> headers;  // the HTTP headers, by their lower-case names
  Address from;
  bool is_encrypted = false;
  std::string certificate_user;  // the user that the client's verified certificate names, if any
  std::string user;              // the user who has logged in, if any
  MayRead may_read = [](std::string_view, std::string_view) { return true; };
  // The user with the grants, and the connection's log-in. Both are null if nothing is checked.
  const accounts::User* account = nullptr;
  const accounts::Visitor* visitor = nullptr;
};

struct HttpAnswer {
  int status = 200;
  std::string content_type = "application/json";
  std::string body;
  std::map<std::string, std::string> headers = {};
};

/// An HTTP server for GET and POST, with its own threads. Each connection is closed after one
/// request. If all threads are busy and the short queue is full, further connections wait in the
/// kernel. Range headers are ignored, so answers are always complete. Only this class uses
/// cpp-httplib.
class HttpServer {
 public:
  /// Answers a request. Several of the door's threads may call it at the same time. It must not
  /// throw, and must return within seconds.
  using Handler = std::function<HttpAnswer(const HttpRequest&)>;

  /// Starts listening on `address`; with port 0, the system chooses a free port. If `tls` is set,
  /// the door serves HTTPS. Requests that `rules` reject never reach the handler. If listening
  /// fails, returns an `io` error that explains the cause and how to fix it.
  [[nodiscard]] static Result<std::unique_ptr<HttpServer>> open(
      const Address& address, const Handler& handler, const HostRules& rules = HostRules(),
      std::shared_ptr<Tls> tls = {});
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;
  /// Closes the door, after the requests in progress have been answered.
  ~HttpServer();

  [[nodiscard]] const Address& address() const { return address_; }

 private:
  struct Server;
  static void wait_until_running(const Server& server);
  HttpServer(std::unique_ptr<Server> server, Address address);

  std::unique_ptr<Server> server_;
  Address address_;
};

}  // namespace coterie::admin
