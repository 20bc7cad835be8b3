#pragma once

#include <functional>
#include <optional>

#include "base/bytes.h"
#include "base/error.h"
#include "storage/records/register.h"

namespace coterie {

/// Decodes a register without its entries and clients, and shows each entry to `visit`. Keeps only
/// as much of a lock and of decisions as TransactionMarks::are_pending() needs. This is cheaper
/// than decode_register(), and does not verify the checksum. Returns nullopt if the bytes are
/// malformed.
[[nodiscard]] std::optional<Register> skim_register(
    BytesView bytes, const std::function<void(const RegisterEntry&)>& visit);

/// Keeps what skim_register() keeps, but has the checks and errors of decode_register().
[[nodiscard]] Result<Register> check_and_skim_register(
    BytesView key, BytesView bytes, const std::function<void(const RegisterEntry&)>& visit);

}  // namespace coterie
