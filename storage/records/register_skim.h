#pragma once

#include <functional>
#include <optional>

#include "base/bytes.h"
#include "storage/records/register.h"

namespace coterie {

/// Decodes a register without its entries, clients and decisions, and without the home of its lock.
/// Shows each entry to `visit`. This is cheaper than decode_register(), and does not verify the
/// checksum. Returns nullopt if the bytes are malformed.
[[nodiscard]] std::optional<Register> skim_register(
    BytesView bytes, const std::function<void(const RegisterEntry&)>& visit);

}  // namespace coterie
