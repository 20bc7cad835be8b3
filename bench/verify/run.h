#pragma once

#include <atomic>

#include "base/error.h"
#include "bench/verify/judge/judge.h"
#include "bench/verify/settings.h"

namespace coterie::bench::verify {

/// Runs the clients, or reads a saved history. Then judges it, prints the report, and writes the
/// files. If `interrupted` becomes true, the run ends early and is still judged. The flag is
/// cleared during the final reads, so that a second signal can end those.
[[nodiscard]] Result<Conclusion> run(const Settings& settings, const Say& say,
                                     std::atomic<bool>& interrupted);

}  // namespace coterie::bench::verify
