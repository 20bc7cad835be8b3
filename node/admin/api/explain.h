#pragma once

#include <span>
#include <string>

#include "base/instant.h"
#include "node/admin/http/http_server.h"
#include "node/process/node.h"
#include "node/shard/inspections.h"

namespace coterie::admin {

/// The key that a request to `explain` asks about, and its place on the ring.
struct Question {
  // The key's bucket. Points into the epoch, which must outlive this object.
  const Bucket* bucket = nullptr;
  Bytes partition_key;
  Bytes sort_key;
  Token token;
  PartitionId partition;
  Bytes key;  // the key as encoded for storage
};

/// Reads the parameters of the request: bucket (if missing, "default"), key or key_base64, and
/// sort_key or sort_key_base64. Errors: invalid_argument, too_large, unknown_bucket.
[[nodiscard]] Result<Question> read_question(const HttpRequest& request, const Epoch& epoch);

/// Returns the JSON response to an `explain` request; docs/reference/http.md describes it.
/// `status.view` must be set.
[[nodiscard]] std::string explain_document(const NodeStatus& status, const Question& question,
                                           std::span<const Inspection> owners, WallTime now);

}  // namespace coterie::admin
