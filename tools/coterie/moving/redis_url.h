#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/address.h"
#include "base/error.h"
#include "client/options.h"

namespace coterie::tool {

/// redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]
struct RedisUrl {
  Address address = {};
  client::Account account = {};
  std::optional<std::uint32_t> database = {};
};

/// Returns true if `text` begins with a scheme of Redis or Valkey.
[[nodiscard]] bool is_redis_url(std::string_view text);
/// Error: `invalid_argument`. Its message never quotes the URL, which may contain a password.
[[nodiscard]] Result<RedisUrl> parse_redis_url(std::string_view text);

}  // namespace coterie::tool
