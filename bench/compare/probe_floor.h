#pragma once

#include <atomic>
#include <string>

#include "base/error.h"
#include "bench/machine/probe.h"

namespace coterie::bench {

/// Starts the floor (bench/floor) with its logs in `directory`, and measures it with values of 100
/// bytes. `load` gives the connections, the pipeline and the duration of each measurement. The
/// running program must be coterie-bench, because it is also the program of the floor's nodes.
[[nodiscard]] Result<FloorProbes> probe_floor(const EchoOptions& load, const std::string& directory,
                                              const std::atomic<bool>& interrupted);

}  // namespace coterie::bench
