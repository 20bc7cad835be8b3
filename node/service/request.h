#pragma once

#include <cstdint>
#include <type_traits>

#include "base/instant.h"
#include "base/wire/messages.h"
#include "base/wire/messages_registers.h"

/// Facts about a client's request. A `Request` is a wire::Get, Put, Scan or Apply.
namespace coterie::service {

/// A request's arrival time. The event loop knows only that the request arrived between `earliest`
/// and `latest`.
struct Arrival {
  Instant earliest;
  Instant latest;
};

/// Says which followers may serve a read of registers. A follower is a node that is not the
/// register's coordinator.
enum class Followers : std::uint8_t {
  none,
  owner,     ///< for a read of one register
  any_node,  ///< for a read that names further registers
};

/// The key of a scan has no sort key. If the scan lists a partition, it has no partition key
/// either.
template <class Request>
[[nodiscard]] wire::Key key_of(const Request& request) {
  if constexpr (std::is_same_v<Request, wire::Scan>) {
    return {.bucket = request.bucket, .partition_key = request.partition_key};
  } else {
    return request.key;
  }
}

/// Returns true for a put, and for a call that may change a register.
template <class Request>
[[nodiscard]] bool is_write(const Request& request) {
  if constexpr (std::is_same_v<Request, wire::Apply>) return !request.id.is_zero();
  return std::is_same_v<Request, wire::Put>;
}

/// Returns true if the request belongs to a session, or is a get with a context.
template <class Request>
[[nodiscard]] bool has_floors(const Request& request) {
  if constexpr (std::is_same_v<Request, wire::Get>) {
    if (!request.at_least.empty()) return true;
  }
  if constexpr (requires { request.session; }) return !request.session.empty();
  return false;
}

/// Returns a time in the unit of a request's `not_after_ms`.
[[nodiscard]] inline std::uint64_t ms_since_1970(WallTime time) {
  return static_cast<std::uint64_t>(time.time_since_epoch().count());
}

}  // namespace coterie::service
