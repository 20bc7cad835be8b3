#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "node/s3/formats/http.h"
#include "node/s3/server/context.h"
#include "node/s3/store/source.h"

namespace coterie::s3 {

class Exchange;

/// One HTTP connection. It has one request at a time, and reads only as much of the body as the
/// request has taken, plus one piece.
class Connection final : public Source {
 public:
  Connection(Context& context, ConnectionId id, Address from);
  ~Connection() override;

  // The server calls these functions.
  void on_bytes(BytesView bytes);
  void on_input_end();
  void on_sent();
  /// Closes the connection if its client is too slow. Call this once a second.
  void on_second();
  /// Gives up the request, because the connection is closed.
  void on_closed();
  /// Closes the connection after the current request.
  void drain();
  [[nodiscard]] bool is_closed() const { return is_closed_; }

  // The request calls these functions.
  [[nodiscard]] ConnectionId id() const { return id_; }
  [[nodiscard]] const Address& from() const { return from_; }
  [[nodiscard]] Bytes take() override;
  [[nodiscard]] bool is_drained() const override { return turn_.has_whole_body && body_.empty(); }
  /// Returns the buffered start of the body, or null if too little has arrived. The caller may
  /// erase the bytes that it has parsed.
  [[nodiscard]] Bytes* peek();
  /// Sends the head of the answer and its `body`. If `length` is larger, send() adds the rest. If
  /// it is nullopt, each send() makes one chunk, and must not be empty. HTTP/1.0 gets no chunks.
  void begin_answer(const Response& response, std::optional<std::uint64_t> length);
  [[nodiscard]] bool has_begun_answer() const { return turn_.has_begun_answer; }
  [[nodiscard]] bool is_sending() const { return context_.streams.queued_bytes(id_) != 0; }
  void send(Bytes bytes);
  /// Ends the answer. The request is destroyed later.
  void end_answer();
  /// Closes the connection at once, so that the client cannot take a short answer for a whole one.
  void break_off();

 private:
  /// The state of the current request.
  struct Turn {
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
  void reject(const Failure& failure);

  Context& context_;
  ConnectionId id_;
  Address from_;
  HttpReader reader_;
  Bytes input_;  // has arrived, but is not parsed
  Bytes body_;
  Turn turn_;
  std::unique_ptr<Exchange> exchange_;
  std::optional<Failure> bad_input_;
  bool is_last_request_ = false;
  bool is_closed_ = false;
  std::int64_t waited_seconds_ = 0;  // for the client, since its last progress
  std::size_t progress_bytes_ = 0;
  Alarm next_;
};

}  // namespace coterie::s3
