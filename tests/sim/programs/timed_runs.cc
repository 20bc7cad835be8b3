#include "tests/sim/programs/timed_runs.h"

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstring>
#include <map>
#include <string>

#include "base/check.h"

namespace coterie::sim {
namespace {

/// A seed that needs more processor time counts as an endless loop.
constexpr rlim_t seed_seconds_most = 300;
/// The exit code of a process that has printed its violation. Sanitizers use 1.
constexpr int exit_reported = 3;

[[noreturn]] void run_in_child(SeedArguments arguments, std::uint64_t seed, const RunSeed& run) {
  const rlimit limit{.rlim_cur = seed_seconds_most, .rlim_max = seed_seconds_most + 1};
  (void)setrlimit(RLIMIT_CPU, &limit);
  arguments.first = seed;
  arguments.seeds = 1;
  const SeedsRun done = run_seeds(arguments, run);
  std::fflush(stdout);
  _exit(done.failed == 0 ? 0 : exit_reported);
}

}  // namespace

SeedsRun run_seeds_for(std::chrono::duration<double> time, unsigned jobs,
                       const SeedArguments& arguments, const RunSeed& run) {
  const auto end = std::chrono::steady_clock::now() + time;
  SeedsRun out;
  std::map<pid_t, unsigned long long> running;
  for (;;) {
    std::fflush(stdout);
    const bool has_found = arguments.stops_at_failure && out.failed != 0;
    if (running.size() < jobs && !has_found && std::chrono::steady_clock::now() < end) {
      const std::uint64_t seed = arguments.first + out.seeds++;
      const pid_t child = fork();
      check(child >= 0, "a process for the seed starts");
      if (child == 0) run_in_child(arguments, seed, run);
      running[child] = seed;
      continue;
    }
    if (running.empty()) return out;
    int status = 0;
    const auto ended = running.extract(waitpid(-1, &status, 0));
    if (ended.empty() || status == 0) continue;
    ++out.failed;
    if (WIFEXITED(status) && WEXITSTATUS(status) == exit_reported) continue;
    const std::string how = WIFSIGNALED(status)
                                ? strsignal(WTERMSIG(status))
                                : "exit code " + std::to_string(WEXITSTATUS(status));
    std::printf("FAILED seed %llu: crash: %s\n  again: %s --first %llu --trace\n", ended.mapped(),
                how.c_str(), arguments.program.c_str(), ended.mapped());
  }
}

}  // namespace coterie::sim
