#pragma once

#include <cstdint>

#include "bench/verify/caller.h"

/// What the clients do. A step makes one request, or a few that belong together.
namespace coterie::bench::verify {

/// Returns one of the `width` keys on which the clients meet now, or sometimes an older key. The
/// clients move on steadily, so no key gets a long history.
[[nodiscard]] std::uint32_t draw_key(Caller& caller, Area& area, std::uint32_t width);

// In eventual_workloads.cc:
void siblings_step(Caller& caller, Area& area);
void sets_step(Caller& caller, Area& area);
void sessions_step(Caller& caller, Area& area);
void indexes_step(Caller& caller, Area& area);
void staleness_step(Caller& caller, Area& area);
void deletes_step(Caller& caller, Area& area);
void orders_step(Caller& caller, Area& area);
bool read_record(Caller& caller, Area& area, std::uint32_t key);

// In number_workloads.cc:
void counters_step(Caller& caller, Area& area);
void linearizable_step(Caller& caller, Area& area);
void bank_step(Caller& caller, Area& area);
bool read_counter(Caller& caller, Area& area, std::uint32_t key);
bool read_register(Caller& caller, Area& area, std::uint32_t key);
bool read_bank(Caller& caller, Area& area, std::uint32_t key);

}  // namespace coterie::bench::verify
