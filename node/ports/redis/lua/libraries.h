#pragma once

#include <expected>

#include "base/bytes.h"
#include "redis_formats/catalog_records.h"

/// The names in the libraries of FUNCTION LOAD.
namespace coterie::redis {

/// Returns the name in a first line such as "#!lua name=shop", or the error for the client.
[[nodiscard]] std::expected<BytesView, Bytes> library_name_in(BytesView code);
/// Returns true if a library or function may have this name.
[[nodiscard]] bool is_valid_code_name(BytesView name);
/// Removes the text up to the next separator from `rest`, and returns it.
BytesView take_until(BytesView& rest, BytesView separators);

}  // namespace coterie::redis
