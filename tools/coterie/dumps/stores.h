#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/error.h"

namespace coterie::tool {

/// The database that has written an export.
enum class DumpSource : std::uint8_t { none, dynamodb, mongodb, couchdb, cassandra };

struct DumpSourceName {
  DumpSource source;
  const char* word;  // for --source
  const char* product;
};
inline constexpr std::array<DumpSourceName, 4> dump_sources = {{
    {DumpSource::dynamodb, "dynamodb", "DynamoDB"},
    {DumpSource::mongodb, "mongodb", "MongoDB"},
    {DumpSource::couchdb, "couchdb", "CouchDB"},
    {DumpSource::cassandra, "cassandra", "Cassandra"},
}};

/// `source` must not be `none`.
[[nodiscard]] inline const DumpSourceName& name_of_source(DumpSource source) {
  return dump_sources.at(static_cast<std::size_t>(source) - 1);
}

/// What the beginning of a file says about it.
struct DumpForm {
  DumpSource source = DumpSource::none;
  std::string list{};  // the member that has the records, if objects wrap them
  /// True if a reading without the source would store the values in a form that is hard to use.
  bool is_encoded = false;
  bool is_long_list = false;    // the list goes on after the beginning
  bool is_cqlsh_table = false;  // the output of SELECT JSON
  std::string advice{};         // for a file that cannot be read
};

/// Recognizes an export by `head`, its beginning. `known` is the source that the user has named.
[[nodiscard]] DumpForm dump_form_of(std::string_view head, DumpSource known);

/// Returns the database whose encoded values are in a piece of CSV, or `none`.
[[nodiscard]] DumpSource encoder_of_csv(std::string_view text);

struct Document {
  std::string json{};  // plain JSON; empty if the object is no record
  std::string key{};   // empty if the export does not say which field is the key
  /// Says what the import leaves out, such as "design documents". Empty if nothing.
  std::string_view left_out{};
};

/// Returns the document in an object of an export. `object` must be valid, compact JSON. Error:
/// `invalid_argument`.
[[nodiscard]] Result<Document> document_of(DumpSource source, std::string_view object);

/// Returns a warning if the object around a list says that more records exist, or an empty string.
/// `records` is the number of objects in all lists of the file.
[[nodiscard]] std::string missing_pages(std::string_view wrapper, std::uint64_t records);

}  // namespace coterie::tool
