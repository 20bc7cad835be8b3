#include "bench/machine/machine_load.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <system_error>

namespace coterie::bench {
namespace {

constexpr double others_cores_most = 0.15;
constexpr double stolen_share_most = 0.01;

}  // namespace

CpuTimes CpuTimes::since(const CpuTimes& before) const {
  return {.running = running - before.running,
          .stolen = stolen - before.stolen,
          .all = all - before.all};
}

Result<CpuTimes> parse_cpu_times(std::string_view stat, double ticks_a_second) {
  // The first line is "cpu  user nice system idle iowait irq softirq steal ...", see proc(5).
  std::array<double, 8> ticks{};
  std::string_view rest = stat.substr(0, stat.find('\n'));
  if (!rest.starts_with("cpu ")) return fail(ErrorCode::corrupt, "not what /proc/stat says");
  rest.remove_prefix(4);
  for (double& each : ticks) {
    rest.remove_prefix(std::min(rest.find_first_not_of(' '), rest.size()));
    std::uint64_t number = 0;
    const auto [end, error] = std::from_chars(rest.data(), rest.data() + rest.size(), number);
    if (error != std::errc()) return fail(ErrorCode::corrupt, "not what /proc/stat says");
    rest.remove_prefix(static_cast<std::size_t>(end - rest.data()));
    each = static_cast<double>(number);
  }
  CpuTimes times;
  for (const double each : ticks) times.all += each / ticks_a_second;
  times.running = (ticks[0] + ticks[1] + ticks[2]) / ticks_a_second;
  times.stolen = ticks[7] / ticks_a_second;
  return times;
}

Result<CpuTimes> cpu_times() {
  std::ifstream in("/proc/stat");
  const std::string text{std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
  return parse_cpu_times(text, static_cast<double>(::sysconf(_SC_CLK_TCK)));
}

std::uint64_t disks_written_bytes(const std::string& blocks) {
  std::uint64_t sectors = 0;
  std::error_code none;
  for (const auto& block : std::filesystem::directory_iterator(blocks, none)) {
    // Count only physical disks. Virtual devices, such as loop devices, keep their data in memory
    // or on a disk that is already counted.
    if (!std::filesystem::exists(block.path() / "device", none)) continue;
    // The fields are "reads merged sectors ms writes merged SECTORS ...". A sector has 512 bytes.
    // See the kernel's Documentation/block/stat.rst.
    std::ifstream in(block.path() / "stat");
    std::uint64_t number = 0;
    for (int field = 0; field < 7; ++field) in >> number;
    if (in) sectors += number;
  }
  return 512 * sectors;
}

bool Disturbance::is_quiet() const {
  return others_cores <= others_cores_most && stolen_share <= stolen_share_most;
}

Disturbance disturbance(const CpuTimes& spent, double ours_seconds, double seconds) {
  Disturbance out;
  // CPU times are rounded to the kernel's clock ticks, so the difference can be slightly below
  // zero.
  if (seconds > 0) out.others_cores = std::max(0.0, (spent.running - ours_seconds) / seconds);
  if (spent.all > 0) out.stolen_share = std::max(0.0, spent.stolen / spent.all);
  return out;
}

}  // namespace coterie::bench
