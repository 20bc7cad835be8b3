#include "node/ports/admin/http/http_server.h"

#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstring>
#include <deque>
#include <map>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

// To keep compile times short, no header includes httplib.
#include <httplib.h>

#include "base/env/tls/blocking_socket.h"
#include "base/env/tls/tls.h"
#include "base/env/uv/uv_byte_streams.h"
#include "base/limits.h"
#include "base/limits/tls_limits.h"
#include "base/text/text.h"
#include "node/accounts/password_checks.h"
#include "node/ports/admin/api/documents.h"
#include "node/ports/admin/http/host_turns.h"
#include "node/ports/admin/http/http_socket.h"

namespace coterie::admin {
namespace {

/// This is void before httplib 0.15. Later it is a bool that says whether the task was taken.
using Enqueued = decltype(std::declval<httplib::TaskQueue&>().enqueue({}));

/// A thread pool with a bounded queue, unlike httplib's own pool. If the queue is full, the
/// accepting thread blocks, and new connections wait in the kernel's listen backlog.
class BoundedPool final : public httplib::TaskQueue {
 public:
  BoundedPool() {
    for (std::size_t i = 0; i < limits::admin_threads; ++i)
      threads_.emplace_back([this] { run(); });
  }

  Enqueued enqueue(std::function<void()> task) override {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return tasks_.size() < limits::admin_queue; });
    tasks_.push_back(std::move(task));
    changed_.notify_all();
    return static_cast<Enqueued>(true);
  }

  // Stops the pool after all queued tasks have run. They cannot be skipped, because each task
  // closes its own connection.
  void shutdown() override {
    {
      const std::scoped_lock lock(mutex_);
      is_stopping_ = true;
    }
    changed_.notify_all();
    for (auto& thread : threads_) thread.join();
  }

 private:
  void run() {
    std::unique_lock lock(mutex_);
    while (true) {
      changed_.wait(lock, [this] { return is_stopping_ || !tasks_.empty(); });
      if (tasks_.empty()) return;
      const auto task = std::move(tasks_.front());
      tasks_.pop_front();
      changed_.notify_all();
      lock.unlock();
      task();
      lock.lock();
    }
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<std::function<void()>> tasks_;
  bool is_stopping_ = false;
  std::vector<std::thread> threads_;
};

/// The maximum number of bytes that are read and discarded from an oversized request body. Without
/// this draining, a client that is still sending would miss the error response.
constexpr std::size_t thrown_away_most = 16 * limits::admin_request_bytes;

/// What the door knows about a connection before it reads the request.
struct Visitor {
  Remote remote;
  Result<void> admitted{};
  bool lacks_required_tls = false;  // it is admitted only as a local program
};

/// Returns the details of the connection that this thread is serving. They are thread-local because
/// httplib cannot pass them to handlers.
Visitor& current_visitor() {
  thread_local Visitor visitor;
  return visitor;
}

/// Serves HTTP and HTTPS on one port. Unlike plain httplib, it limits the total duration and size
/// of each request.
class BoundedServer final : public httplib::Server {
 public:
  explicit BoundedServer(std::shared_ptr<Tls> tls) : tls_(std::move(tls)) {}

  /// Call this after each bind. httplib listens with a backlog of 5. With that, a burst of
  /// connections would lose some, and their clients would try again only after a second.
  void widen_backlog() { (void)::listen(svr_sock_, SOMAXCONN); }

  /// Answers one request, and closes the socket.
  void serve(int descriptor, const Address& from) {
    BlockingSocket socket(descriptor, limits::admin_patience);
    socket.limit_time(limits::admin_request_time);
    socket.limit_bytes(limits::admin_header_bytes);
    if (greet(socket, from)) {
      HttpStream<httplib::Stream> stream(socket);
      const auto after_headers = [&socket](httplib::Request&) {
        socket.limit_bytes(2 * thrown_away_most);
      };
      answer_one(*this, stream, after_headers);
      socket.end_output();
    }
    close_with(FileDescriptor(descriptor), {});
  }

