#include "tools/coterie/coordination.h"

#include <chrono>
#include <cstdio>

#include <CLI/CLI.hpp>

#include "client/core/lock_rules.h"
#include "tools/cli/command_line.h"

namespace coterie::tool {

using namespace std::chrono_literals;

void add_conditions(CLI::App& put, Coordination& out) {
  auto* absent =
      put.add_flag("--if-absent", out.if_absent,
                   "write only if the key has no value; the bucket must be linearizable");
  put.add_option("--if-revision", out.if_revision,
                 "write only if the key still has this revision, which coterie get --json prints; "
                 "0 means no value. The bucket must be linearizable")
      ->excludes(absent)
      // CLI11 takes an empty text for no option, so an unset variable removes the condition.
      ->check([](const std::string& text) {
        if (text.empty())
          std::fputs(
              "warning: --if-revision is empty, so the value is written without a condition\n",
              stderr);
        return std::string();
      });
}

void add_amount(CLI::App& add, Coordination& out) {
  add.add_option("number", out.amount, "what to add; it may be negative")->required();
  // CLI11 treats an empty value as a missing option, so an unset variable would drop the bound.
  const auto is_given = [](const std::string& text) {
    return std::string(text.empty() ? "the bound is empty" : "");
  };
  add.add_option("--if-at-least", out.if_at_least,
                 "add only if the key has at least this number before; the bucket must be "
                 "linearizable")
      ->check(is_given);
  add.add_option("--if-at-most", out.if_at_most,
                 "add only if the key has at most this number before; the bucket must be "
                 "linearizable")
      ->check(is_given);
}

void add_known_revision(CLI::App& watch, Coordination& out) {
  watch.add_option("--after-revision", out.known_revision,
                   "wait until the key has another revision than this one, print it and end; 0 "
                   "means no value");
}

void add_lock_options(CLI::App& command, Coordination& out) {
  command.add_option("name", out.name, "the name, which is a key of the bucket")->required();
  take_words(*command.add_option("program", out.program,
                                 "the program to run, with its arguments, after --"));
  command.add_option("--value", out.value,
                     "what coterie get prints for the name while the program runs; the default is "
                     "the host and the process id");
  take_time(*command
                 .add_option("--time-to-live", out.time_to_live_ms,
                             "time after which the next one takes over if this host dies: 5s, 1m; "
                             "a number without a unit is milliseconds")
                 ->default_str("15s"),
            {.unit = 1ms,
             .least = client::lock_time_to_live_least,
             .most = client::lock_time_to_live_most});
  take_time(*command.add_option("--wait", out.wait_ms,
                                "stop if it takes longer than this to get the lock; 0 means one "
                                "try. Without this option, the command waits for ever"),
            {.unit = 1ms});
}

}  // namespace coterie::tool
