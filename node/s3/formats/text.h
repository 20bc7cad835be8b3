#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"

/// The forms that names, numbers and dates have in S3 requests and answers.
namespace coterie::s3 {

/// Names with values, such as headers, the parameters of a URL, or tags.
using Pairs = std::vector<std::pair<std::string, std::string>>;
/// Returns the first value with this name, or null.
[[nodiscard]] const std::string* find_value(const Pairs& pairs, std::string_view name);
/// Returns the first value with this name, or an empty string.
[[nodiscard]] std::string_view value_in(const Pairs& pairs, std::string_view name);

[[nodiscard]] std::string lower_case(std::string_view text);
/// Removes spaces and tabs at both ends.
[[nodiscard]] std::string_view trimmed(std::string_view text);
/// Returns the trimmed pieces between the separators, without empty ones.
[[nodiscard]] std::vector<std::string_view> pieces_of(std::string_view text, char separator);
/// Returns the text before and after the first separator. If there is none, all text is before it.
[[nodiscard]] std::pair<std::string_view, std::string_view> cut_at(std::string_view text,
                                                                   char separator);
[[nodiscard]] std::string_view unquoted(std::string_view text);
[[nodiscard]] std::optional<std::uint64_t> whole_number(std::string_view text, int base = 10);

[[nodiscard]] std::string hex_of(BytesView bytes);
[[nodiscard]] std::optional<Bytes> bytes_of_hex(std::string_view text);

enum class Slashes : std::uint8_t { kept, encoded };
/// Encodes all bytes but letters, digits and `-._~`.
[[nodiscard]] std::string percent_encoded(std::string_view text, Slashes slashes);
/// Returns nullopt if two hexadecimal digits do not follow a percent sign.
[[nodiscard]] std::optional<std::string> percent_decoded(std::string_view text);
/// Decodes `a=1&b=2`. A plus sign stands for a space.
[[nodiscard]] std::optional<Pairs> parse_query(std::string_view text);

// All times are milliseconds since 1970.
/// Returns, for example, "Sun, 06 Nov 1994 08:49:37 GMT".
[[nodiscard]] std::string http_date(std::uint64_t time_ms);
/// Returns, for example, "1994-11-06T08:49:37.000Z". Like an HTTP date, it has whole seconds.
[[nodiscard]] std::string iso_date(std::uint64_t time_ms);
/// Reads the two forms above, and "19941106T084937Z".
[[nodiscard]] std::optional<std::uint64_t> parse_date(std::string_view text);

}  // namespace coterie::s3
