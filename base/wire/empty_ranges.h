#pragma once

#include <cstddef>
#include <functional>
#include <string>

#include "base/bytes.h"

// These functions explain why a request has found nothing. Their texts go into HTTP headers, so
// they quote no bytes of the request. An empty text means that no cause is known.
namespace coterie::wire {

struct Find;

/// Says why no sort key can lie within these bounds. An empty bound does not count.
[[nodiscard]] std::string why_no_sort_keys(BytesView from, BytesView to, BytesView prefix);

/// What a sample of the records has in a field of an index. Both are false if that is unknown.
struct FieldSample {
  bool has_texts = false;
  bool has_others = false;  ///< numbers or truth values
};

/// Says why a query cannot match. Call it only for a query that has found nothing, because the
/// types of the fields may order its bounds differently. `sample` gets the place of a field.
[[nodiscard]] std::string why_no_match(const Find& find,
                                       const std::function<FieldSample(std::size_t)>& sample);

}  // namespace coterie::wire
