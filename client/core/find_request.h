#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/error.h"
#include "base/wire/codec.h"
#include "client/core/call.h"

namespace coterie::client {

/// Runs the checks on a query and its cursor that do not need the definition of the index.
[[nodiscard]] Result<void> check_find(const FindCall& call);
/// Returns how much memory a query takes while it is in progress.
[[nodiscard]] std::size_t bytes_of_find(const FindCall& call);
[[nodiscard]] Bytes encode_find(const FindCall& call, BucketId bucket,
                                const wire::Envelope& envelope, BytesView demand);

/// Returns true if a node has asked for a long wait before the next query, as it does during the
/// build of an index. Other nodes would say the same, so the caller gets this error at once.
[[nodiscard]] inline bool must_query_later(const Call& call, const Error& error) {
  constexpr std::uint32_t long_wait_ms = 1000;
  return call.is_query() && error.code == ErrorCode::unavailable &&
         error.retry_after_ms >= long_wait_ms;
}

}  // namespace coterie::client
