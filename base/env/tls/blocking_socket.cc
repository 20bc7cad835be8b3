#include "base/env/tls/blocking_socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "base/env/posix/system.h"

namespace coterie {

void acknowledge_now(int socket) {
  const int on = 1;
  static_cast<void>(::setsockopt(socket, IPPROTO_TCP, TCP_QUICKACK, &on, sizeof on));
}

void BlockingSocket::limit_time(Duration time) {
  deadline_ = SystemClock().now() + time;
}

bool BlockingSocket::wait_for(short events, Duration at_most) const {
  if (at_most <= Duration::zero()) return false;
  const auto time = std::chrono::ceil<std::chrono::milliseconds>(at_most);
  pollfd wanted{.fd = socket_, .events = events, .revents = 0};
  while (true) {
    const int ready = ::poll(&wanted, 1, static_cast<int>(time.count()));
    if (ready >= 0 || errno != EINTR) return ready > 0;
  }
}

std::optional<char> BlockingSocket::peek(Duration at_most) const {
  char first = 0;
  if (!wait_for(POLLIN, at_most) || ::recv(socket_, &first, 1, MSG_PEEK | MSG_DONTWAIT) != 1) {
    return std::nullopt;
  }
  return first;
}

bool BlockingSocket::start_tls(std::shared_ptr<TlsSession> session, std::mutex* turn) {
  tls_ = std::move(session);
  while (send_all(tls_->take_output())) {
    if (tls_->is_established()) {
      acknowledge_now(socket_);
      return true;
    }
    if (tls_->has_input_ended() || receive(turn) <= 0) break;
  }
  return false;
}

std::ptrdiff_t BlockingSocket::receive(std::mutex* turn) {
  if (bytes_left_ == 0) return -1;
  if (!wait_for(POLLIN, std::min(patience_, deadline_ - SystemClock().now()))) return -1;
  std::array<char, 16U << 10> space;
  const auto size =
      ::recv(socket_, space.data(), std::min(space.size(), bytes_left_), MSG_DONTWAIT);
  if (size <= 0) {
    if (tls_ != nullptr) tls_->on_socket_end();
    return size;
  }
  const BytesView received(space.data(), static_cast<std::size_t>(size));
  bytes_left_ -= received.size();
  input_.erase(0, std::exchange(used_, 0));
  const auto lock = turn == nullptr ? std::unique_lock<std::mutex>() : std::unique_lock(*turn);
  input_ += tls_ == nullptr ? Bytes(received) : tls_->decrypt(received);
  return size;
}

std::ptrdiff_t BlockingSocket::read(std::span<char> into) {
  while (used_ == input_.size()) {
    if (tls_ != nullptr && tls_->has_input_ended()) return tls_->failure().empty() ? 0 : -1;
    if (const auto size = receive(nullptr); size <= 0) return size;
  }
  const std::size_t count = input_.copy(into.data(), into.size(), used_);
  used_ += count;
  return static_cast<std::ptrdiff_t>(count);
}

bool BlockingSocket::write(BytesView bytes) {
  if (tls_ == nullptr) return send_all(bytes);
  tls_->encrypt(bytes);
  return send_all(tls_->take_output()) && tls_->failure().empty();
}

void BlockingSocket::end_output() {
  if (tls_ == nullptr) return;
  tls_->end_output();
  static_cast<void>(send_all(tls_->take_output()));
}

bool BlockingSocket::send_all(BytesView bytes) const {
  while (!bytes.empty()) {
    const auto sent = ::send(socket_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent >= 0) {
      bytes.remove_prefix(static_cast<std::size_t>(sent));
    } else if (errno != EAGAIN || !wait_for(POLLOUT, patience_)) {
      return false;
    }
  }
  return true;
}

}  // namespace coterie
