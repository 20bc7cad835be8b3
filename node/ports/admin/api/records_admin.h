#pragma once

#include <string>

#include "node/ports/admin/api/source.h"
#include "node/ports/admin/http/http_server.h"

namespace coterie::admin {

/// Returns true if the bucket holds records of applications, and the user may read some of them.
[[nodiscard]] bool may_browse(const HttpRequest& request, const Bucket& bucket);

/// Answers GET /v1/records: the buckets, the keys of a bucket, or the records of a key. It shows
/// only what the user may read. `epoch` is the node's present epoch.
[[nodiscard]] Result<std::string> records_document(const Epoch& epoch, const HttpRequest& request,
                                                   const Source& source);

}  // namespace coterie::admin
