#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/env/alarm.h"
#include "base/env/byte_streams.h"
#include "node/ports/http/limits.h"
#include "node/ports/http/message.h"

namespace coterie::http {

/// The event loop of a shard.
struct Loop {
  const Clock& clock;
  Timers& timers;
  ByteStreams& streams;
};

/// One HTTP connection. It has one request at a time, and reads only as much of the body as the
/// request has taken, plus one piece. A protocol derives from this class, and serves the requests.
class Connection {
 public:
  Connection(const Loop& loop, ConnectionId id, Address from);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  virtual ~Connection() = default;

  // The server calls these functions.
  void on_bytes(BytesView bytes);
  void on_input_end();
  void on_sent();
  /// Closes the connection if its client is too slow. Call this once a second.
  virtual void on_second();
  /// Gives up the request, because the connection is closed.
  void on_closed();
  /// Closes the connection after the current request.
  virtual void drain();
  /// Call this when the node begins to stop. The next answer gets the header `Connection: close`.
  /// The connection stays open until that answer, because its client may be sending a request.
  void on_stop();
  /// Closes the connection if no request is in progress. The client first gets an error. If it has
  /// just sent a request, the error tells it that the request was not executed.
  void close_if_idle();
  [[nodiscard]] bool is_stopping() const { return is_stopping_; }
  [[nodiscard]] bool is_closed() const { return is_closed_; }

  // The request calls these functions.
  [[nodiscard]] ConnectionId id() const { return id_; }
  [[nodiscard]] const Address& from() const { return from_; }
  /// Returns the next piece of the body, or no bytes if none is ready.
  [[nodiscard]] Bytes take_body();
  [[nodiscard]] bool is_body_taken() const { return turn_.has_whole_body && body_.empty(); }
  /// Returns the buffered start of the body, or null if too little has arrived. The caller may
  /// erase the bytes that it has parsed.
  [[nodiscard]] Bytes* peek();
  /// Sends the head of the answer and its `body`. If `length` is larger, send() adds the rest. If
  /// it is nullopt, each send() makes one chunk, and must not be empty. HTTP/1.0 gets no chunks.
  void begin_answer(const Response& response, std::optional<std::uint64_t> length);
  /// The same, for headers that are whole lines already.
  void begin_answer(int status, std::string_view lines, BytesView body,
                    std::optional<std::uint64_t> length);
  [[nodiscard]] bool has_begun_answer() const { return turn_.has_begun_answer; }
  [[nodiscard]] std::size_t unsent_bytes() const { return loop_.streams.queued_bytes(id_); }
  [[nodiscard]] bool is_sending() const { return unsent_bytes() != 0; }
  void send(Bytes bytes);
  /// Ends the answer. The request is destroyed later.
  void end_answer();
  /// Closes the connection at once, so that the client cannot take a short answer for a whole one.
  void break_off();

 private:
  // The protocol implements these functions. A request is opened, started and closed in this order.
  // It may use the connection only from its start.
  virtual void open_request(Request request) = 0;
  virtual void start_request() = 0;
  /// Says that more of the body has arrived, or that the client has read the answer so far.
  virtual void advance_request() = 0;
  virtual void refuse_request(const BadInput& input) = 0;
  /// Says that the request can get no answer any more. It may be on the stack.
  virtual void cancel_request() = 0;
  /// Destroys the request, which is not on the stack.
  virtual void close_request() = 0;
  /// Returns the answer to bad input that belongs to no request.
  [[nodiscard]] virtual Bytes last_words_for(const BadInput& input) const = 0;
  /// Returns the size of the pieces of a body that the request has asked for.
  [[nodiscard]] virtual std::size_t piece_bytes() const { return limits::http_early_body_bytes; }
  virtual void count_received(std::size_t /*bytes*/) {}
  virtual void count_sent(std::size_t /*bytes*/) {}

  /// The state of the current request.
  struct Turn {
    bool has_request = false;
    std::uint64_t announced_bytes = 0;
    bool knows_chunks = false;
    bool awaits_continue = false;
    bool wants_body = false;
    bool has_whole_body = false;
    bool has_begun_answer = false;
    bool sends_chunks = false;
    bool is_answered = false;
  };

  void advance(BytesView fresh);
  void read_input(BytesView fresh);
  [[nodiscard]] bool read_next(BytesView& input);
  void begin_request();
  void end_request();
  void ask_for_body();
  [[nodiscard]] std::size_t body_room() const;
  [[nodiscard]] bool is_piece_ready() const {
    return turn_.has_whole_body || body_.size() >= body_room();
  }
  void reject(const BadInput& input);
  [[nodiscard]] const std::string& date();

  Loop loop_;
  ConnectionId id_;
  Address from_;
  Reader reader_;
  Bytes input_;  // has arrived, but is not parsed
  Bytes body_;
  Turn turn_;
  std::optional<BadInput> bad_input_;
  bool is_last_request_ = false;
  bool is_stopping_ = false;
  bool is_closed_ = false;
  std::int64_t waited_seconds_ = 0;  // for the client, since its last progress
  std::size_t progress_bytes_ = 0;
  std::uint64_t date_second_ = 0;
  std::string date_;
  Alarm next_;
};

}  // namespace coterie::http
