#pragma once

#include <string>
#include <vector>

#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"
#include "node/transfer/anti_entropy/anti_entropy_status.h"

/// These functions handle requests for /v1/repair at the admin door. They let operators monitor and
/// control anti-entropy.
namespace coterie::admin {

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

}  // namespace coterie::admin
