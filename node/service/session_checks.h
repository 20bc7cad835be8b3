#pragma once

#include <type_traits>

#include "base/wire/messages.h"

namespace coterie::service {

/// Returns true if the request belongs to a session, or is a get with a context.
template <class Request>
[[nodiscard]] bool has_floors(const Request& request) {
  if constexpr (std::is_same_v<Request, wire::Get>) {
    if (!request.at_least.empty()) return true;
  }
  if constexpr (requires { request.session; }) return !request.session.empty();
  return false;
}

}  // namespace coterie::service
