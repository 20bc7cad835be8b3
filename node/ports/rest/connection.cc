#include "node/ports/rest/connection.h"

#include <utility>

#include "base/account_limits.h"
#include "node/ports/rest/formats/answers.h"

namespace coterie::rest {

Connection::Connection(Context& context, ConnectionId id, const StreamEnds& ends)
    : http::Connection(context.loop, id, ends.theirs),
      context_(context),
      guard_(context, ends),
      is_stranger_(!guard_.has_user()) {
  if (!is_stranger_) return;
  auto& strangers = context_.strangers;
  if (strangers.size() >= limits::log_in_connections) {
    strangers.extract(strangers.begin()).mapped()->break_off();
  }
  strangers.emplace(id, this);
}

Connection::~Connection() {
  context_.strangers.erase(id());
  context_.senders.erase(id());
}

void Connection::on_second() {
  // The first second may be a short one.
  if (is_stranger_ && ++strange_seconds_ > limits::log_in_time.count()) return break_off();
  http::Connection::on_second();
}

void Connection::drain() {
  http::Connection::drain();
  if (exchange_) exchange_->hurry();
}

void Connection::open_request(http::Request request) {
  exchange_.emplace(context_, *this, guard_, std::move(request));
}

void Connection::start_request() {
  if (is_stranger_ && ++strange_requests_ >= limits::log_in_requests) drain();
  exchange_->start([this] {
    if (std::exchange(is_stranger_, false)) context_.strangers.erase(id());
  });
}

void Connection::refuse_request(const http::BadInput& input) {
  const Rejection rejection = rejection_of(input);
  exchange_->refuse(rejection.error, {}, rejection.status);
}

void Connection::close_request() {
  exchange_.reset();
  if (!context_.senders.empty()) context_.senders.erase(id());
}

Bytes Connection::last_words_for(const http::BadInput& input) const {
  Rejection rejection = rejection_of(input);
  if (is_stopping() && input.kind == http::BadInput::Kind::too_slow) {
    rejection.error.message = "this node is shutting down; send the request to another node";
  }
  return last_words(rejection);
}

}  // namespace coterie::rest
