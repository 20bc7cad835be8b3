#pragma once

#include <string>

#include "base/error.h"

namespace coterie::tool {

/// Returns an error as JSON: {"error":{"code","message","in_doubt","retryable"}}. Every command of
/// coterie and cluster-admin prints this if it fails and the user gave --json.
[[nodiscard]] std::string to_json(const Error& error);

}  // namespace coterie::tool
