#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace coterie {

/// Encodes bytes as standard Base64 (RFC 4648, section 4), with padding.
[[nodiscard]] std::string to_base64(BytesView bytes);
/// Decodes the output of to_base64(). Returns nullopt for any other text.
[[nodiscard]] std::optional<Bytes> from_base64(std::string_view text);

/// Returns Base64 that a URL can hold as it is (RFC 4648, section 5), without padding.
[[nodiscard]] std::string to_url_base64(BytesView bytes);
/// Decodes Base64 in either alphabet, with or without padding.
[[nodiscard]] std::optional<Bytes> from_any_base64(std::string_view text);

}  // namespace coterie
