#include "client/admin_tool/fetch.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <thread>

// This is the only file in this folder that includes httplib.h.
#include <httplib.h>

namespace coterie::admin_tool {
namespace {

constexpr auto connect_patience = std::chrono::seconds(2);
// How long to wait for an answer. An admin door answers within this time, even if it has to wait
// for its node's event loops.
constexpr auto answer_patience = std::chrono::seconds(5);
// How long to wait for an answer if many nodes are asked. This time is shorter, so that a node that
// hangs does not delay the answers of the others for long.
constexpr auto answer_patience_of_many = std::chrono::seconds(2);
// How long to wait for the answer to an order. A node answers within limits::admin_order_patience,
// which is shorter.
constexpr auto decision_patience = std::chrono::seconds(20);
constexpr std::size_t doors_at_a_time = 16;

WallTime wall_now() {
  return std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
}

/// Returns an error that says why there is no answer. If no connection was made, nothing was
/// executed.
Error failure_of(httplib::Error error, bool is_in_time) {
  switch (error) {
    case httplib::Error::Connection:
      return {.code = ErrorCode::unavailable,
              .message = "no program listens there, or the host does not exist"};
    case httplib::Error::ConnectionTimeout:
      return {.code = ErrorCode::unavailable, .message = "the connection attempt got no answer"};
    case httplib::Error::Read:
      return {.code = ErrorCode::unknown_outcome,
              .message = is_in_time
                             ? "it closed the connection without an HTTP answer; this may be "
                               "another door of the node, for clients or other nodes"
                             : "it accepted the connection, but did not answer in time"};
    case httplib::Error::Write:
      return {.code = ErrorCode::unknown_outcome,
              .message = "it closed the connection before the request was sent"};
    default:
      return {.code = ErrorCode::unknown_outcome, .message = httplib::to_string(error)};
  }
}

/// Sends a GET, or a POST if there is a `document`.
Result<Fetched> fetch_within(std::chrono::seconds patience, const Address& door,
                             const std::string& path, const std::string* document = nullptr) {
  try {
    httplib::Client http(door.host, door.port);
    http.set_connection_timeout(connect_patience);
    http.set_read_timeout(patience);
    http.set_write_timeout(connect_patience);
    const auto send = [&](const httplib::Headers& headers) {
      return document == nullptr ? http.Get(path, headers)
                                 : http.Post(path, headers, *document, "application/json");
    };
    const WallTime before = wall_now();
    auto answer = send({});
    // An admin door refuses host names that it does not know. This protects it against harmful web
    // pages, which can make a browser send requests to it. Here a person typed the name, so it is
    // safe to ask again as "localhost".
    if (answer && answer->status == 403) answer = send({{"Host", "localhost"}});
    const auto taken = wall_now() - before;
    if (!answer) return std::unexpected(failure_of(answer.error(), taken < patience));
    return Fetched{.status = answer->status, .body = answer->body, .at = before + taken / 2};
  } catch (const std::exception& error) {
    return fail(ErrorCode::unavailable, error.what());
  }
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

Result<Fetched> fetch(const Address& door, const std::string& path) {
  return fetch_within(answer_patience, door, path);
}

std::vector<Result<Fetched>> fetch_all(const std::vector<Address>& doors, const std::string& path) {
  return ask_all(doors, [&](const Address& door) {
    return fetch_within(answer_patience_of_many, door, path);
  });
}

std::vector<Result<Fetched>> post_all(const std::vector<Address>& doors, const std::string& path,
                                      const std::string& document) {
  return ask_all(doors, [&](const Address& door) {
    return fetch_within(answer_patience, door, path, &document);
  });
}

Result<Fetched> post_patiently(const Address& door, const std::string& path,
                               const std::string& document) {
  return fetch_within(decision_patience, door, path, &document);
}

std::string percent_encoded(std::string_view text) {
  static constexpr std::string_view digits = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    const bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                          (c >= '0' && c <= '9') || c == '-' || c == '_' || c == '.' || c == '~';
    if (is_plain) {
      out += c;
    } else {
      const auto byte = static_cast<unsigned char>(c);
      out += {'%', digits[byte >> 4], digits[byte & 15]};
    }
  }
  return out;
}

}  // namespace coterie::admin_tool
