#include "node/ports/s3/server/connection.h"

#include <utility>

#include "node/ports/s3/server/exchange.h"

namespace coterie::s3 {

Connection::Connection(Context& context, ConnectionId id, const StreamEnds& ends)
    : http::Connection({context.store.clock, context.store.timers, context.streams}, id,
                       ends.theirs),
      context_(context),
      is_encrypted_(ends.is_encrypted) {}

Connection::~Connection() {
  release_slots();
}

void Connection::open_request(Request request) {
  exchange_ = std::make_unique<Exchange>(context_, *this, std::move(request));
}

void Connection::start_request() {
  exchange_->start();
}

void Connection::advance_request() {
  exchange_->advance();
}

void Connection::refuse_request(const http::BadInput& input) {
  exchange_->refuse(failure_of(input));
}

void Connection::cancel_request() {
  exchange_->cancel();
}

void Connection::close_request() {
  exchange_.reset();
  release_slots();
}

void Connection::release_slots() {
  context_.slots.release(id());
  context_.download_slots.release(id());
}

Bytes Connection::last_words_for(const http::BadInput& input) const {
  return last_words(failure_of(input));
}

std::size_t Connection::piece_bytes() const {
  return context_.slots.holds(id()) ? limits::s3_block_bytes : limits::http_early_body_bytes;
}

void Connection::count_received(std::size_t bytes) {
  context_.ledger.update([&](FileStatus& status) { status.received_bytes += bytes; });
}

void Connection::count_sent(std::size_t bytes) {
  context_.ledger.update([&](FileStatus& status) { status.sent_bytes += bytes; });
}

}  // namespace coterie::s3
