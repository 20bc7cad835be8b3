#pragma once

#include <algorithm>
#include <string_view>

#include "node/ports/s3/formats/text.h"
#include "node/ports/s3/index/calls.h"

namespace coterie::s3 {

/// Returns true if the value of a header such as If-Match has `*` or the object's ETag.
[[nodiscard]] inline bool names_etag(std::string_view list, const Stamp& stamp) {
  const std::string etag = stamp.etag();
  return std::ranges::any_of(pieces_of(list, ','), [&etag](std::string_view each) {
    if (each.starts_with("W/")) each.remove_prefix(2);
    return each == "*" || unquoted(each) == unquoted(etag);
  });
}

/// Judges the conditions of a change.
[[nodiscard]] inline Outcome<void> check_conditions(const Conditions& conditions,
                                                    const std::optional<Object>& object) {
  if (!object) return conditions.match.empty() ? Outcome<void>() : refusal(Fault::no_such_key);
  const Stamp& stamp = object->stamp;
  const bool holds =
      (conditions.match.empty() || names_etag(conditions.match, stamp)) &&
      (conditions.none_match.empty() || !names_etag(conditions.none_match, stamp)) &&
      conditions.bytes.value_or(stamp.bytes) == stamp.bytes &&
      conditions.modified_ms.value_or(stamp.modified_ms) / 1000 == stamp.modified_ms / 1000;
  return holds ? Outcome<void>() : refusal(Fault::precondition_failed);
}

}  // namespace coterie::s3
