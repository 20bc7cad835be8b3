#include "tools/cluster_admin/commands/watch.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <thread>

#include "tools/cli/command_line.h"

namespace coterie::admin_tool {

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
