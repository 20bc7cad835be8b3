#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "node/ports/http/connection.h"
#include "node/ports/s3/formats/http.h"
#include "node/ports/s3/server/context.h"
#include "node/ports/s3/store/source.h"

namespace coterie::s3 {

class Exchange;

/// One connection of an S3 client. It gives each request to an Exchange, and is the source of the
/// request's body.
class Connection final : public http::Connection, public Source {
 public:
  Connection(Context& context, ConnectionId id, const StreamEnds& ends);
  ~Connection() override;

  [[nodiscard]] bool is_encrypted() const { return is_encrypted_; }
  /// See ByteStreams::limit_unsent().
  void limit_unsent(std::size_t bytes) {
    if (std::exchange(unsent_limit_, bytes) != bytes) context_.streams.limit_unsent(id(), bytes);
  }
  [[nodiscard]] Bytes take() override { return take_body(); }
  [[nodiscard]] bool is_drained() const override { return is_body_taken(); }

 private:
  void open_request(Request request) override;
  void start_request() override;
  void advance_request() override;
  void refuse_request(const http::BadInput& input) override;
  void cancel_request() override;
  void close_request() override;
  [[nodiscard]] Bytes last_words_for(const http::BadInput& input) const override;
  [[nodiscard]] std::size_t piece_bytes() const override;
  void count_received(std::size_t bytes) override;
  void count_sent(std::size_t bytes) override;
  void release_slots();

  Context& context_;
  bool is_encrypted_;
  std::size_t unsent_limit_ = 0;
  std::unique_ptr<Exchange> exchange_;
};

}  // namespace coterie::s3
