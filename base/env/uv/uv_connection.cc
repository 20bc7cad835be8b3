#include "base/env/uv/uv_connection.h"

#include <algorithm>

#include "base/env/posix/network_cut.h"
#include "base/env/tls/tls.h"
#include "base/env/uv/uv_address.h"
#include "base/spare_buffers.h"
#include "base/wire/codec.h"

namespace coterie::uv {

namespace {

/// If more than this many bytes are queued, they are sent immediately instead of at the end of the
/// turn.
constexpr std::size_t flush_bytes = std::size_t{64} << 10;
/// Frames up to this size are combined into one buffer for sending.
constexpr std::size_t small_frame_bytes = 4096;
/// The maximum size of a buffer that combines small frames. A connection keeps one such buffer
/// between turns.
constexpr std::size_t shared_bytes_most = std::size_t{16} << 10;

}  // namespace

void Connection::dial(const Address& to, const wire::Hello& ours) {
  was_dialled_ = true;
  other_ = to;
  name_ = to.text();
  hello_ = wire::encode(ours);
  if (crosses_cut()) return later([this] { fail(cut_error()); });
  limit(transport_.options_.connect_timeout, "it did not accept the connection in time");
  if (to_socket_address(to)) {
    untried_ = {to};
    connect_next(Error{.code = ErrorCode::io, .message = "cannot connect to " + name_});
    return;
  }
  transport_.names_.look_up(to, [weak = weak_from_this()](Result<std::vector<Address>> addresses) {
    const auto self = weak.lock();
    if (self == nullptr || self->state_ == State::closed) return;
    if (!addresses) return self->fail(addresses.error());
    self->untried_ = std::move(*addresses);
    self->patience_ = self->transport_.options_.connect_timeout / self->untried_.size();
    std::ranges::reverse(self->untried_);
    self->connect_next(Error{.code = ErrorCode::io, .message = "cannot connect"});
  });
}

bool Connection::crosses_cut() const {
  const auto& cut = transport_.options_.cut;
  return cut != nullptr && was_dialled_ && cut->separates(other_);
}

Error Connection::cut_error() const {
  return {.code = state_ == State::connecting ? ErrorCode::io : ErrorCode::closed,
          .message = "`cluster-admin local cut` has cut the network to " + name_};
}

void Connection::connect_next(const Error& last) {
  Error why = last;
  while (!untried_.empty()) {
    const Address address = untried_.back();
    untried_.pop_back();
    const bool was_name = address != other_;
    name_ = other_.text() + (was_name ? " (" + address.host + ")" : "");
    if (stream_ != nullptr) stream_->close();
    stream_ = Stream::make(transport_.loop_.raw(), shared_from_this());
    const auto where = to_socket_address(address);
    const int status = where ? stream_->connect(generic(*where)) : UV_EINVAL;
    if (status == 0) return try_next_later();
    why = error(ErrorCode::io, status, "cannot connect to " + name_);
  }
  later([this, why] { fail(why); });
}

/// Starts the timeout for the current connection attempt. When it expires, the next IP address of
/// the host name is tried.
void Connection::try_next_later() {
  transport_.loop_.timers().cancel(next_timer_);
  if (untried_.empty()) return;
  next_timer_ = transport_.loop_.timers().start(patience_, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr || self->state_ != State::connecting) return;
    self->connect_next({.code = ErrorCode::io, .message = self->name_ + " does not answer"});
  });
}

void Connection::on_connected(int status) {
  if (status < 0) {
    connect_next(error(ErrorCode::io, status, "cannot connect to " + name_));
    return;
  }
  state_ = State::greeting;
  limit(transport_.options_.hello_timeout,
        "it accepted the connection, but did not answer in time");
  if (const auto& tls = transport_.options_.tls) stream_->use_tls(tls->dial(other_));
  greet();
  static_cast<void>(stream_->start_reading());
}

/// Sends our hello before the frames that send() has queued.
void Connection::greet() {
  std::vector<Bytes> hello;
  transport_.counters_.bytes_out += hello_.size();
  ++transport_.counters_.frames_out;
  hello.push_back(std::move(hello_));
  const int status = stream_->write(hello, transport_.counters_.writes);
  if (status < 0) {
    later([this, status] {
      fail(error(ErrorCode::closed, status, "lost the connection to " + name_));
    });
  }
}

