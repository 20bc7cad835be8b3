#pragma once

namespace coterie::bench {

/// The exit codes of `coterie-bench`. Its --help lists them.
enum class Exit : int {
  success = 0,
  failed = 1,        // some operations failed; the summary was printed
  usage = 2,         // the command line is wrong, or names something that does not exist
  inconclusive = 3,  // `verify` has found no violation, but could not check enough
  unavailable = 5,   // no node could be reached
  interrupted = 6,   // a signal stopped the benchmark; a partial summary was printed
};

inline constexpr const char* exit_codes_help =
    "Exit codes: 0 done; 1 some operations failed; 2 wrong usage; 5 the cluster cannot be reached; "
    "6 interrupted.";

inline constexpr const char* verify_footer =
    "Examples:\n"
    "  coterie-bench verify --duration 10m           your cluster; cause the faults yourself\n"
    "  coterie-bench verify --local --faults all --html report.html\n\n"
    "Exit codes: 0 passed; 1 a promise was broken; 2 wrong usage; 3 too little could be checked; "
    "5 the cluster cannot be reached; 6 interrupted, without a violation.";

}  // namespace coterie::bench
