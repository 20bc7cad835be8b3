#pragma once

#include <optional>

#include "node/ports/redis/server/context.h"

namespace coterie::redis {

/// Returns the settings that a connection with the settings `before` has after this CLIENT
/// TRACKING. Does not check whether the target of REDIRECT exists.
[[nodiscard]] Refusable<Tracking> tracking_after(const Tracking& before, Words words);

/// Executes CLIENT CACHING, GETREDIR or TRACKINGINFO. Returns nullopt for other forms of CLIENT.
[[nodiscard]] std::optional<Bytes> run_on_tracking(Caller& caller, Words words);

/// Returns the prefix under which a connection in the mode BCAST follows this key, if there is one.
[[nodiscard]] std::optional<BytesView> prefix_of(const Tracking& tracking, BytesView key);

inline constexpr BytesView no_redirect_target =
    "ERR The client ID you want redirect to does not exist";

}  // namespace coterie::redis
