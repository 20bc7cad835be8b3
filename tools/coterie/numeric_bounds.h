#pragma once

#include <string>

#include "client/client.h"
#include "tools/coterie/arguments.h"

namespace coterie::tool {

/// Says where a range of sort keys, which compare as bytes, differs from the range of numbers that
/// its bounds suggest.
struct BoundsDoubt {
  std::string warning{};  // empty if there is no doubt
  bool may_take_too_much = false;
};

/// Reads sort keys if a bound of the command is a number. It looks at the first and the last page
/// of the partition key and at the first page of the range. For a delete, it reads the whole range.
[[nodiscard]] BoundsDoubt check_numeric_bounds(const Arguments& arguments, client::Client& client);

}  // namespace coterie::tool
