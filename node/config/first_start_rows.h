#pragma once

#include <vector>

#include "node/config/address_checks.h"
#include "node/config/settings.h"

namespace coterie {

/// If this file is in the data directory, accounts stay required without the passwords of
/// [first_start].
inline constexpr const char* accounts_required_file = "accounts-required";

void add_first_start_rows(std::vector<Setting>& out);
/// Finds the settings of [first_start] that lack or contradict another setting.
[[nodiscard]] std::vector<Complaint> check_first_start(const Config& config);

}  // namespace coterie