 private:
  /// httplib 0.18 also wants the addresses of both ends, which our handlers do not take from it.
  static void answer_one(auto& self, httplib::Stream& stream,
                         const std::function<void(httplib::Request&)>& after_headers) {
    bool is_closed = false;
    if constexpr (requires { self.process_request(stream, true, is_closed, after_headers); }) {
      self.process_request(stream, true, is_closed, after_headers);
    } else {
      self.process_request(stream, "", 0, "", 0, true, is_closed, after_headers);
    }
  }

  bool process_and_close_socket(int descriptor) override {
    const Address from = remote_address(descriptor);
    const auto task = [this, descriptor, from] {
      if (svr_sock_ == INVALID_SOCKET) return close_with(FileDescriptor(descriptor), {});
      serve(descriptor, from);
    };
    // Local programs, such as a proxy, are exempt from the limit on threads per host.
    if (from.host == local_address(descriptor).host) {
      task();
    } else if (!host_turns_.run(accounts::counted_host(from.host), task)) {
      close_with(FileDescriptor(descriptor), {});
    }
    return true;
  }

  /// Performs the TLS handshake if the client starts one. Returns false if the connection cannot be
  /// used for a request.
  bool greet(BlockingSocket& socket, const Address& from) {
    const auto first = socket.peek(limits::admin_silence);
    if (!first) return false;
    current_visitor() = {.remote = {.from = from}};
    if (!begins_tls(*first)) {
      if (tls_ == nullptr) return true;
      current_visitor().admitted = tls_->admit_plain(from, false);
      current_visitor().lacks_required_tls = !tls_->takes_plain();
      return true;
    }
    if (tls_ == nullptr) return false;
    const auto session = tls_->accept(from, false, "admin");
    if (!socket.start_tls(session, &handshake_turn_)) return false;
    current_visitor().remote = session->remote(from);
    return true;
  }

