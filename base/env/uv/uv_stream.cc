#include "base/env/uv/uv_stream.h"

#include <sys/socket.h>

#include <algorithm>

#include "base/check.h"
#include "base/env/traffic.h"
#include "base/env/uv/uv_address.h"
#include "base/spare_buffers.h"

namespace coterie::uv {

namespace {

constexpr unsigned keep_alive_seconds = 30;
/// The maximum number of buffers that Linux accepts in one writev() call.
constexpr std::size_t buffers_a_call = 1024;

Stream& self(void* data) {
  return *static_cast<Stream*>(data);
}

/// Returns this thread's 48 KiB buffer for reading encrypted bytes. A TLS session may have another
/// 16 KiB buffered from earlier reads, so one read yields at most 64 KiB of plaintext.
std::span<char> encrypted_space() {
  thread_local std::vector<char> space(std::size_t{48} << 10);
  return space;
}

/// Presents the frames that have not been sent yet as an array of libuv buffers.
class Unsent {
 public:
  explicit Unsent(const std::vector<Bytes>& frames) : buffers_(kept()) {
    buffers_.clear();
    for (const Bytes& frame : frames) {
      buffers_.push_back(
          uv_buf_init(const_cast<char*>(frame.data()), static_cast<unsigned>(frame.size())));
    }
  }

  void skip(std::size_t bytes) {
    while (bytes > 0) {
      uv_buf_t& first = buffers_[begin_];
      const std::size_t part = std::min(bytes, first.len);
      first.base += part;
      first.len -= part;
      bytes -= part;
      if (first.len == 0) ++begin_;
    }
  }

  [[nodiscard]] bool empty() const { return begin_ == buffers_.size(); }
  [[nodiscard]] std::span<uv_buf_t> all() { return std::span(buffers_).subspan(begin_); }

 private:
  /// Returns a thread-local list of buffers that is reused for every write. One list is enough,
  /// because libuv copies any entries that it still needs after the write call returns.
  static std::vector<uv_buf_t>& kept() {
    thread_local std::vector<uv_buf_t> buffers;
    return buffers;
  }

