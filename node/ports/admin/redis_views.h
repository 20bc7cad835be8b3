#pragma once

#include <functional>
#include <span>
#include <string>

#include "node/ports/admin/inner_port.h"
#include "ring/bucket.h"

/// Turns the stored records of a linearizable Redis database into its keys, for the console.
namespace coterie::admin {

/// Reads a page of the bucket with the user's rights. `query` has the parameters of a range.
using ReadRange = std::function<Result<InnerAnswer>(const std::string& query)>;

/// Replaces each head in a page of records by its Redis key, and leaves the elements out.
[[nodiscard]] std::string with_redis_keys(const std::string& page);

/// Returns a Redis key with its text, or with the page of its elements that begins at `cursor`.
/// Passes on the first answer of `read` that is no success. Errors: not_found.
[[nodiscard]] Result<InnerAnswer> read_redis_key(const ReadRange& read,
                                                 std::span<const KeyLayout> layouts, BytesView key,
                                                 const std::string& cursor);

}  // namespace coterie::admin
