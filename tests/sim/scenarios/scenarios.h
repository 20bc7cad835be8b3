#pragma once

#include "tests/sim/programs/seed_runs.h"

// Each function runs the seeds of one scenario, and returns the exit code. The scenarios are
// compiled as one unit, so each has a namespace for its own names.

namespace coterie::sim {

namespace balance_scenario {
int run(const SeedArguments& arguments);
}
namespace buckets_scenario {
int run(const SeedArguments& arguments);
}
namespace changes_scenario {
int run(const SeedArguments& arguments);
}
namespace clients_scenario {
int run(const SeedArguments& arguments);
}
namespace clock_scenario {
int run(const SeedArguments& arguments);
}
namespace departures_scenario {
int run(const SeedArguments& arguments);
}
namespace epochs_scenario {
int run(const SeedArguments& arguments);
}
namespace flushes_scenario {
int run(const SeedArguments& arguments);
}
namespace handoff_scenario {
int run(const SeedArguments& arguments);
}
namespace links_scenario {
int run(const SeedArguments& arguments);
}
namespace queries_scenario {
int run(const SeedArguments& arguments);
}
namespace turns_scenario {
int run(const SeedArguments& arguments);
}
namespace votes_scenario {
int run(const SeedArguments& arguments);
}

}  // namespace coterie::sim
