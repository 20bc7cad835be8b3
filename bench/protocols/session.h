#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "base/bytes.h"
#include "base/env/uv/uv_loop.h"
#include "base/error.h"
#include "base/instant.h"
#include "bench/workload/workload.h"
#include "client/core/core.h"

namespace coterie::bench {

/// An operation in flight. `session` is the index of its session in the benchmark driver. `begun`
/// is the scheduled start time, and `asked` is the actual start time.
struct Flight {
  std::size_t session = 0;
  Operation operation;
  Instant begun;
  Instant asked;
};

/// Receives the outcome of each operation from a Session. The benchmark driver implements it.
class SessionListener {
 public:
  virtual ~SessionListener() = default;
  [[nodiscard]] virtual Bytes next_value() = 0;
  virtual void on_answered(const Flight& flight, bool is_missing) = 0;
  virtual void on_failed(const Flight& flight, const Error& error) = 0;
  /// Performs an extra operation on the same record as `flight`, such as a read to resolve
  /// siblings. The extra operation is not counted as part of the workload. The session must call
  /// this before it reports the outcome of `flight`.
  virtual void follow_up(const Flight& flight, Kind kind) = 0;
};

/// One independent client of the system under test. It runs on the benchmark driver's event loop.
class Session {
 public:
  Session() = default;
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  virtual ~Session() = default;

  /// Calls `done` once, when the client is connected or has failed to connect.
  virtual void when_ready(std::function<void(const Result<void>&)> done) = 0;
  /// Starts an operation, and notifies the SessionListener when it completes. The session may
  /// buffer the request until flush() is called.
  virtual void perform(const Flight& flight) = 0;
  /// Sends the requests that perform() buffered, unless the session is about to send them anyway.
  virtual void flush() {}
  /// Fails the operations whose deadline has passed. Does nothing if the underlying client library
  /// enforces deadlines itself.
  virtual void expire(Instant) {}
  /// Returns false if the session can perform no further operations.
  [[nodiscard]] virtual bool is_alive() const { return true; }
  [[nodiscard]] virtual client::Counters counters() const { return {}; }
};

/// A factory for sessions. The last argument is the session's number, which is unique within one
/// benchmark. `listener` must outlive the session.
using MakeSession =
    std::function<std::unique_ptr<Session>(UvLoop& loop, SessionListener& listener, std::size_t)>;

}  // namespace coterie::bench
