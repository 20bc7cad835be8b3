#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/instant.h"
#include "node/ports/admin/api/redis_keys.h"
#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"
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
  // If the question is about a Redis key: the layout in which it is looked for, the key, and what
  // each owner holds of it.
  KeyLayout layout = KeyLayout::none;
  Bytes redis_key = {};
  std::vector<RedisCopy> redis_copies = {};
};

/// Reads the parameters of the request: bucket (if missing, "default"), key or key_base64, and
/// sort_key or sort_key_base64. With a `layout`, the key is a Redis key. Errors: invalid_argument,
/// too_large, unknown_bucket.
[[nodiscard]] Result<Question> read_question(const HttpRequest& request, const Epoch& epoch,
                                             KeyLayout layout = KeyLayout::none);

/// Returns the JSON response to an `explain` request; docs/reference/admin-api.md describes it.
/// `status.view` must be set.
[[nodiscard]] std::string explain_document(const NodeStatus& status, const Question& question,
                                           std::span<const Inspection> owners, WallTime now);

/// Asks the owners, and returns the explain_document(). In a Redis database, a key without a sort
/// key is a Redis key, unless only a record of the native protocol has that name.
[[nodiscard]] Result<std::string> explain_key(const NodeStatus& status, const HttpRequest& request,
                                              const Source& source, WallTime now);

/// Returns a parameter that is given as text (`key=`) or in Base64 (`key_base64=`). The result is
/// empty if the request has neither form.
[[nodiscard]] Result<Bytes> bytes_parameter(const HttpRequest& request, const std::string& name);

}  // namespace coterie::admin