  std::vector<uv_buf_t>& buffers_;
  std::size_t begin_ = 0;
};

}  // namespace

Stream::Stream(uv_loop_t* loop, std::shared_ptr<StreamEvents> events) : events_(std::move(events)) {
  uv_tcp_init(loop, &tcp_);
  tcp_.data = connect_.data = write_.data = this;
}

int Stream::connect(const sockaddr* to) {
  const int status = uv_tcp_connect(&connect_, &tcp_, to, [](uv_connect_t* request, int result) {
    const auto events = self(request->data).events_;
    if (events != nullptr) events->on_connected(result);
  });
  if (status != 0) return status;
  uv_tcp_nodelay(&tcp_, 1);
  uv_tcp_keepalive(&tcp_, 1, keep_alive_seconds);
  return 0;
}

int Stream::open(FileDescriptor socket, OpenSockets& sockets) {
  const int status = uv_tcp_open(&tcp_, socket.get());
  if (status != 0) return status;
  sockets.add(socket.release());
  listed_in_ = &sockets;
  uv_tcp_nodelay(&tcp_, 1);
  uv_tcp_keepalive(&tcp_, 1, keep_alive_seconds);
  return 0;
}

int Stream::start_reading() {
  const int status = uv_read_start(
      stream(&tcp_),
      [](uv_handle_t* of, std::size_t, uv_buf_t* buffer) {
        StreamEvents* events = self(of->data).events_.get();
        if (events == nullptr) return;
        const auto space =
            self(of->data).tls_ == nullptr ? events->read_space() : encrypted_space();
        *buffer = uv_buf_init(space.data(), static_cast<unsigned>(space.size()));
      },
      [](uv_stream_t* of, ssize_t size, const uv_buf_t*) {
        if (size > 0) thread_traffic().received_bytes += static_cast<std::size_t>(size);
        const auto events = self(of->data).events_;
        if (events == nullptr || size == 0) return;
        if (self(of->data).tls_ == nullptr) return events->on_read(size);
        self(of->data).on_encrypted_read(*events, size);
      });
  return status == UV_EALREADY ? 0 : status;
}

void Stream::on_encrypted_read(StreamEvents& events, std::ptrdiff_t size) {
  if (size < 0) {
    tls_->on_socket_end();
    return events.on_read(size);
  }
  BytesView received(encrypted_space().data(), static_cast<std::size_t>(size));
  for (bool is_full = true; is_full;) {
    const auto space = events.read_space();
    const std::size_t count = tls_->decrypt(std::exchange(received, {}), space);
    is_full = count == space.size();
    if (count > 0) events.on_read(static_cast<std::ptrdiff_t>(count));
    if (events_ == nullptr) return;
  }
  std::uint64_t calls = 0;
  int status = write_encrypted(calls);
  if (tls_->has_input_ended()) status = tls_->failure().empty() ? UV_EOF : UV_EPROTO;
  if (status == 0) return;
  stop_reading();
  events.on_read(status);
}

void Stream::stop_reading() {
  uv_read_stop(stream(&tcp_));
}

int Stream::write(std::vector<Bytes>& frames, std::uint64_t& calls) {
  check(can_write(), "one write at a time");
  if (tls_ == nullptr) return write_raw(frames, calls);
  for (const Bytes& frame : frames) tls_->encrypt(frame);
  return tls_->failure().empty() ? write_encrypted(calls) : UV_EPROTO;
}

int Stream::write_encrypted(std::uint64_t& calls) {
  if (!tls_->has_output() || !can_write()) return 0;
  encrypted_.push_back(tls_->take_output());
  const int status = write_raw(encrypted_, calls);
  if (!encrypted_.empty()) give_back(std::move(encrypted_.back()));
  encrypted_.clear();
  return status;
}

int Stream::write_raw(std::vector<Bytes>& frames, std::uint64_t& calls) {
  Unsent unsent(frames);
  while (!unsent.empty()) {
    const auto buffers = unsent.all().first(std::min(unsent.all().size(), buffers_a_call));
    ++calls;
    const int sent =
        uv_try_write(stream(&tcp_), buffers.data(), static_cast<unsigned>(buffers.size()));
    if (sent == UV_EAGAIN) break;
    if (sent < 0) return sent;
    thread_traffic().sent_bytes += static_cast<std::size_t>(sent);
    unsent.skip(static_cast<std::size_t>(sent));
  }
  if (unsent.empty()) return 0;
  in_flight_.swap(frames);
  const auto buffers = unsent.all();
  for (const uv_buf_t& buffer : buffers) thread_traffic().sent_bytes += buffer.len;
  return uv_write(
      &write_, stream(&tcp_), buffers.data(), static_cast<unsigned>(buffers.size()),
      [](uv_write_t* request, int status) { self(request->data).on_raw_written(status); });
}

void Stream::on_raw_written(int status) {
  in_flight_.clear();
  const auto events = events_;
  if (events == nullptr) return;
  std::uint64_t calls = 0;
  if (status == 0 && tls_ != nullptr) status = write_encrypted(calls);
  if (status != 0 || can_write()) events->on_written(status);
}

void Stream::end_tls() {
  uv_os_fd_t socket = -1;
  if (tls_ == nullptr || !can_write() || uv_fileno(handle(&tcp_), &socket) != 0) return;
  tls_->end_output();
  const Bytes last = tls_->take_output();
  if (last.empty()) return;
  static_cast<void>(::send(socket, last.data(), last.size(), MSG_DONTWAIT | MSG_NOSIGNAL));
}

void Stream::close() {
  end_tls();
  if (uv_os_fd_t socket = -1; listed_in_ != nullptr && uv_fileno(handle(&tcp_), &socket) == 0) {
    listed_in_->remove(socket);
  }
  events_.reset();
  uv::close(handle(&tcp_), [](uv_handle_t* closed) { delete &self(closed->data); });
}

}  // namespace coterie::uv
