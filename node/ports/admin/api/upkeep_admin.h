#pragma once

#include <string>
#include <vector>

#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"
#include "node/transfer/anti_entropy/anti_entropy_status.h"
#include "node/transfer/hinted_handoff/handoff.h"
#include "node/transfer/scrub/scrub_status.h"

/// The handlers for /v1/handoff, /v1/repair, /v1/scrub and /v1/compact. They report on the work
/// that shards do in the background, and let operators control it.
namespace coterie::admin {

/// Combines the handoff status of all shards, but leaves out the counters. An owner that missed
/// writes has one entry for each kind of hint.
[[nodiscard]] transfer::HandoffStatus handoff_of(const std::vector<ShardStatus>& shards);

/// Returns the handoff status as JSON, in response to a GET. `now` is this node's wall-clock time.
[[nodiscard]] std::string handoff_document(const NodeStatus& status, WallTime now);

/// Answers a POST with the body {"action": "pause" | "resume" | "cancel", "target": a node's id}.
/// Errors: invalid_argument, refused, unavailable.
[[nodiscard]] Result<std::string> act_on_handoff(const HttpRequest& request, const Source& source);

/// Combines the anti-entropy status of all shards, including the progress of a repair or verify
/// that an operator started. It leaves out the counters.
[[nodiscard]] transfer::AntiEntropyStatus anti_entropy_of(const std::vector<ShardStatus>& shards);

/// Returns the response to GET /v1/repair. `now` is this node's wall-clock time. `may_read` says
/// which record keys the user may see; without it, the response shows no keys.
[[nodiscard]] std::string repair_document(const NodeStatus& status, WallTime now,
                                          const MayRead& may_read = {});

/// Answers POST /v1/repair. `status.view` must not be null. The JSON body's "action" is one of:
/// - "verify": compares this node's copies with those of the other owners and changes nothing. It
///   can be limited to a "member" (a node's id), a "partition" or a "bucket".
/// - "repair": like "verify", but also repairs the differences.
/// - "accept_loss": marks damaged copies of this node as complete, although data is lost. It needs
///   a "member" or a "partition".
/// - "cancel", "pause" or "resume".
/// Errors: invalid_argument, unknown_bucket, refused (another repair or verify is running),
/// unavailable.
[[nodiscard]] Result<std::string> act_on_repair(const NodeStatus& status,
                                                const HttpRequest& request, const Source& source);

/// Combines the scrub status of all shards. If a scrub is running on any shard, the result shows it
/// as running. It leaves out the counters.
[[nodiscard]] transfer::ScrubStatus scrub_of(const std::vector<ShardStatus>& shards);

/// Returns the JSON answer to GET /v1/scrub: the progress of the running scrub and the results of
/// the last one. `now` is this node's wall clock.
[[nodiscard]] std::string scrub_document(const NodeStatus& status, WallTime now);

/// Answers a POST with the body {"action": "scrub" | "cancel"}. Errors: invalid_argument,
/// unavailable.
[[nodiscard]] Result<std::string> act_on_scrub(const HttpRequest& request, const Source& source);

/// Returns the JSON answer to GET /v1/compact: the size of this node's tables, and the progress of
/// the running compaction or the result of the last one.
[[nodiscard]] std::string compact_document(const NodeStatus& status);

/// Answers a POST with the body {"action": "compact" | "cancel"}. Errors: invalid_argument,
/// unavailable.
[[nodiscard]] Result<std::string> act_on_compact(const HttpRequest& request, const Source& source);

}  // namespace coterie::admin
