#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"

namespace coterie {

enum class PemKind : std::uint8_t { certificate, private_key };

/// Says what a file holds in place of the PEM text that is wanted, and what to do. The words follow
/// the name of the file, and never quote its content. Returns nullopt if the content looks right.
[[nodiscard]] std::optional<std::string> pem_misfit(BytesView content, PemKind wanted);

}  // namespace coterie
