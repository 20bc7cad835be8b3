#include <sys/socket.h>
#include <sys/time.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <string>

#include "base/env/posix/file_descriptor.h"
#include "base/env/posix/system.h"
#include "base/random.h"
#include "bench/compare/server_process.h"
#include "bench/machine/socket_pairs.h"

namespace coterie::bench {
namespace {

constexpr std::uint16_t lowest_port = 10'000;
constexpr int tries_most = 10'000;

/// Returns the first port of the kernel's ephemeral port range.
std::uint16_t kernels_first_port() {
  std::ifstream in("/proc/sys/net/ipv4/ip_local_port_range");
  unsigned first = 0;
  return in >> first && first <= 65535 ? static_cast<std::uint16_t>(first) : 32768;
}

}  // namespace

Result<std::vector<std::uint16_t>> free_ports(std::size_t count) {
  std::vector<std::uint16_t> ports;
  // Keep a socket open on each port found so far, so that no port is picked twice.
  std::vector<FileDescriptor> held;
  Random random(random_bits());
  const std::uint16_t end = std::max<std::uint16_t>(kernels_first_port(), lowest_port + 1000);
  for (int i = 0; i < tries_most && ports.size() < count; ++i) {
    const auto port = static_cast<std::uint16_t>(lowest_port + random.below(end - lowest_port));
    FileDescriptor tcp = bound_on_loopback(SOCK_STREAM, port);
    FileDescriptor udp = bound_on_loopback(SOCK_DGRAM, port);
    if (!tcp.is_open() || !udp.is_open()) continue;
    ports.push_back(port);
    held.push_back(std::move(tcp));
    held.push_back(std::move(udp));
  }
  if (ports.size() < count) return fail(ErrorCode::io, "there are not enough free ports");
  return ports;
}

bool accepts(std::uint16_t port) {
  return connected_on_loopback(port).is_open();
}

bool all_accept(const std::vector<std::uint16_t>& ports) {
  return std::ranges::all_of(ports, accepts);
}

std::string ask_server(std::uint16_t port, std::string_view request,
                       const std::function<bool(std::string_view)>& is_whole) {
  const FileDescriptor socket = connected_on_loopback(port);
  if (!socket.is_open() || !write_all(socket.get(), request.data(), request.size())) return {};
  const timeval timeout{.tv_sec = 2, .tv_usec = 0};
  ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  std::string answer;
  std::array<char, 4096> buffer;
  while (!is_whole(answer)) {
    const ssize_t got = ::recv(socket.get(), buffer.data(), buffer.size(), 0);
    if (got <= 0) break;
    answer.append(buffer.data(), static_cast<std::size_t>(got));
  }
  return answer;
}

std::string http_request(std::uint16_t port, const std::string& start, const std::string& headers) {
  return ask_server(
      port, start + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" + headers + "\r\n",
      [](std::string_view) { return false; });
}

std::optional<std::string> http_get(std::uint16_t port, const std::string& path,
                                    const std::string& headers) {
  const std::string answer = http_request(port, "GET " + path, headers);
  if (!answer.starts_with("HTTP/1.1 200")) return std::nullopt;
  const auto blank = answer.find("\r\n\r\n");
  return blank == std::string::npos ? std::string() : answer.substr(blank + 4);
}

}  // namespace coterie::bench
