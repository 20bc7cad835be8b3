#include "base/env/uv/uv_address.h"

#include <array>
#include <cstring>
#include <string_view>

#if defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define COTERIE_THREAD_SANITIZER
#include <sanitizer/linux_syscall_hooks.h>

extern "C" void AnnotateIgnoreReadsBegin(const char* file, int line);
extern "C" void AnnotateIgnoreReadsEnd(const char* file, int line);
#endif
#endif

namespace coterie::uv {

std::optional<sockaddr_storage> to_socket_address(const Address& address) {
  sockaddr_storage storage{};
  const char* host = address.host.c_str();
  if (uv_ip4_addr(host, address.port, reinterpret_cast<sockaddr_in*>(&storage)) == 0 ||
      uv_ip6_addr(host, address.port, reinterpret_cast<sockaddr_in6*>(&storage)) == 0) {
    return storage;
  }
  return std::nullopt;
}

Address from_socket_address(const sockaddr* address) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (uv_ip_name(address, text.data(), text.size()) != 0) return {};
  // The prefix of IPv4-mapped addresses, which an IPv6 socket reports for IPv4 connections.
  constexpr std::string_view mapped = "::ffff:";
  std::string_view host = text.data();
  if (host.starts_with(mapped) && host.find('.') != std::string_view::npos) {
    host.remove_prefix(mapped.size());
  }
  std::uint16_t port = 0;  // the port is at the same place in IPv4 and IPv6 addresses
  std::memcpy(&port, address->sa_data, sizeof port);
  return Address{.host = std::string(host), .port = ntohs(port)};
}

Error error(ErrorCode code, int status, const std::string& what) {
  return Error{.code = code, .message = what + ": " + uv_strerror(status)};
}

// Calls uv_close() in a way that avoids false reports from the thread sanitizer.
//
// libuv closes a descriptor with a raw system call, which the sanitizer does not see. If another
// thread then reuses the descriptor's number, the sanitizer reports a race. So this function
// announces the close to the sanitizer first, and has it ignore the reads in uv_close().
void close(uv_handle_t* of, uv_close_cb on_closed) {
#ifdef COTERIE_THREAD_SANITIZER
  uv_os_fd_t fd = -1;
  if (uv_fileno(of, &fd) == 0) __sanitizer_syscall_pre_close(fd);
  AnnotateIgnoreReadsBegin(__FILE__, __LINE__);
  uv_close(of, on_closed);
  AnnotateIgnoreReadsEnd(__FILE__, __LINE__);
#else
  uv_close(of, on_closed);
#endif
}

}  // namespace coterie::uv
