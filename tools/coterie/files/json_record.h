#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/error.h"
#include "tools/coterie/files/choice.h"

namespace coterie::tool {

/// Converts a JSON object to a record. The object must either be in the format of `coterie export`
/// or have the fields named in `choice`. Strings are stored as plain text, and all other values as
/// JSON. Error: `invalid_argument`, with a message that says what is wrong with the object.
[[nodiscard]] Result<FileRecord> record_of_object(std::string_view object,
                                                  const FileChoice& choice);

struct DumpRecord {
  std::optional<FileRecord> record{};  // nullopt if the object is no record
  std::string_view left_out{};         // as in Document
};
/// Like record_of_object(), for an object that `choice.source` has exported. Fields have the names
/// of the plain document, but those of the file work too.
[[nodiscard]] Result<DumpRecord> record_of_dump(std::string_view object, const FileChoice& choice);

/// Like record_of_object(), for an object of any shape. If `choice` names no field for the key, the
/// record has `usual_key`.
[[nodiscard]] Result<FileRecord> record_of_fields(std::string_view object, const FileChoice& choice,
                                                  Bytes usual_key);

/// Makes a JSON object whose values are strings. Error: `invalid_argument` if a name or a value is
/// not UTF-8.
[[nodiscard]] Result<std::string> to_json_object(
    const std::vector<std::pair<std::string, Bytes>>& members);

}  // namespace coterie::tool
