#pragma once

#include <string_view>

#include "base/error.h"

namespace coterie {

/// A bucket at its size limit refuses data with ErrorCode::refused and a message that begins with
/// this text. Clients retry `read_only` at other nodes, which would be in vain here.
inline constexpr std::string_view bucket_full_prefix = "the bucket is full: ";

[[nodiscard]] inline bool is_bucket_full(ErrorCode code, std::string_view message) {
  return code == ErrorCode::refused && message.starts_with(bucket_full_prefix);
}
[[nodiscard]] inline bool is_bucket_full(const Error& error) {
  return is_bucket_full(error.code, error.message);
}

}  // namespace coterie
