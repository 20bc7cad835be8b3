#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/ports/s3/formats/http.h"
#include "node/ports/s3/formats/xml.h"
#include "node/ports/s3/index/calls.h"

/// Reads the conditions, ranges and numbers of requests, and writes the facts of an object.
namespace coterie::s3 {

/// Reads the conditions of a write or a delete.
[[nodiscard]] Outcome<Conditions> conditions_of(const Request& request);
/// Reads conditions whose numbers are still text. An empty text is no condition.
[[nodiscard]] Outcome<Conditions> conditions_of(std::string_view match, std::string_view bytes,
                                                std::string_view modified);

enum class Verdict : std::uint8_t { holds, not_modified, failed };
/// Judges the conditions of a read, whose headers are `prefix` + "if-match" and so on.
[[nodiscard]] Verdict judge_read(const Request& request, const std::string& prefix,
                                 const Stamp& stamp);

/// Reads "bytes=0-99", "bytes=100-" or "bytes=-100". Returns nullopt for anything else.
[[nodiscard]] std::optional<Range> range_of(std::string_view header);
/// Reads a count such as max-keys. An empty text stands for `otherwise`.
[[nodiscard]] Outcome<std::uint32_t> count_of(std::string_view text, std::uint32_t otherwise);
[[nodiscard]] Outcome<std::uint32_t> part_number_of(std::string_view text);
/// Reads the parameter uploadId.
[[nodiscard]] Outcome<UploadId> multipart_of(const Request& request);

/// Returns the checksum in Base64. That of several parts ends with their number, as in "-3".
[[nodiscard]] std::string checksum_text(const Checksum& checksum, std::uint32_t parts);
[[nodiscard]] std::string_view checksum_type(const Checksum& checksum);
/// These functions add nothing if there is no checksum or expiry.
void add_checksum(Pairs& headers, const Checksum& checksum, std::uint32_t parts);
void add_checksum(XmlWriter& xml, const Checksum& checksum, std::uint32_t parts);
void add_expiry(Pairs& headers, const std::optional<Expiry>& expiry);
/// Adds nothing for the version "null".
void add_version(Pairs& headers, VersionId id);
/// Returns true if the request asks to bypass a retention of the mode governance.
[[nodiscard]] bool bypasses_governance(const Request& request);

}  // namespace coterie::s3
