#include "tools/cluster_admin/commands/waiting.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <thread>

#include "tools/cli/command_line.h"

namespace coterie::admin_tool {
namespace {

constexpr auto look_again = std::chrono::milliseconds(300);
/// The command gives up after more than this many consecutive polls in which some node did not
/// answer.
constexpr int silences_most = 20;

}  // namespace

ProgressLine::ProgressLine(bool is_wanted) : is_wanted_(is_wanted && isatty(STDERR_FILENO) == 1) {}

void ProgressLine::show(const std::string& text) const {
  if (!is_wanted_) return;
  std::fprintf(stderr, "\r\033[K%s", text.c_str());
  std::fflush(stderr);
}

std::expected<std::string, int> wait_for_end(const Options& options, const Members& members,
                                             const std::string& path, const ReadProgress& read) {
  ProgressLine line(!options.json);
  int silences = 0;
  while (true) {
    std::string merged = answers_of(members, path);
    const auto progress = read(merged);
    if (!progress) {
      return std::unexpected(complain(options, exit_unreachable, progress.error().message));
    }
    silences = progress->silent > 0 ? silences + 1 : 0;
    if ((progress->is_over && progress->silent == 0) || silences > silences_most) return merged;
    line.show(progress->line);
    std::this_thread::sleep_for(look_again);
  }
}

void declare_watch(OptionList& list, Watch& watch) {
  using std::chrono::seconds;
  tool::take_time(list.add("-w,--watch", watch.every_s,
                           "repeat the output every second, or in this interval: 5s, 1m",
                           {.value_if_missing = "1s"}),
                  {.unit = seconds(1), .least = seconds(1), .most = seconds(3600)});
}

int show_repeatedly(const Options& options, const Watch& watch,
                    const std::function<int()>& show_once) {
  if (watch.every_s == 0 && !watch.until_done) return show_once();
  const int pause_s = std::max(1, watch.every_s);
  const bool is_terminal = isatty(STDOUT_FILENO) == 1;
  while (true) {
    if (is_terminal && !options.json) std::printf("\033[H\033[2J");
    const int code = show_once();
    if (code == exit_usage || (watch.until_done && code != exit_degraded)) return code;
    if (!is_terminal && !options.json) std::printf("\n");
    if (is_terminal) std::printf("\nrepeated every %d s; press Ctrl-C to stop\n", pause_s);
    std::fflush(stdout);
    if (std::ferror(stdout) != 0) return code;
    std::this_thread::sleep_for(std::chrono::seconds(pause_s));
  }
}

}  // namespace coterie::admin_tool
