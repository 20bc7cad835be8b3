#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "base/lifeline.h"
#include "base/session/memory.h"
#include "node/ports/rest/context.h"
#include "node/ports/rest/formats/url.h"
#include "node/ports/rest/guard.h"
#include "node/ports/rest/routes.h"

namespace coterie::rest {

/// The state of a handler that takes several steps. It ends with its request.
class Job {
 public:
  virtual ~Job() = default;
  virtual void start() = 0;
  /// Says that the client has read the answer so far.
  virtual void on_sent() {}
  /// Says that the node stops, or that the client has ended its side of the connection.
  virtual void hurry() {}
};

/// One request and its answer. It finds the route, the user and the bucket, reads the body, and
/// calls the handler. Once the request is answered or cancelled, no guarded callback is called.
class Exchange {
 public:
  Exchange(Context& context, http::Connection& connection, Guard& guard, http::Request request);
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;
  ~Exchange();

  // The connection calls these functions.
  /// Calls `on_user` if the request turns out to have a user.
  void start(std::function<void()> on_user);
  void advance();
  void hurry();
  void cancel() { lifeline_.cut(); }

  // Handlers call the rest.
  [[nodiscard]] Context& context() const { return context_; }
  [[nodiscard]] Guard& guard() const { return guard_; }
  [[nodiscard]] const http::Request& request() const { return request_; }
  [[nodiscard]] WallTime arrival() const { return arrival_; }
  /// Handlers may move from the parameters and the body.
  [[nodiscard]] Parameters& parameters() { return parameters_; }
  [[nodiscard]] Bytes& body() { return body_; }
  /// These two are as of the request's start. Only a path with a bucket has them.
  [[nodiscard]] const Epoch& epoch() const { return *epoch_; }
  [[nodiscard]] const Bucket& bucket() const { return *bucket_; }
  [[nodiscard]] const Lifeline& lifeline() const { return lifeline_; }
  /// Returns the session from the header Coterie-Session. Each answer carries its new token.
  /// Returns null if there is none, or if the bucket is linearizable and needs none.
  [[nodiscard]] session::Memory* session() {
    return session_ && !bucket_->is_linearizable() ? &*session_ : nullptr;
  }
  [[nodiscard]] bool is_hurried() const { return is_hurried_; }
  /// Returns the text of the header Coterie-Warning, which respond() adds, or an empty text.
  [[nodiscard]] std::string warning() const;
  /// Adds a text to that header, unless it is empty.
  void warn(std::string_view text);

  /// Returns true if the result is good. Otherwise it answers with the error.
  template <class T>
  [[nodiscard]] bool accepts(const Result<T>& result) {
    if (!result) refuse(result.error());
    return result.has_value();
  }
  [[nodiscard]] bool may(accounts::Role role, BytesView key) {
    return accepts(guard_.may(role, *bucket_, key));
  }
  void run(std::unique_ptr<Job> job);

  /// Returns the header lines that every answer has, to which a handler adds its own.
  [[nodiscard]] static Bytes head(std::string_view content_type = "application/json");
  void respond(int status, std::string_view lines, BytesView body);
  /// Answers with the status 200. It adds a line end.
  void respond(Bytes json, bool is_weak = false);
  /// `lines` are further headers. If `status` is 0, it follows from the error. In a stream, the
  /// error becomes the last line.
  void refuse(const Error& error, std::string_view lines = {}, int status = 0);

  /// Sends one line of a stream, and before the first one the head of the answer.
  void stream(Bytes line);
  [[nodiscard]] bool is_sending() const { return connection_.is_sending(); }
  void end();

 private:
  [[nodiscard]] bool find_route();
  [[nodiscard]] bool read_session();
  [[nodiscard]] Bytes session_line(std::size_t other_bytes) const;
  void find_bucket(Duration waited);
  void read_body();
  [[nodiscard]] bool fits(std::uint64_t body_bytes);
  void bound_unread();

  Context& context_;
  http::Connection& connection_;
  Guard& guard_;
  http::Request request_;
  WallTime arrival_;
  const Route* route_ = nullptr;
  std::string bucket_name_;
  Parameters parameters_;
  std::shared_ptr<const Epoch> epoch_;
  const Bucket* bucket_ = nullptr;
  std::optional<session::Memory> session_;
  Bytes body_;
  std::string warnings_;
  std::size_t counted_bytes_ = 0;  // this request's share of Context::body_bytes
  bool reads_body_ = false;
  bool is_hurried_ = false;
  TimerId timer_;
  std::unique_ptr<Job> job_;
  Lifeline lifeline_;
};

/// Returns false for the buckets that belong to the nodes themselves, and to the S3 port.
[[nodiscard]] inline bool is_offered(const Bucket& bucket) {
  return !bucket.is_system() && !bucket.is_staging() && !bucket.holds_files();
}

}  // namespace coterie::rest
