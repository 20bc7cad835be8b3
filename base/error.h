#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace coterie {

/// The kind of an error, named for what the caller can do about it. The numbers are part of the
/// wire protocol and are never reused.
enum class ErrorCode : std::uint8_t {
  /// The request is invalid. Retrying it unchanged will fail again.
  invalid_argument = 1,
  /// A key, value, record or batch exceeds a limit of base/limits.h.
  too_large = 2,
  /// The key already has the maximum number of siblings. Read it, resolve the siblings, and put the
  /// result with the context of that read.
  too_many_siblings = 3,
  /// The context belongs to another key.
  wrong_context = 4,
  /// This node does not know the bucket. If the bucket is new, the node may not have heard of it
  /// yet.
  unknown_bucket = 5,
  /// Too few owners can be reached. Nothing was executed.
  unavailable = 6,
  /// The node is too busy to take another request. Nothing was executed. Retry after
  /// `retry_after_ms`.
  overloaded = 7,
  /// The deadline passed before anything was executed.
  expired = 8,
  /// The write may have been executed, or may be executed later. Read the key to find out.
  unknown_outcome = 9,
  /// This node cannot serve the key. Fetch the ring and ask an owner.
  not_owner = 10,
  /// The sender's configuration of the partition is too old, so this copy's fence refuses it.
  stale_configuration = 11,
  /// This copy may lack data, so its answer does not count towards a read quorum.
  unsure = 12,
  /// The disk or the database is full. Reads and deletes still work, but other writes are refused.
  read_only = 13,
  /// Some bytes are damaged: truncated, malformed, or with a wrong checksum.
  corrupt = 14,
  /// This build does not know the version of a format or of the protocol.
  unsupported_version = 15,
  /// The system reported an error, for example for a file, a socket or memory.
  io = 16,
  /// The other side has gone away or is stopping.
  closed = 17,
  /// The action is not allowed, at least not in the current state.
  refused = 18,
  /// The requested object does not exist.
  not_found = 19,
  /// There is a defect in Coterie itself.
  internal = 20,
  /// The fallbacks cannot keep more hints for absent owners. Nothing was executed. Writes work
  /// again once the owners are back.
  hints_full = 21,
  /// Another coordinator is changing the same partition key. Nodes send this only to each other,
  /// never to clients.
  outbid = 22,
  /// A condition in the request was not met. Nothing was changed.
  condition_failed = 23,
  /// The client has not logged in, or a password or certificate was not accepted.
  unauthenticated = 24,
  /// The user's roles do not allow the request.
  forbidden = 25,
  /// The key of a merging bucket holds a value of another type. Nothing was changed.
  wrong_type = 26,
  /// A counter of a merging bucket would leave the range of 64-bit numbers. Nothing was changed.
  overflow = 27,
};
inline constexpr ErrorCode last_error_code = ErrorCode::overflow;

/// Tells errors with the same code apart, so that no program needs to read a message. The numbers
/// are part of the wire protocol and are never reused. Treat an unknown one like `none`.
enum class ErrorReason : std::uint8_t {
  none = 0,
  bucket_full = 1,         ///< the bucket is at its size limit, so no other node takes the data
  needs_linearizable = 2,  ///< the request does not work in an eventual bucket
  // Only nodes act on these reasons.
  exceeds_round = 3,       ///< the call must run as a large change (Pages::hurry())
  lacks_listing = 4,       ///< the call must bring the keys that match a pattern
  other_cluster = 5,       ///< the two nodes are members of different clusters
  other_cluster_name = 6,  ///< the two nodes differ in `cluster.name`
  other_gossip_key = 7,    ///< the two nodes differ in `cluster.gossip_key`
  stream_too_early = 8,    ///< the source of a stream has not begun the change of owners yet
  // These reasons arise in the client.
  damaged_cursor = 9,      ///< the cursor of a feed cannot be read
  cursors_forbidden = 10,  ///< the user may not use the bucket that keeps the readers' cursors
  output_failed = 11,      ///< a tool cannot write to its standard output
  // Programs act on these reasons, too.
  rate_limited = 12,    ///< the bucket is above its rate limit; other nodes refuse it, too
  bad_session = 13,     ///< the session is damaged or of another cluster; begin a new one
  not_repeatable = 14,  ///< a repetition of the write could take effect a second time
};

/// Whether a failed request may have taken effect.
enum class Executed : std::uint8_t { no, unknown };

[[nodiscard]] Executed executed(ErrorCode code);
/// Returns true if the same request may succeed later or at another node.
[[nodiscard]] bool retryable(ErrorCode code);
/// The stable name of the code, for JSON and logs.
[[nodiscard]] std::string_view name(ErrorCode code);

/// An expected failure. The code and the reason are for the caller. The message tells people what
/// is wrong and what to do.
struct Error {
  ErrorCode code = ErrorCode::internal;
  std::string message{};
  /// How long to wait before retrying. 0 if waiting makes no difference.
  std::uint32_t retry_after_ms = 0;
  /// Tells the two causes of a `stale_configuration` error apart; other errors do not set it. 0
  /// means that the sender's configuration is too old. Any other value is the generation of a purge
  /// that ran after the sender had read the record. The sender must then read and send the record
  /// again.
  std::uint64_t generation = 0;
  /// The epoch of the node that refused the request. Only set if the code is `stale_configuration`
  /// and `generation` is 0.
  EpochNumber epoch = {};
  /// The reason stays if the code later becomes `unknown_outcome`. Only the code says whether the
  /// request may have been executed.
  ErrorReason reason = ErrorReason::none;
};

/// Returns true if a request had no effect, because its bucket is at its size limit.
[[nodiscard]] inline bool is_bucket_full(const Error& error) {
  return error.code == ErrorCode::refused && error.reason == ErrorReason::bucket_full;
}

template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] inline std::unexpected<Error> fail(ErrorCode code, std::string message,
                                                 ErrorReason reason = ErrorReason::none) {
  return std::unexpected(Error{.code = code, .message = std::move(message), .reason = reason});
}

}  // namespace coterie
