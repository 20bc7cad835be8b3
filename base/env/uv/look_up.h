#pragma once

#include <chrono>
#include <functional>
#include <vector>

#include "base/address.h"
#include "base/error.h"
#include "base/instant.h"

namespace coterie {

/// The IP addresses of a host name (at least one), or the error `not_found`. IPv4 addresses come
/// first, so that callers that take only the first address all get the same one.
using LookedUp = Result<std::vector<Address>>;

/// Resolves `name` on a separate thread and calls `done` there. The thread is never joined, not
/// even at exit, because an unresponsive name server may block it for half a minute.
void look_up_aside(const Address& name, std::move_only_function<void(LookedUp)> done);

/// Resolves `name`. Blocks until the answer arrives or the timeout `patience` expires.
[[nodiscard]] LookedUp look_up(const Address& name, Duration patience = std::chrono::seconds(5));

}  // namespace coterie