Result<void> Connection::adopt(GreetedSocket socket, const wire::Hello& ours) {
  other_ = socket.from;
  name_ = other_.text();
  theirs_ = std::move(socket.theirs);
  hello_ = wire::encode(ours);
  stream_ = Stream::make(transport_.loop_.raw(), shared_from_this());
  const int status = stream_->open(std::move(socket.socket), transport_.loop_.sockets());
  if (status < 0) {
    close();
    return std::unexpected(
        error(ErrorCode::io, status, "cannot take over the connection from " + name_));
  }
  stream_->use_tls(std::move(socket.tls));
  if (!socket.leftover.empty()) reader_.feed(socket.leftover);
  state_ = State::greeting;
  greet();
  later([this] {
    const auto theirs = std::move(theirs_);
    opened(theirs.view());
    hand_out();
    if (state_ == State::open && !is_paused_) static_cast<void>(stream_->start_reading());
  });
  return {};
}

Remote Connection::remote() const {
  const TlsSession* tls = stream_ == nullptr ? nullptr : stream_->tls();
  return tls == nullptr ? Remote{.from = other_} : tls->remote(other_);
}

void Connection::opened(const wire::Hello& theirs) {
  transport_.loop_.timers().cancel(timer_);
  state_ = State::open;
  ++transport_.counters_.frames_in;
  if (!waiting_.empty()) mark_dirty();
  if (is_paused_) stream_->stop_reading();
  transport_.handler_.on_open(id_, theirs);
}

void Connection::on_read(std::ptrdiff_t size) {
  if (size < 0) {
    if (const TlsSession* tls = stream_->tls(); tls != nullptr && !tls->failure().empty()) {
      return fail({.code = ErrorCode::closed,
                   .message = "TLS with " + name_ + " failed: " + tls->failure()});
    }
    const bool is_cut = !reader_.pending().empty();
    fail(error(ErrorCode::closed, static_cast<int>(size),
               "lost the connection to " + name_ + (is_cut ? " in the middle of a message" : "")));
    return;
  }
  if (crosses_cut()) return fail(cut_error());
  transport_.counters_.bytes_in += static_cast<std::uint64_t>(size);
  reader_.filled(static_cast<std::size_t>(size));
  hand_out();
}

void Connection::hand_out() {
  const auto alive = shared_from_this();
  while (state_ == State::greeting || (state_ == State::open && !is_paused_)) {
    const auto frame = reader_.next();
    if (!frame) {
      ++transport_.counters_.frames_malformed;
      fail(Error{.code = frame.error().code,
                 .message = name_ + " sent a malformed message: " + frame.error().message});
      break;
    }
    if (!frame->has_value() || !take(**frame)) break;
  }
  reader_.settle();
}

bool Connection::take(const FrameReader::Frame& frame) {
  if (state_ == State::greeting) {
    take_hello(frame);
  } else {
    ++transport_.counters_.frames_in;
    transport_.handler_.on_frame(id_, frame.header, frame.body);
  }
  return state_ == State::open;
}

void Connection::take_hello(const FrameReader::Frame& frame) {
  const auto [theirs, is_refusal] = read_greeting(frame);
  if (theirs) {
    opened(*theirs);
    return;
  }
  if (!is_refusal) ++transport_.counters_.frames_malformed;
  Error why = theirs.error();
  why.message = name_ + (is_refusal ? " refuses: " : ": ") + why.message;
  fail(why);
}

bool Connection::send(Bytes&& frame) {
  const std::size_t unsent = unsent_bytes();
  if (unsent == 0) large_bytes_ = 0;
  if (unsent > transport_.options_.queue_bytes + large_bytes_) return false;
  if (frame.size() > limits::frame_bytes) large_bytes_ = frame.size();
  append(std::move(frame));
  if (state_ != State::open) return true;
  mark_dirty();
  if (waiting_bytes_ > flush_bytes) flush();
  return true;
}

