#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/text/text.h"

/// The forms that headers, queries and dates have in requests and answers.
namespace coterie::http {

/// Names with values, such as headers, the parameters of a URL, or tags.
using Pairs = std::vector<std::pair<std::string, std::string>>;
/// Returns the first value with this name, or null.
[[nodiscard]] const std::string* find_value(const Pairs& pairs, std::string_view name);
/// Returns the first value with this name, or an empty string.
[[nodiscard]] std::string_view value_in(const Pairs& pairs, std::string_view name);

[[nodiscard]] std::string_view unquoted(std::string_view text);
/// Decodes `a=1&b=2`. A plus sign stands for a space.
[[nodiscard]] std::optional<Pairs> parse_query(std::string_view text);

// All times are milliseconds since 1970.
/// Returns, for example, "Sun, 06 Nov 1994 08:49:37 GMT".
[[nodiscard]] std::string http_date(std::uint64_t time_ms);
/// Returns, for example, "1994-11-06T08:49:37.000Z". Like an HTTP date, it has whole seconds.
[[nodiscard]] std::string iso_date(std::uint64_t time_ms);
/// Returns an ISO date with milliseconds, for a time that clients compare exactly.
[[nodiscard]] std::string exact_iso_date(std::uint64_t time_ms);
/// Reads the forms above, and "19941106T084937Z". A date may have any offset and any fraction of a
/// second, as in RFC 3339. Digits beyond the milliseconds are dropped. Returns nullopt unless the
/// time lies in the years 1970 to 9999.
[[nodiscard]] std::optional<std::uint64_t> parse_date(std::string_view text);
/// Like parse_date(), for the expiration of a POST policy. As in ISO 8601, it demands
/// the capital letters T and Z, where RFC 3339 also allows a small letter or a space.
[[nodiscard]] std::optional<std::uint64_t> parse_strict_date(std::string_view text);

}  // namespace coterie::http
