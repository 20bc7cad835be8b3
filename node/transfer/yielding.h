#pragma once

#include <chrono>

#include "base/instant.h"

namespace coterie::transfer {

/// The maximum time that background work pauses for waiting clients. After that, a little work is
/// done even if clients are still waiting.
inline constexpr Duration yields_most = std::chrono::seconds(10);
/// How long background work pauses before it checks again whether clients are waiting.
inline constexpr Duration yield_pause = std::chrono::milliseconds(50);

}  // namespace coterie::transfer
