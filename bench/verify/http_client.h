#pragma once

#include <optional>
#include <string>
#include <utility>

#include "base/random.h"
#include "bench/verify/http_ports.h"
#include "client/client.h"

namespace coterie::bench::verify {

/// Offers the calls of the SDK that the workloads use, at the HTTP port. It sends each request
/// once, to a node that it draws. Its contexts and cursors do not work with the SDK.
class HttpClient {
 public:
  HttpClient(HttpPorts& ports, Random random) : ports_(&ports), random_(random) {}
  /// Makes a client that asks only the port at this address.
  HttpClient(HttpPorts& ports, std::string address)
      : ports_(&ports), random_(0), address_(std::move(address)) {}

  [[nodiscard]] Result<client::GetResult> get(const client::Key& key,
                                              const client::GetOptions& options = {});
  [[nodiscard]] Result<client::PutResult> write(const client::Write& write,
                                                const client::PutOptions& options);
  /// Replaces or deletes all that the key has.
  [[nodiscard]] Result<client::PutResult> write_without_context(const client::Write& write,
                                                                const client::PutOptions& options);
  /// Supports additions to counters, and additions and removals of members.
  [[nodiscard]] Result<client::PutResult> change(const client::Key& key,
                                                 const client::ValueChange& change,
                                                 const client::PutOptions& options = {});
  /// This call and the next take only whole partition keys.
  [[nodiscard]] Result<client::ScanPage> scan(const client::Range& range,
                                              const client::Cursor& cursor,
                                              const client::ScanOptions& options);
  [[nodiscard]] Result<client::RemovedRange> remove_range(
      const client::Range& range, const client::RemoveRangeOptions& options);
  /// Supports one equal value.
  [[nodiscard]] Result<client::ScanPage> find(const client::Query& query,
                                              const client::Cursor& cursor,
                                              const client::FindOptions& options);
  /// This call and the next support reads, puts and additions, if a record is absent or has a
  /// value.
  [[nodiscard]] Result<client::Applied> apply(const client::Batch& batch);
  [[nodiscard]] Result<client::Applied> transact(const client::Transaction& transaction);

  /// Returns where the last request has gone.
  [[nodiscard]] Route route() const { return route_; }
  /// Returns the session's next token, if the last answer had one.
  [[nodiscard]] std::optional<std::string> take_token() { return std::exchange(token_, {}); }

 private:
  /// Sends the request. `read` makes the result from the headers and the JSON body of a success.
  template <class Read>
  auto exchange(const client::Key& key, admin_tool::HttpRequest request,
                const client::Session& session, const Read& read);
  [[nodiscard]] Result<client::PutResult> send_write(const client::Write& write,
                                                     const client::PutOptions& options,
                                                     bool has_context);

  HttpPorts* ports_;
  Random random_;
  std::string address_;  ///< empty if each request draws one
  Route route_ = Route::http;
  std::optional<std::string> token_;
};

}  // namespace coterie::bench::verify
