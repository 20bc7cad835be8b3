#pragma once

#include "base/bytes.h"

/// An error of the Redis protocol is only a line of text. Where Redis has no code for it, the tools
/// recognize these words. Released nodes and tools use them too, so they never change.
namespace coterie::redis::error_words {

inline constexpr BytesView in_doubt = "ERR the command may or may not";
inline constexpr BytesView eventual_database = "needs a linearizable bucket";
inline constexpr BytesView no_catalog = "needs a database in a linearizable bucket";
inline constexpr BytesView no_bucket = "which does not exist";
inline constexpr BytesView other_number = "which the cluster serves as database";

}  // namespace coterie::redis::error_words