  std::shared_ptr<Tls> tls_;
  HostTurns host_turns_;
  std::mutex handshake_turn_;  // serializes TLS handshakes, so they use at most one core
};

/// Parses the query of a URL. httplib 0.11 would cut a value at each `=` in it.
std::map<std::string, std::string> query_parameters(std::string_view target) {
  const auto decoded = [](std::string_view text) {
    return httplib::detail::decode_url(std::string(text), true);
  };
  std::map<std::string, std::string> out;
  for (const std::string_view piece : pieces_of(cut_at(target, '?').second, '&')) {
    const auto [name, value] = cut_at(piece, '=');
    if (!name.empty()) out.emplace(decoded(name), decoded(value));
  }
  return out;
}

HttpRequest request_of(const httplib::Request& request) {
  HttpRequest out{.path = request.path, .parameters = query_parameters(request.target)};
  out.is_post = request.method == "POST";
  if (out.is_post) out.content_type = request.get_header_value("Content-Type");
  for (const auto& [name, value] : request.headers) out.headers.emplace(lower_case(name), value);
  const Remote& remote = current_visitor().remote;
  out.from = remote.from;
  out.is_encrypted = remote.is_encrypted;
  out.certificate_user = remote.certificate_user;
  return out;
}

void set_answer(httplib::Response& response, const HttpAnswer& answer) {
  response.status = answer.status;
  response.set_content(answer.body, answer.content_type);
  for (const auto& [name, value] : answer.headers) response.set_header(name, value);
}

void refuse(httplib::Response& response, int status, ErrorCode code, std::string words) {
  set_answer(response, {.status = status,
                        .body = error_document({.code = code, .message = std::move(words)})});
}

/// Reads the body of a POST request. If the body is too large or cannot be read, returns false and
/// writes the error to `response`. httplib's own size limit is not enough, because it checks only
/// the Content-Length header.
bool read_body(const httplib::Request& request, httplib::Response& response,
               const httplib::ContentReader& read, std::string& body) {
  const bool has_body =
      request.has_header("Content-Length") || request.has_header("Transfer-Encoding");
  // Skip multipart form data, because httplib would parse it instead of returning the raw bytes.
  // The admin door does not accept forms anyway.
  if (!has_body || request.is_multipart_form_data()) return true;
  const std::size_t most =
      request.path == data_path ? data_request_bytes : limits::admin_request_bytes;
  std::size_t bytes = 0;
  const bool was_read = read([&](const char* data, std::size_t size) {
    bytes += size;
    if (bytes <= most) body.append(data, size);
    return bytes <= std::max(most, thrown_away_most);
  });
  if (bytes > most) {
    refuse(response, 413, ErrorCode::too_large,
           "the request's body is larger than " + std::to_string(most) + " bytes");
    return false;
  }
  if (!was_read) {
    refuse(response, 400, ErrorCode::invalid_argument, "the request's body could not be read");
  }
  return was_read;
}

/// Restricts response compression to gzip. Otherwise httplib would prefer Brotli at its slowest
/// level, which costs a lot of CPU time on every refresh of the web console.
void avoid_brotli(httplib::Request& request) {
  const bool takes_gzip = request.get_header_value("Accept-Encoding").contains("gzip");
  request.headers.erase("Accept-Encoding");
  if (takes_gzip) request.set_header("Accept-Encoding", "gzip");
}

/// Returns the value of one header with this name. httplib's own getter would truncate the
/// value at a NUL byte.
std::string_view whole_header(const httplib::Request& request, const std::string& name) {
  const auto [first, end] = request.headers.equal_range(name);
  return first == end ? std::string_view() : std::string_view(first->second);
}

Result<void> check_encryption(const httplib::Request& request) {
  const Visitor& visitor = current_visitor();
  const bool has_password = lower_case(whole_header(request, "Authorization")).starts_with("basic");
  if (!visitor.admitted || !visitor.lacks_required_tls || !has_password) return visitor.admitted;
  return check_proxied_password(
      [&request](const std::string& name) { return whole_header(request, name); });
}

/// Refuses requests that must not reach a handler, before their body is read. Also removes the
/// Range header, which would make httplib send only a part of the answer. The const_cast for this
/// is safe, because httplib's own request object is not const.
httplib::Server::HandlerResponse screen(const HostRules& rules, const httplib::Request& request,
                                        httplib::Response& response) {
  const_cast<httplib::Request&>(request).ranges.clear();
  // httplib 0.11 drops empty headers, and 0.18 keeps them.
  std::erase_if(const_cast<httplib::Request&>(request).headers,
                [](const auto& header) { return header.second.empty(); });
  avoid_brotli(const_cast<httplib::Request&>(request));
  const auto fine = rules.check(whole_header(request, "Host"), whole_header(request, "Origin"));
  if (const auto admitted = check_encryption(request); !admitted) {
    refuse(response, admitted.error().code == ErrorCode::forbidden ? 403 : 400,
           admitted.error().code, admitted.error().message);
  } else if (request.get_header_value_count("Host") > 1) {
    refuse(response, 400, ErrorCode::invalid_argument, "the request has several Host headers");
  } else if (request.get_header_value_count("Origin") > 1) {
    refuse(response, 400, ErrorCode::invalid_argument, "the request has several Origin headers");
  } else if (!fine) {
    refuse(response, 403, fine.error().code, fine.error().message);
  } else if (request.method != "GET" && request.method != "HEAD" && request.method != "POST") {
    refuse(response, 405, ErrorCode::invalid_argument, "the admin port accepts only GET and POST");
  } else {
    return httplib::Server::HandlerResponse::Unhandled;
  }
  return httplib::Server::HandlerResponse::Handled;
}

void add_handlers(httplib::Server& http, const HttpServer::Handler& handler,
                  const HostRules& rules) {
  using httplib::Request;
  using httplib::Response;
  const auto get = [handler](const Request& request, Response& response) {
    set_answer(response, handler(request_of(request)));
  };
  http.set_pre_routing_handler([rules](const Request& request, Response& response) {
    return screen(rules, request, response);
  });
  http.Get(".*", get);
  http.Post(".*", [handler](const Request& request, Response& response,
                            const httplib::ContentReader& read) {
    HttpRequest order = request_of(request);
    if (read_body(request, response, read, order.body)) set_answer(response, handler(order));
  });
  http.set_error_handler([rules, get](const Request& request, Response& response) {
    // Error responses with a body come from our own code and are left unchanged. Those without a
    // body come from httplib.
    if (!response.body.empty()) return;
    if (response.status == 416 && request.method != "POST") {
      // httplib has rejected the request because of its Range header. The admin door ignores this
      // header, so serve the request anyway.
      using Screened = httplib::Server::HandlerResponse;
      if (screen(rules, request, response) == Screened::Unhandled) get(request, response);
      return;
    }
    // Clear the parsed Range header, or httplib would repeat the error body for each range.
    const_cast<Request&>(request).ranges.clear();
    refuse(response, response.status, ErrorCode::invalid_argument,
           "the admin port does not understand this request");
  });
}

/// Lets a restarted node bind its address again immediately. Replaces httplib's default,
/// SO_REUSEPORT, with which two nodes could listen on the same port and each get some of the
/// requests.
void set_socket_options(int socket) {
  const int yes = 1;
  (void)::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
}

}  // namespace

