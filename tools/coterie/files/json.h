#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/error.h"
#include "client/changes.h"
#include "client/results.h"
#include "tools/cli/error_json.h"
#include "tools/coterie/files/file_record.h"

namespace coterie::tool {

[[nodiscard]] std::optional<client::ValueType> type_named(std::string_view name);

/// Returns a text as it is, a counter as digits, and a set or a map as JSON
/// (docs/guides/import-export.md). `value` is encoded as in client::Sibling.
[[nodiscard]] Bytes readable_value(client::ValueType type, BytesView value);
/// The reverse of readable_value(). Error: `invalid_argument`.
[[nodiscard]] Result<Bytes> parse_value(client::ValueType type, std::string_view text);

/// Returns a record as one line of JSON lines, without the line feed:
///   {"key":"...","sort_key":"...","value":"...","expires_ms":...}
/// An empty sort_key and an expires_ms of 0 are left out. A field that is not UTF-8 is written as
/// "key_base64", "sort_key_base64" or "value_base64". Redis data also has "type" and "stored".
/// A counter, a set or a map has "type", and a set or a map is nested JSON.
[[nodiscard]] std::string to_json_line(const FileRecord& record, std::string_view redis_type = {});
/// Reads a line that has the form of to_json_line(). Unknown fields are refused, so that a misspelt
/// name is noticed. `names_type` learns whether the line has the type of a merging bucket. Error:
/// `invalid_argument`.
[[nodiscard]] Result<FileRecord> from_json_line(std::string_view line, bool* names_type = nullptr);

/// Returns what `get --json` prints:
/// {"bucket","key","found","weak","stand_ins","context","siblings":[{"value",
/// "timestamp_ms","expires_ms"}],"revision"}. The revision is 0 if the key has no value or the
/// bucket is not linearizable.
[[nodiscard]] std::string to_json(const client::Key& key, const client::GetResult& result);
/// Returns what `put --json` and `delete --json` print:
/// {"bucket","key","context","siblings","weak","stand_ins","revision"}.
[[nodiscard]] std::string to_json(const client::Key& key, const client::PutResult& result);
/// Returns the --json output of a change in a merging bucket: {"bucket","key","weak","stand_ins"},
/// with a new count as "value", or else with the number "changed".
[[nodiscard]] std::string change_to_json(const client::Key& key, const client::PutResult& result,
                                         std::int64_t number, bool is_count);
/// Returns a line of `export --keys-only`: {"key","sort_key"}, as in to_json_line().
[[nodiscard]] std::string keys_to_json(BytesView key, BytesView sort_key);
/// Returns the --json output of `export --count`: {"bucket","key","count"}. A whole bucket has no
/// "key".
[[nodiscard]] std::string count_to_json(const client::Key& key, std::uint64_t count);
struct RemovalSum {
  std::uint64_t deleted = 0;
  bool is_weak = false;
};
/// Returns the --json output of the delete of a range: {"bucket","key","deleted","done"}, "weak" if
/// it is weak, and "error" if it has failed.
[[nodiscard]] std::string removal_to_json(const client::Key& key, const RemovalSum& sum,
                                          const Result<void>& outcome);
/// Returns the --json output of `add`, `watch` and conditional puts:
/// {"bucket","key","found","revision","value","expires_ms"}.
[[nodiscard]] std::string to_json(const client::Key& key, const client::Found& now);
/// Returns the error for a condition that did not hold, as JSON. The JSON field "now" shows the
/// key's current state.
[[nodiscard]] std::string to_json(const Error& error, const client::Key& key,
                                  const client::Found& now);

}  // namespace coterie::tool
