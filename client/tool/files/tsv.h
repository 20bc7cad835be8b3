#pragma once

#include <string>
#include <string_view>

#include "base/error.h"
#include "client/tool/files/file_record.h"

namespace coterie::tool {

/// The last line of an export with Redis keys. It has no tab, so every version of `import` refuses
/// the file. Otherwise the keys would become plain records, and a set would keep only one member.
inline constexpr std::string_view redis_export_end =
    "# Redis keys; import can read only the output of export --raw";

/// Returns a record as a line without its line feed: key TAB value, or key TAB sort key TAB value.
/// Within a field, \t stands for a tab, \n for a line feed, \r for a carriage return and \\ for a
/// backslash. All other bytes are unchanged.
[[nodiscard]] std::string to_tsv(const FileRecord& record);
/// Returns the bytes that a field stands for. Error: `invalid_argument` if a backslash is not
/// followed by t, n, r or another backslash.
[[nodiscard]] Result<Bytes> unescape_tsv(std::string_view field);

}  // namespace coterie::tool
