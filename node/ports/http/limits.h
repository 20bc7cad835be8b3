#pragma once

#include <chrono>
#include <cstddef>

/// The limits of the HTTP server. They hold on the S3 port and on the HTTP port.
namespace coterie::limits {

/// The request line and the headers of a request.
inline constexpr std::size_t http_head_bytes = 32U << 10;
/// A connection reads this much of a body before the request asks for it.
inline constexpr std::size_t http_early_body_bytes = 32U << 10;
/// A connection is closed if it is idle, or does not read a piece of its answer, for this long.
inline constexpr std::chrono::seconds http_idle_time{120};
/// Within this time, a client must send all headers of a request, or http_progress_bytes of its
/// body.
inline constexpr std::chrono::seconds http_request_time{30};
inline constexpr std::size_t http_progress_bytes = 16U << 10;
/// A node that stops keeps idle connections open for this long, because requests may be on their
/// way. These requests must finish in the rest of limits::drain_most.
inline constexpr std::chrono::seconds http_stop_grace{1};
/// After http_stop_grace, the node closes idle connections at this interval.
inline constexpr std::chrono::milliseconds http_stop_check{100};

}  // namespace coterie::limits
