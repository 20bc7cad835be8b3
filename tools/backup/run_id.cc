#include "tools/backup/run_id.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>

#include "base/env/posix/system.h"
#include "base/hash.h"

namespace coterie::backup {
namespace {

// From its highest bits on, an id has a hash of the machine, the process id, and the low bits of
// the start time. The start time tells apart processes that get the same id.
constexpr unsigned run_process_bits = 22;  // Linux has no higher process ids
constexpr unsigned run_start_bits = 16;
constexpr unsigned run_machine_shift = run_process_bits + run_start_bits;
constexpr std::uint64_t run_start_mask = (1ULL << run_start_bits) - 1;

/// Returns a hash of the place in which process ids have a meaning.
std::optional<std::uint64_t> machine_hash() {
  struct stat space {};
  const std::string boot = boot_id();
  if (boot.empty() || ::stat("/proc/self/ns/pid", &space) != 0) return std::nullopt;
  return hash64(boot, space.st_ino) >> run_machine_shift;
}

struct ProcessStat {
  char state = 0;
  std::uint64_t start_ticks = 0;
};

/// Reads the fields 3 and 22 of /proc/PID/stat. Field 2 is in brackets, and may contain spaces.
std::optional<ProcessStat> read_process_stat(int process) {
  std::string line;
  std::getline(std::ifstream("/proc/" + std::to_string(process) + "/stat"), line);
  std::istringstream fields(line.substr(line.rfind(')') + 1));
  ProcessStat out;
  fields >> out.state;
  std::string skipped;
  for (int field = 4; field < 22; ++field) fields >> skipped;
  return fields >> out.start_ticks ? std::optional(out) : std::nullopt;
}

}  // namespace

std::uint64_t own_run() {
  const auto machine = machine_hash();
  const auto self = read_process_stat(::getpid());
  if (!machine || !self) return random_bits();
  return *machine << run_machine_shift | static_cast<std::uint64_t>(::getpid()) << run_start_bits |
         (self->start_ticks & run_start_mask);
}

int process_of_run(std::uint64_t run) {
  return static_cast<int>(run >> run_start_bits & ((1U << run_process_bits) - 1));
}

RunState state_of_run(std::uint64_t run) {
  if (machine_hash() != run >> run_machine_shift) return RunState::unknown;
  const int process = process_of_run(run);
  if (::kill(process, 0) != 0 && errno == ESRCH) return RunState::ended;
  // The option hidepid of /proc hides the processes of other users.
  const auto found = read_process_stat(process);
  if (!found) return RunState::unknown;
  const bool is_same = (found->start_ticks & run_start_mask) == (run & run_start_mask);
  return is_same && found->state != 'Z' ? RunState::running : RunState::ended;
}

}  // namespace coterie::backup
