#pragma once

#include <string_view>

#include "base/error.h"
#include "ring/epoch.h"

namespace coterie {

/// Validates the contents of an epoch, for Epoch::make. The error is `invalid_argument` and says
/// what is wrong.
[[nodiscard]] Result<void> check_epoch(const EpochContents& contents);
/// Returns true if the text has 1 to limits::zone_name_bytes printable ASCII characters, with no
/// leading or trailing space.
[[nodiscard]] bool is_zone_name(std::string_view text);
/// Validates the name and the settings of a bucket, but not its id.
[[nodiscard]] Result<void> check_bucket(const Bucket& bucket, std::uint32_t replicas);

}  // namespace coterie
