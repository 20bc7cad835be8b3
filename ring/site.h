#pragma once

#include <cstdint>
#include <string>

namespace coterie {

/// A site, such as a data centre, and the number of copies that it holds of each partition.
///
/// A list of sites says how a list of owners is divided. With east=3 and west=2, the first three
/// owners are in the east and the last two in the west.
struct Site {
  std::string name;
  std::uint32_t copies = 0;

  bool operator==(const Site&) const = default;
};

}  // namespace coterie
