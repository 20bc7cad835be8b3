#pragma once

#include <string>

#include "base/wire/messages.h"

namespace coterie::admin {

/// Returns a value of a merging bucket as one short line for people, such as `{"tea": 2}`. Of a
/// large set or map, it names the first entries and counts the others.
[[nodiscard]] std::string value_in_words(const wire::SiblingView& value);

}  // namespace coterie::admin
