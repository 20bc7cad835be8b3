#pragma once

#include <optional>
#include <string_view>

#include "node/process/node.h"

namespace coterie::admin {

/// Says why a healthy member is not ready: it has no quorum, it stops, or the cluster cannot rely
/// on its copies yet. Returns nullopt if it is ready.
[[nodiscard]] std::optional<std::string_view> why_unready(const NodeStatus& status);

}  // namespace coterie::admin
