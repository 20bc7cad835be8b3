#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "node/ports/s3/formats/body.h"

/// Uploads from HTML forms (multipart/form-data).
namespace coterie::s3 {

/// The part of a form before its file.
struct FormHead {
  /// The names are in lower case. In the field `key`, the file's name has replaced "${filename}".
  Pairs fields;
  std::size_t bytes = 0;   ///< where the file begins
  std::string terminator;  ///< see BodyTerms
};

/// `start` is the beginning of the body.
[[nodiscard]] Outcome<FormHead> parse_form_head(std::string_view content_type, BytesView start);

/// Checks the fields against the policy in the field `policy`, which must cover each of them. The
/// policy's limits for the size go into `terms`.
[[nodiscard]] Outcome<void> check_policy(Pairs fields, std::string_view bucket,
                                         std::uint64_t now_ms, BodyTerms& terms);

}  // namespace coterie::s3
