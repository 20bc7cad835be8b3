#pragma once

#include <cstdint>
#include <optional>

#include "node/ports/http/connection.h"
#include "node/ports/rest/context.h"
#include "node/ports/rest/exchange.h"
#include "node/ports/rest/guard.h"

namespace coterie::rest {

/// One connection of the HTTP port. It gives each request to an Exchange, and ends clients that do
/// not log in.
class Connection final : public http::Connection {
 public:
  Connection(Context& context, ConnectionId id, const StreamEnds& ends);
  ~Connection() override;

  void on_second() override;
  void drain() override;

 private:
  void open_request(http::Request request) override;
  void start_request() override;
  void advance_request() override { exchange_->advance(); }
  void refuse_request(const http::BadInput& input) override;
  void cancel_request() override { exchange_->cancel(); }
  void close_request() override;
  [[nodiscard]] Bytes last_words_for(const http::BadInput& input) const override;

  Context& context_;
  Guard guard_;
  bool is_stranger_ = false;
  std::int64_t strange_seconds_ = 0;
  unsigned strange_requests_ = 0;
  std::optional<Exchange> exchange_;
};

}  // namespace coterie::rest
