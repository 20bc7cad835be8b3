#pragma once

#include <type_traits>

#include "base/error.h"
#include "base/session/floors.h"
#include "base/wire/messages.h"
#include "ring/epoch.h"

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

/// A session never reads from fallbacks, because horizons do not cover the writes in their hints.
template <class Read>
[[nodiscard]] wire::Sloppy sloppy_of(const Read& read) {
  return read.session.empty() ? read.sloppy : wire::Sloppy::no;
}

/// Returns an error if the request's session belongs to another cluster.
template <class Request>
[[nodiscard]] Result<void> check_session(const Request& request, const Epoch& epoch) {
  if constexpr (requires { request.session; }) {
    if (!request.session.empty()) return session::check_cluster(request.session, epoch.cluster());
  }
  return {};
}

}  // namespace coterie::service