std::function<void(int)> http_socket_server(const HttpServer::Handler& handler,
                                            const HostRules& rules) {
  const auto server = std::make_shared<BoundedServer>(nullptr);
  add_handlers(*server, handler, rules);
  return [server](int socket) { server->serve(socket, {}); };
}

struct HttpServer::Server {
  explicit Server(std::shared_ptr<Tls> tls) : http(std::move(tls)) {}

  BoundedServer http;
  std::atomic<bool> is_stopping = false;
  std::atomic<bool> has_ended = false;
  std::thread thread;

  /// Serves until the door is closed. httplib closes its listening socket if accept() runs out of
  /// file descriptors or memory; this function then opens a new socket.
  void serve(const Address& bound) {
    bool is_bound = true;
    while (!is_stopping) {
      if (is_bound) http.listen_after_bind();
      if (is_stopping) break;
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
      http.stop();  // after a failure, httplib 0.18 binds again only after this call
      is_bound = http.bind_to_port(bound.host, bound.port);
      if (is_bound) http.widen_backlog();
    }
    has_ended = true;
  }
};

/// Waits until the server is running. Before that, httplib's stop() would have no effect.
void HttpServer::wait_until_running(const Server& server) {
  while (!server.http.is_running() && !server.has_ended) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

HttpServer::HttpServer(std::unique_ptr<Server> server, Address address)
    : server_(std::move(server)), address_(std::move(address)) {}

HttpServer::~HttpServer() {
  server_->is_stopping = true;
  wait_until_running(*server_);
  server_->http.stop();
  server_->thread.join();
}

Result<std::unique_ptr<HttpServer>> HttpServer::open(const Address& address, const Handler& handler,
                                                     const HostRules& rules,
                                                     std::shared_ptr<Tls> tls) {
  auto server = std::make_unique<Server>(std::move(tls));
  auto& http = server->http;
  http.new_task_queue = [] { return new BoundedPool; };
  http.set_socket_options(set_socket_options);
  http.set_tcp_nodelay(true);
  add_handlers(http, handler, rules);
  errno = 0;
  Address bound = address;
  bool is_bound = false;
  if (address.port == 0) {
    const int port = http.bind_to_any_port(address.host);
    is_bound = port > 0;
    if (is_bound) bound.port = static_cast<std::uint16_t>(port);
  } else {
    is_bound = http.bind_to_port(address.host, address.port);
  }
  if (!is_bound) {
    const std::string why = errno == 0 ? "this path does not exist" : std::strerror(errno);
    return fail(ErrorCode::io, "listen.admin: cannot listen on " + address.text() + ": " + why +
                                   "; stop the process that uses this address, or set another one");
  }
  http.widen_backlog();
  server->thread = std::thread([serving = server.get(), bound] { serving->serve(bound); });
  wait_until_running(*server);
  return std::unique_ptr<HttpServer>(new HttpServer(std::move(server), std::move(bound)));
}

}  // namespace coterie::admin
