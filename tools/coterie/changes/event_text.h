#pragma once

#include <string>
#include <string_view>

#include "client/feed_events.h"
#include "tools/coterie/changes/sink.h"

/// The events of a feed as text (docs/guides/changes.md).
namespace coterie::tool {

/// Appends an event as a JSON object and a line feed. Appends nothing for the end of a new cursor's
/// first read.
void append_json_line(std::string& out, const client::FeedEvent& event, OwnPartitions own);

/// Appends an event as lines for people: a word such as put or delete, and fields as in TSV. Each
/// sibling gets a line.
void append_plain_lines(std::string& out, const client::FeedEvent& event, OwnPartitions own);

/// Returns the fields of an entry of a Redis stream as a JSON object, which stands for the entry's
/// value. Values are written as by append_json_member(). If a name is not UTF-8, both the name and
/// the value are in Base64, and the name ends with "_base64_base64".
[[nodiscard]] std::string fields_as_json(const client::FeedEvent& event);

/// Returns the type of a Redis key, or "counter", "set" or "map" in a merging bucket. Otherwise
/// returns an empty string.
[[nodiscard]] std::string type_name_of(const client::FeedEvent& event);

/// Appends `text`, which must be UTF-8, as a JSON string.
void append_json_string(std::string& out, std::string_view text);
/// Appends "name":"bytes", or "name_base64":"..." if the bytes are not UTF-8.
void append_json_member(std::string& out, std::string_view name, BytesView bytes);
/// Appends `bytes` with the escapes of TSV. Other control characters become \xNN, and so do all
/// bytes above 127 if the text is not UTF-8.
void append_readable(std::string& out, BytesView bytes);

}  // namespace coterie::tool
