#include "node/ports/http/connection.h"

#include <algorithm>
#include <utility>

namespace coterie::http {

Connection::Connection(const Loop& loop, ConnectionId id, Address from)
    : loop_(loop),
      id_(id),
      from_(std::move(from)),
      next_(loop.clock, loop.timers, [this] { advance({}); }) {}

void Connection::on_bytes(BytesView bytes) {
  count_received(bytes.size());
  progress_bytes_ += bytes.size();
  if (turn_.has_request && !is_sending() && progress_bytes_ >= limits::http_progress_bytes) {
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
  if (turn_.has_request && !turn_.has_whole_body) return reject({BadInput::Kind::incomplete_body});
  drain();
}

void Connection::drain() {
  is_last_request_ = true;
  if (turn_.has_request) return;
  is_closed_ = true;
  loop_.streams.close(id_);
}

void Connection::on_stop() {
  is_stopping_ = true;
  // An answer that has begun may have promised to keep the connection open.
  if (turn_.has_request && (!turn_.has_begun_answer || is_last_request_)) drain();
}

void Connection::close_if_idle() {
  if (!turn_.has_request) reject({BadInput::Kind::too_slow});
}

void Connection::on_closed() {
  is_closed_ = true;
  if (turn_.has_request) cancel_request();
}

void Connection::on_second() {
  const bool is_reading = !turn_.has_request
                              ? reader_.is_in_head()
                              : turn_.wants_body && !turn_.is_answered && !is_piece_ready();
  const bool is_idle = is_sending() || (!turn_.has_request && !is_reading);
  waited_seconds_ = is_reading || is_idle ? waited_seconds_ + 1 : 0;
  if (is_idle && waited_seconds_ > limits::http_idle_time.count()) return break_off();
  if (!is_idle && waited_seconds_ > limits::http_request_time.count())
    reject({BadInput::Kind::too_slow});
}

/// Only this function creates and destroys requests, and no request is on the stack then.
void Connection::advance(BytesView fresh) {
  if (turn_.is_answered && !is_sending()) end_request();
  if (is_closed_) return;
  const bool was_free = !turn_.has_request;
  read_input(fresh);
  if (bad_input_) return reject(*bad_input_);
  if (!turn_.has_request || turn_.is_answered) return;
  was_free ? start_request() : advance_request();
}

void Connection::read_input(BytesView fresh) {
  const bool has_older = !input_.empty();
  BytesView input = has_older ? BytesView(input_ += fresh) : fresh;
  while (!bad_input_ && (!turn_.has_request || !is_piece_ready()) && read_next(input)) {
  }
  input_ = Bytes(input);
  loop_.streams.set_reading(id_, input_.empty());
}

/// Returns false if it needs more input.
bool Connection::read_next(BytesView& input) {
  BytesView slice = !turn_.has_request ? input : input.substr(0, body_room() - body_.size());
  const std::size_t offered = slice.size();
  const bool was_in_head = reader_.is_in_head();
  const auto event = reader_.read(slice, body_);
  input.remove_prefix(offered - slice.size());
  if (!was_in_head && reader_.is_in_head()) waited_seconds_ = 0;
  if (!event) {
    bad_input_ = event.error();
    next_.set(Instant());
  } else if (*event == Reader::Event::head) {
    begin_request();
  } else if (*event == Reader::Event::end) {
    turn_.has_whole_body = true;
  }
  return event != Reader::Event::nothing || !input.empty();
}

void Connection::begin_request() {
  Request request = reader_.take_request();
  turn_ = {.has_request = true,
           .announced_bytes = request.body_bytes.value_or(0),
           .knows_chunks = request.is_http_1_1,
           .awaits_continue = lower_case(request.header("expect")) == "100-continue"};
  is_last_request_ = is_last_request_ || !request.keeps_alive;
  waited_seconds_ = 0;
  open_request(std::move(request));
  if (is_stopping_) drain();
}

void Connection::end_request() {
  close_request();
  turn_ = {};
  Bytes().swap(body_);
  waited_seconds_ = 0;
  if (is_last_request_) drain();
}

std::size_t Connection::body_room() const {
  return turn_.wants_body ? piece_bytes() : limits::http_early_body_bytes;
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

Bytes Connection::take_body() {
  if (peek() == nullptr) return {};
  Bytes piece = std::exchange(body_, {});
  turn_.announced_bytes -= std::min<std::uint64_t>(turn_.announced_bytes, piece.size());
  ask_for_body();
  return piece;
}

void Connection::begin_answer(const Response& response, std::optional<std::uint64_t> length) {
  Bytes lines;
  append_headers(lines, response.headers);
  begin_answer(response.status, lines, response.body, length);
}

const std::string& Connection::date() {
  const auto now_ms = static_cast<std::uint64_t>(loop_.clock.wall_now().time_since_epoch().count());
  if (std::exchange(date_second_, now_ms / 1000) != now_ms / 1000 || date_.empty())
    date_ = http_date(now_ms);
  return date_;
}

void Connection::begin_answer(int status, std::string_view lines, BytesView body,
                              std::optional<std::uint64_t> length) {
  // The rest of an unread body may be huge, or may never come. A client that has not got its
  // `100 Continue` may misread the next answer, also if the body is empty.
  is_last_request_ = is_last_request_ || !turn_.has_whole_body || turn_.awaits_continue || !length;
  turn_.has_begun_answer = true;
  Bytes out = status_line(status);
  out.reserve(192 + lines.size() + body.size());
  out.append(lines).append("Server: Coterie\r\nDate: ").append(date()).append("\r\n");
  if (length && status != 204 && status != 304) {
    out.append("Content-Length: ").append(std::to_string(*length)).append("\r\n");
  }
  if (is_last_request_) out += "Connection: close\r\n";
  if (!length && turn_.knows_chunks) {
    send(out + "Transfer-Encoding: chunked\r\n\r\n");
    turn_.sends_chunks = true;
    return send(Bytes(body));
  }
  out.append("\r\n").append(body);
  send(std::move(out));
}

void Connection::send(Bytes bytes) {
  if (turn_.sends_chunks) bytes = to_hex(bytes.size()) + "\r\n" + bytes + "\r\n";
  count_sent(bytes.size());
  loop_.streams.send(id_, std::move(bytes));
}

void Connection::end_answer() {
  if (turn_.sends_chunks) send({});
  turn_.is_answered = true;
  next_.set(Instant());
}

void Connection::break_off() {
  is_closed_ = true;
  if (turn_.has_request) cancel_request();
  loop_.streams.abort(id_);
}

/// Answers input that is malformed or too slow, and closes the connection.
void Connection::reject(const BadInput& input) {
  if (is_closed_) return;
  if (!turn_.has_request) send(last_words_for(input));
  drain();
  if (turn_.has_request && !turn_.is_answered) refuse_request(input);
}

}  // namespace coterie::http
