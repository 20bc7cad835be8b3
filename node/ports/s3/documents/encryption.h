#pragma once

#include <string_view>

#include "node/ports/s3/formats/xml.h"

/// What clients say about encryption at rest. Coterie has only the kind in which the server keeps
/// the keys.
namespace coterie::s3 {

inline constexpr std::string_view encryption_header = "x-amz-server-side-encryption";
inline constexpr std::string_view own_cipher = "AES256";

/// Refuses any other value of that header, or of the element SSEAlgorithm.
[[nodiscard]] Outcome<void> check_cipher(std::string_view name);
/// Checks a ServerSideEncryptionConfiguration.
[[nodiscard]] Outcome<void> check_encryption_rules(const Element& document);
/// Returns that document for a bucket that has stored none.
[[nodiscard]] Bytes default_encryption_rules();

}  // namespace coterie::s3