/// Queues a frame for sending. A single frame is sent straight from the caller's buffer. Several
/// small frames are copied into one buffer, because many small buffers would cost more time in
/// malloc and in the kernel.
void Connection::append(Bytes&& frame) {
  waiting_bytes_ += frame.size();
  ++waiting_frames_;
  const bool is_small = frame.size() <= small_frame_bytes;
  if (!is_small || waiting_.empty()) {
    waiting_.push_back(std::move(frame));
    is_last_shared_ = is_small;
    return;
  }
  const std::size_t together = waiting_.back().size() + frame.size();
  if (!is_last_shared_ || together > shared_bytes_most) {
    waiting_.push_back(std::exchange(spare_, {}));
    is_last_shared_ = true;
  } else if (waiting_.back().capacity() < together && spare_.capacity() >= together) {
    spare_.append(waiting_.back());
    waiting_.back().swap(spare_);
    spare_.clear();
  }
  waiting_.back().append(frame);
  give_back(std::move(frame));
}

/// Gives the buffers in waiting_ back to the pool, after their frames were passed to the socket.
/// One buffer is kept in spare_, to collect the next small frames.
void Connection::recycle() {
  for (Bytes& buffer : waiting_) {
    if (buffer.capacity() > spare_.capacity() && buffer.capacity() <= 2 * shared_bytes_most) {
      buffer.clear();
      buffer.swap(spare_);
    }
    give_back(std::move(buffer));
  }
  waiting_.clear();
}

void Connection::mark_dirty() {
  if (is_dirty_) return;
  is_dirty_ = true;
  transport_.dirty_.push_back(id_);
}

void Connection::flush() {
  is_dirty_ = false;
  if (state_ != State::open || waiting_.empty() || !stream_->can_write()) return;
  if (crosses_cut()) return later([this] { fail(cut_error()); });
  transport_.counters_.frames_out += waiting_frames_;
  transport_.counters_.bytes_out += waiting_bytes_;
  waiting_frames_ = 0;
  const std::size_t bytes = std::exchange(waiting_bytes_, 0);
  const int status = stream_->write(waiting_, transport_.counters_.writes);
  if (!stream_->can_write()) leaving_bytes_ = bytes;
  recycle();
  // Defer fail() to the next turn. It calls the connection's handler, which may be in the middle of
  // calling send() and does not expect a callback.
  if (status < 0) {
    later([this, status] {
      fail(error(ErrorCode::closed, status, "lost the connection to " + name_));
    });
  }
}

void Connection::on_written(int status) {
  leaving_bytes_ = 0;
  if (status < 0) {
    fail(error(ErrorCode::closed, status, "lost the connection to " + name_));
  } else if (!waiting_.empty()) {
    mark_dirty();
  }
}

void Connection::pause(bool paused) {
  if (is_paused_ == paused) return;
  is_paused_ = paused;
  if (state_ != State::open) return;
  if (paused) {
    stream_->stop_reading();
    return;
  }
  later([this] {
    hand_out();
    if (state_ == State::open && !is_paused_) static_cast<void>(stream_->start_reading());
  });
}

void Connection::close() {
  flush();
  transport_.loop_.timers().cancel(timer_);
  state_ = State::closed;
  if (stream_ != nullptr) std::exchange(stream_, nullptr)->close();
}

void Connection::fail(const Error& why) {
  const auto alive = shared_from_this();
  if (was_dialled_ && state_ != State::open) ++transport_.counters_.dials_failed;
  Connections& transport = transport_;
  transport.loop_.timers().cancel(timer_);
  state_ = State::closed;
  if (stream_ != nullptr) std::exchange(stream_, nullptr)->close();
  transport.remove(id_);
  transport.handler_.on_closed(id_, why);
}

/// Runs `call` in the next turn, unless the connection has ended by then.
void Connection::later(std::move_only_function<void()> call) {
  transport_.loop_.timers().start(Duration::zero(),
                                  [weak = weak_from_this(), call = std::move(call)]() mutable {
                                    const auto self = weak.lock();
                                    if (self != nullptr && self->state_ != State::closed) call();
                                  });
}

void Connection::limit(Duration time, const std::string& what) {
  transport_.loop_.timers().cancel(timer_);
  timer_ = transport_.loop_.timers().start(
      time, [this, what] { fail({.code = ErrorCode::closed, .message = name_ + ": " + what}); });
}

}  // namespace coterie::uv
