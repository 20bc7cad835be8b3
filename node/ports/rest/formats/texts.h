#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/error.h"

/// The forms that opaque bytes have in URLs and headers.
namespace coterie::rest {

[[nodiscard]] inline std::unexpected<Error> invalid(std::string message) {
  return fail(ErrorCode::invalid_argument, std::move(message));
}
/// Returns the start of a client's text in quotes, for a message.
[[nodiscard]] std::string shown(std::string_view text);

/// An empty context becomes `none`, because many tools drop a header without a value.
[[nodiscard]] std::string context_text(BytesView context);
[[nodiscard]] Result<Bytes> parse_context(std::string_view text);

}  // namespace coterie::rest
