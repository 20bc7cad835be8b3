#include "bench/machine/process_usage.h"

#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <ctime>
#include <fstream>
#include <iterator>
#include <optional>
#include <string>

namespace coterie::bench {
namespace {

/// Parses the number at the start of `text`, skipping leading whitespace.
std::optional<std::uint64_t> number_at(std::string_view text) {
  const auto begin = text.find_first_not_of(" \t");
  if (begin == std::string_view::npos) return std::nullopt;
  std::uint64_t number = 0;
  const char* end = text.data() + text.size();
  if (std::from_chars(text.data() + begin, end, number).ec != std::errc()) return std::nullopt;
  return number;
}

/// Returns the number in the line that begins with `name`, such as 123 for "Name:   123". Returns 0
/// if there is no such line.
std::uint64_t named(std::string_view text, std::string_view name) {
  const auto at = text.find(name);
  if (at == std::string_view::npos) return 0;
  return number_at(text.substr(at + name.size())).value_or(0);
}

/// Returns the text from field number `index` onwards. Fields are separated by spaces and numbered
/// from 0.
std::string_view field(std::string_view text, int index) {
  for (; index > 0; --index) {
    const auto blank = text.find(' ');
    if (blank == std::string_view::npos) return {};
    text.remove_prefix(blank + 1);
  }
  return text;
}

std::string read_file(const std::string& path) {
  std::ifstream in(path);
  return {std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
}

}  // namespace

void ProcessUsage::add(const ProcessUsage& other) {
  user_seconds += other.user_seconds;
  system_seconds += other.system_seconds;
  resident_anon_bytes += other.resident_anon_bytes;
  resident_bytes += other.resident_bytes;
  received_bytes += other.received_bytes;
}

Result<ProcessUsage> parse_usage(const UsageTexts& texts, double ticks_a_second) {
  const auto bad = [] { return fail(ErrorCode::corrupt, "not what /proc says of a process"); };
  // See proc(5). Field 2 is the program name in parentheses. The name may itself contain spaces and
  // parentheses, so count the later fields from the last ')'. Field 14 is utime and field 15 is
  // stime.
  const auto bracket = texts.stat.rfind(')');
  if (bracket == std::string_view::npos || bracket + 2 > texts.stat.size()) return bad();
  const std::string_view rest = texts.stat.substr(bracket + 2);
  const auto user = number_at(field(rest, 11));
  const auto system = number_at(field(rest, 12));
  if (!user || !system) return bad();
  // /proc shows no memory figures for a process that has just exited, so they count as 0.
  return ProcessUsage{
      .user_seconds = static_cast<double>(*user) / ticks_a_second,
      .system_seconds = static_cast<double>(*system) / ticks_a_second,
      .resident_anon_bytes = named(texts.status, "RssAnon:") * 1024,
      .resident_bytes = named(texts.status, "VmRSS:") * 1024,
      .received_bytes = named(texts.io, "rchar:"),
  };
}

Result<ProcessUsage> usage_of(const std::vector<int>& pids) {
  ProcessUsage all;
  for (const int pid : pids) {
    const std::string folder = "/proc/" + std::to_string(pid);
    errno = 0;
    const auto stat = read_file(folder + "/stat");
    const auto status = read_file(folder + "/status");
    const auto io = read_file(folder + "/io");
    const auto usage = parse_usage({.stat = stat, .status = status, .io = io},
                                   static_cast<double>(::sysconf(_SC_CLK_TCK)));
    if (!usage) {
      if (errno == EMFILE) {
        return fail(ErrorCode::internal, "this process has as many files open as ulimit -n allows");
      }
      return fail(ErrorCode::not_found, "there is no process " + std::to_string(pid));
    }
    all.add(*usage);
  }
  return all;
}

double thread_cpu_seconds() {
  timespec used{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) * 1e-9;
}

}  // namespace coterie::bench
