#pragma once

#include <uv.h>

#include <optional>
#include <string>

#include "base/address.h"
#include "base/error.h"

// Converts between libuv's types and ours. For the uv_*.cc files only.
namespace coterie::uv {

/// Converts `address` to the form that socket calls take. Returns nullopt if the host is not a
/// numeric address.
[[nodiscard]] std::optional<sockaddr_storage> to_socket_address(const Address& address);
[[nodiscard]] Address from_socket_address(const sockaddr* address);
/// Returns an error with the message "<what>: <libuv's description of `status`>".
[[nodiscard]] Error error(ErrorCode code, int status, const std::string& what);

[[nodiscard]] inline const sockaddr* generic(const sockaddr_storage& address) {
  return reinterpret_cast<const sockaddr*>(&address);
}

/// handle() and stream() convert a pointer to a libuv struct to a pointer to its base type. This is
/// allowed, because the struct begins with the fields of the base type.
template <class Handle>
[[nodiscard]] uv_handle_t* handle(Handle* of) {
  return reinterpret_cast<uv_handle_t*>(of);
}
[[nodiscard]] inline uv_stream_t* stream(uv_tcp_t* of) {
  return reinterpret_cast<uv_stream_t*>(of);
}

/// Calls uv_close(), with annotations that prevent false race reports from ThreadSanitizer.
void close(uv_handle_t* of, uv_close_cb on_closed);

/// Closes a handle, then deletes the heap object that holds it. The handle's `data` must point to
/// that object.
template <class Holder, class Handle>
void close_and_delete(Handle* of) {
  close(handle(of), [](uv_handle_t* closed) { delete static_cast<Holder*>(closed->data); });
}

}  // namespace coterie::uv
