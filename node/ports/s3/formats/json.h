#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace coterie::s3 {

/// Describes the first mistake in a JSON text, with its line and column. A key that stands twice in
/// one object is a mistake too, because a parser would drop one of its values.
[[nodiscard]] std::optional<std::string> json_mistake(std::string_view text);

}  // namespace coterie::s3
