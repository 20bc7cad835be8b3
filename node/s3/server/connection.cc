#include "node/s3/server/connection.h"

#include <algorithm>
#include <utility>

#include "node/s3/server/exchange.h"

namespace coterie::s3 {

Connection::Connection(Context& context, ConnectionId id, Address from)
    : context_(context),
      id_(id),
      from_(std::move(from)),
      next_(context.store.clock, context.store.timers, [this] { advance({}); }) {}

Connection::~Connection() = default;

void Connection::on_bytes(BytesView bytes) {
  context_.ledger.update([&](FileStatus& status) { status.received_bytes += bytes.size(); });
  progress_bytes_ += bytes.size();
  if (exchange_ != nullptr && !is_sending() && progress_bytes_ >= limits::s3_progress_bytes) {
    progress_bytes_ = 0;
    waited_seconds_ = 0;
  }
  advance(bytes);
}

void Connection::on_sent() {
  waited_seconds_ = 0;
  advance({});
}

void Connection::on_input_end() {
  if (exchange_ != nullptr && !turn_.has_whole_body) return reject({Fault::incomplete_body});
  drain();
}

void Connection::drain() {
  is_last_request_ = true;
  if (exchange_ != nullptr) return;
  is_closed_ = true;
  context_.streams.close(id_);
}

void Connection::on_closed() {
  is_closed_ = true;
  if (exchange_ != nullptr) exchange_->cancel();
  context_.slots.release(id_);
  context_.download_slots.release(id_);
}

void Connection::on_second() {
  const bool is_reading = exchange_ == nullptr
                              ? reader_.is_in_head()
                              : turn_.wants_body && !turn_.is_answered && !is_piece_ready();
  const bool is_idle = is_sending() || (exchange_ == nullptr && !is_reading);
  waited_seconds_ = is_reading || is_idle ? waited_seconds_ + 1 : 0;
  if (is_idle && waited_seconds_ > limits::s3_idle_time.count()) return break_off();
  if (!is_idle && waited_seconds_ > limits::s3_request_time.count())
    reject({Fault::request_timeout});
}

/// Only this function creates and destroys requests, and no request is on the stack then.
void Connection::advance(BytesView fresh) {
  if (turn_.is_answered && !is_sending()) end_request();
  if (is_closed_) return;
  const bool was_free = exchange_ == nullptr;
  read_input(fresh);
  if (bad_input_) return reject(*bad_input_);
  if (exchange_ == nullptr || turn_.is_answered) return;
  was_free ? exchange_->start() : exchange_->advance();
}

void Connection::read_input(BytesView fresh) {
  const bool has_older = !input_.empty();
  BytesView input = has_older ? BytesView(input_ += fresh) : fresh;
  while (!bad_input_ && (exchange_ == nullptr || !is_piece_ready()) && read_next(input)) {
  }
  input_ = Bytes(input);
  context_.streams.set_reading(id_, input_.empty());
}

/// Returns false if it needs more input.
bool Connection::read_next(BytesView& input) {
  BytesView slice = exchange_ == nullptr ? input : input.substr(0, body_room() - body_.size());
  const std::size_t offered = slice.size();
  const bool was_in_head = reader_.is_in_head();
  const auto event = reader_.read(slice, body_);
  input.remove_prefix(offered - slice.size());
  if (!was_in_head && reader_.is_in_head()) waited_seconds_ = 0;
  if (!event) {
    bad_input_ = event.error();
    next_.set(Instant());
  } else if (*event == HttpReader::Event::head) {
    begin_request();
  } else if (*event == HttpReader::Event::end) {
    turn_.has_whole_body = true;
  }
  return event != HttpReader::Event::nothing || !input.empty();
}

void Connection::begin_request() {
  Request request = reader_.take_request();
  turn_ = {.announced_bytes = request.body_bytes.value_or(0),
           .knows_chunks = request.is_http_1_1,
           .awaits_continue = lower_case(request.header("expect")) == "100-continue"};
  is_last_request_ = is_last_request_ || !request.keeps_alive;
  waited_seconds_ = 0;
  exchange_ = std::make_unique<Exchange>(context_, *this, std::move(request));
}

void Connection::end_request() {
  exchange_.reset();
  context_.slots.release(id_);
  context_.download_slots.release(id_);
  turn_ = {};
  Bytes().swap(body_);
  waited_seconds_ = 0;
  if (is_last_request_) drain();
}

std::size_t Connection::body_room() const {
  const bool is_large = turn_.wants_body && context_.slots.holds(id_);
  return is_large ? limits::s3_block_bytes : limits::s3_early_body_bytes;
}

void Connection::ask_for_body() {
  turn_.wants_body = true;
  if (std::exchange(turn_.awaits_continue, false)) send(status_line(100) + "\r\n");
  if (!turn_.has_whole_body)
    body_.reserve(std::min<std::uint64_t>(turn_.announced_bytes, body_room()));
  read_input({});
}

Bytes* Connection::peek() {
  ask_for_body();
  return is_piece_ready() ? &body_ : nullptr;
}

Bytes Connection::take() {
  if (peek() == nullptr) return {};
  Bytes piece = std::exchange(body_, {});
  turn_.announced_bytes -= std::min<std::uint64_t>(turn_.announced_bytes, piece.size());
  ask_for_body();
  return piece;
}

void Connection::begin_answer(const Response& response, std::optional<std::uint64_t> length) {
  // The rest of an unread body may be huge, or may never come. A client that has not got its
  // `100 Continue` may misread the next answer, also if the body is empty.
  is_last_request_ = is_last_request_ || !turn_.has_whole_body || turn_.awaits_continue || !length;
  turn_.has_begun_answer = true;
  Bytes out = status_line(response.status);
  out.reserve(512 + response.body.size());
  append_headers(out, response.headers);
  out.append("Server: Coterie\r\nDate: ").append(http_date(context_.now_ms())).append("\r\n");
  if (length && response.status != 204 && response.status != 304) {
    out.append("Content-Length: ").append(std::to_string(*length)).append("\r\n");
  }
  if (is_last_request_) out += "Connection: close\r\n";
  if (!length && turn_.knows_chunks) {
    send(out + "Transfer-Encoding: chunked\r\n\r\n");
    turn_.sends_chunks = true;
    return send(response.body);
  }
  out.append("\r\n").append(response.body);
  send(std::move(out));
}

void Connection::send(Bytes bytes) {
  if (turn_.sends_chunks) bytes = to_hex(bytes.size()) + "\r\n" + bytes + "\r\n";
  context_.ledger.update([&](FileStatus& status) { status.sent_bytes += bytes.size(); });
  context_.streams.send(id_, std::move(bytes));
}

void Connection::end_answer() {
  if (turn_.sends_chunks) send({});
  turn_.is_answered = true;
  next_.set(Instant());
}

void Connection::break_off() {
  is_closed_ = true;
  if (exchange_ != nullptr) exchange_->cancel();
  context_.streams.abort(id_);
}

/// Answers input that is malformed or too slow, and closes the connection.
void Connection::reject(const Failure& failure) {
  if (is_closed_) return;
  if (exchange_ == nullptr) send(last_words(failure));
  drain();
  if (exchange_ != nullptr && !turn_.is_answered) exchange_->refuse(failure);
}

}  // namespace coterie::s3
