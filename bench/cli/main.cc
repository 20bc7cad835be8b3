#include <atomic>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <initializer_list>
#include <iterator>
#include <set>
#include <string>
#include <system_error>
#include <type_traits>
#include <variant>

#include "base/env/posix/descriptors.h"
#include "base/env/posix/paths.h"
#include "bench/cli/arguments.h"
#include "bench/cli/exit_codes.h"
#include "bench/compare/plot_results.h"
#include "bench/compare/probe_floor.h"
#include "bench/load/run.h"
#include "bench/verify/run.h"

namespace coterie::bench {
namespace {

std::atomic<bool> interrupted = false;
static_assert(std::atomic<bool>::is_always_lock_free, "a signal handler sets it");

int complain(const Error& error, const char* other_ports = "") {
  std::fprintf(stderr, "coterie-bench: %s\n", error.message.c_str());
  switch (error.code) {
    case ErrorCode::unavailable:
      std::fprintf(stderr,
                   "Is a node running there? --seed names the client address of any node%s.\n",
                   other_ports);
      return static_cast<int>(Exit::unavailable);
    case ErrorCode::invalid_argument:
    case ErrorCode::not_found:
    case ErrorCode::unknown_bucket:
      return static_cast<int>(Exit::usage);
    default:
      return static_cast<int>(Exit::failed);
  }
}

bool has_failures(const std::optional<PhaseReport>& phase) {
  return phase && !phase->total.tally.errors.empty();
}

void notice_signals() {
  for (const int signal : {SIGINT, SIGTERM}) {
    std::signal(signal, [](int) { interrupted.store(true); });
  }
}

bool write_file(const std::string& path, const std::string& text) {
  if (path.empty()) return true;
  std::ofstream out(path);
  out << text;
  out.close();
  if (out) return true;
  std::fprintf(stderr, "coterie-bench: %s cannot be written\n", path.c_str());
  return false;
}

void say(const std::string& line) {
  std::fprintf(stderr, "%s\n", line.c_str());
}

/// Checks the paths before a measurement that may take hours. An empty path is not used.
Result<void> check_paths(const std::string& directory, std::initializer_list<std::string> files) {
  std::set<std::filesystem::path> seen;
  for (const std::string& file : files) {
    if (auto fit = check_file_argument(file); !fit) return fit;
    std::error_code error;
    if (file.empty() || std::filesystem::is_character_file(file, error)) continue;
    const auto path =
        std::filesystem::weakly_canonical(std::filesystem::absolute(file, error), error);
    if (!error && !seen.insert(path).second) {
      return fail(ErrorCode::invalid_argument,
                  "two options name the file " + file + ", so one would overwrite the other");
    }
  }
  return check_directory_argument(directory);
}

int measure(const Settings& settings) {
  RunEvents events{.on_phase = [](const std::string&) {}, .on_second = [](const Second&) {}};
  if (settings.has_progress) {
    events.on_phase = [](const std::string& phase) { std::fprintf(stderr, "%s\n", phase.c_str()); };
    events.on_second = [](const Second& second) {
      std::fprintf(stderr, "%s\n", second_line(second).c_str());
    };
  }
  const auto report = run(settings, events, interrupted);
  if (!report) return complain(report.error());
  std::puts((settings.is_json ? json_of(*report) : text_of(*report)).c_str());
  if (interrupted) return static_cast<int>(Exit::interrupted);
  const bool failed = has_failures(report->load) || has_failures(report->run);
  return static_cast<int>(failed ? Exit::failed : Exit::success);
}

int measure(const CompareSettings& settings) {
  const auto fit = check_paths(settings.directory,
                               {settings.json_file, settings.result_file, settings.html_file});
  if (!fit) return complain(fit.error());
  const auto comparison = compare(settings, say, interrupted);
  if (!comparison) return complain(comparison.error());
  std::puts((settings.load.is_json ? json_of(*comparison) : text_of(*comparison)).c_str());
  const bool is_written = write_file(settings.json_file, json_of(*comparison)) &&
                          write_file(settings.result_file, result_of(*comparison)) &&
                          write_file(settings.html_file, html_of(*comparison));
  if (interrupted) return static_cast<int>(Exit::interrupted);
  return static_cast<int>(is_written && comparison->failures.empty() ? Exit::success
                                                                     : Exit::failed);
}

int measure(const SweepSettings& settings) {
  if (auto fit = check_paths(settings.directory, {settings.html_file}); !fit)
    return complain(fit.error());
  const auto result = sweep(settings, say, interrupted);
  if (!result) return complain(result.error());
  std::puts((settings.load.is_json ? json_of(*result) : text_of(*result)).c_str());
  const bool is_written = write_file(settings.html_file, html_of(*result));
  if (interrupted) return static_cast<int>(Exit::interrupted);
  return static_cast<int>(is_written ? Exit::success : Exit::failed);
}

int measure(const Plots& plots) {
  if (auto fit = check_paths(plots.directory, {plots.result_file}); !fit)
    return complain(fit.error());
  std::ifstream in(plots.result_file);
  const std::string text{std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
  if (!in) {
    return complain(
        {.code = ErrorCode::not_found, .message = plots.result_file + " cannot be read"});
  }
  const auto files = plots_of(text);
  if (!files) return complain(files.error());
  for (const PlotFile& file : *files) {
    const std::string path = plots.directory + "/" + file.name;
    if (!write_file(path, file.contents)) return static_cast<int>(Exit::failed);
    std::puts(path.c_str());
  }
  return static_cast<int>(Exit::success);
}

int measure(const Probes& probes) {
  if (auto fit = check_paths(probes.sync.directory, {}); !fit) return complain(fit.error());
  const auto echo = probe_echo(probes.echo);
  if (!echo) return complain(echo.error());
  const auto floor = probe_floor(probes.echo, probes.sync.directory, interrupted);
  if (interrupted) return static_cast<int>(Exit::interrupted);
  if (!floor) return complain(floor.error());
  const auto sync = probe_sync(probes.sync);
  if (!sync) return complain(sync.error());
  const Probed probed{.echo = *echo, .floor = *floor, .sync = *sync};
  std::puts((probes.is_json ? json_of(probed) : text_of(probed)).c_str());
  return static_cast<int>(Exit::success);
}

int measure(const verify::Settings& settings) {
  const std::string directory = settings.local ? settings.local->directory : "";
  const auto fit =
      check_paths(directory, {settings.judged_file, settings.history_file, settings.html_file});
  if (!fit) return complain(fit.error());
  // The run must remove its buckets also if its terminal or its pipe is closed.
  if (std::signal(SIGHUP, [](int) { interrupted.store(true); }) == SIG_IGN) {
    std::signal(SIGHUP, SIG_IGN);
  }
  std::signal(SIGPIPE, SIG_IGN);
  const auto conclusion = verify::run(settings, say, interrupted);
  if (!conclusion) {
    // The code 1 is kept for violations.
    const int code = complain(conclusion.error(), ", and --admin its admin address");
    return code == static_cast<int>(Exit::failed) ? static_cast<int>(Exit::inconclusive) : code;
  }
  if (*conclusion == verify::Conclusion::violated) return static_cast<int>(Exit::failed);
  if (interrupted) return static_cast<int>(Exit::interrupted);
  return static_cast<int>(*conclusion == verify::Conclusion::passed ? Exit::success
                                                                    : Exit::inconclusive);
}

int measure(const FloorNodeOptions& options) {
  const auto ran = run_floor_node(options, interrupted);
  return ran ? static_cast<int>(Exit::success) : complain(ran.error());
}

}  // namespace
}  // namespace coterie::bench

int main(int argc, char** argv) {
  using namespace coterie::bench;
  coterie::occupy_standard_streams();
  const auto parsed = parse_arguments(argc, argv);
  if (const int* exit = std::get_if<int>(&parsed)) return *exit;
  notice_signals();
  // A pool has a connection for each operation in progress. The servers inherit the limit.
  coterie::raise_descriptor_limit();
  const int code = std::visit(
      [](const auto& asked) {
        if constexpr (std::is_same_v<decltype(asked), const int&>) {
          return asked;
        } else {
          return measure(asked);
        }
      },
      parsed);
  // Output is buffered, so a full disk may be noticed only now.
  if (std::fflush(stdout) != 0 && code == 0) {
    std::perror("coterie-bench: standard output");
    return static_cast<int>(Exit::failed);
  }
  return code;
}
