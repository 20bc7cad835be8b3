// The command `delete` with --all, --from, --to or --prefix.

#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <iostream>
#include <string>
#include <utility>

#include "base/text/text.h"
#include "tools/coterie/commands.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/numeric_bounds.h"
#include "tools/coterie/output.h"

namespace coterie::tool {
namespace {

/// Sends requests until the range is empty. `sum` adds up their answers, also if a request fails.
Result<void> remove_until_done(const Arguments& arguments, client::Client& client,
                               const Interruption& interruption, RemovalSum& sum) {
  const client::RemoveRangeOptions options{
      .r = arguments.r, .w = arguments.w, .sloppy = arguments.sloppy, .raw = arguments.is_raw};
  for (client::Range range = range_of(arguments); interruption.signal() == 0;) {
    auto step = client.remove_range(range, options);
    if (!step && wait_out_rate_limit(step.error(), {interruption, true, 0})) continue;
    if (!step) return std::unexpected(step.error());
    sum.deleted += step->removed;
    if (step->is_weak && !std::exchange(sum.is_weak, true)) {
      tell(
          "warning: some owners did not answer, and may hold further records of this range. Repeat "
          "the command when they are back");
    }
    if (step->is_done) return {};
    range.sort_key_from = std::move(step->next_sort_key);
  }
  return fail(ErrorCode::unavailable, "interrupted");
}

/// Warns if the range differs from the numbers that its bounds suggest. Returns false if a user at
/// a terminal then declines.
bool is_range_meant(const Arguments& arguments, client::Client& client) {
  if (arguments.is_confirmed) return true;
  const BoundsDoubt doubt = check_numeric_bounds(arguments, client);
  if (!doubt.warning.empty()) tell("warning: " + doubt.warning);
  if (!doubt.may_take_too_much || ::isatty(STDIN_FILENO) == 0 || ::isatty(STDERR_FILENO) == 0) {
    return true;
  }
  std::fputs("Delete this range anyway? [y/N] ", stderr);
  std::string answer;
  std::getline(std::cin, answer);
  answer = lower_case(trimmed(answer));
  return answer == "y" || answer == "yes";
}

}  // namespace

Exit run_remove_range(const Arguments& arguments, client::Client& client) {
  if (!is_range_meant(arguments, client)) {
    return complain(arguments, {.code = ErrorCode::refused, .message = "nothing was deleted"});
  }
  const Interruption interruption;
  RemovalSum sum;
  const auto outcome = remove_until_done(arguments, client, interruption, sum);
  const std::uint64_t deleted = sum.deleted;
  if (!outcome) tell(outcome.error().message);
  if (!outcome && deleted > 0) {
    tell("at least " + grouped(deleted) + (deleted == 1 ? " record is" : " records are") +
         " deleted already. Repeat the command to delete the rest");
  }
  if (arguments.json) {
    std::puts(removal_to_json({arguments.bucket, arguments.key}, sum, outcome).c_str());
  } else if (outcome) {
    std::puts(std::to_string(deleted).c_str());
  }
  if (interruption.signal() != 0) {
    std::fflush(stdout);
    Interruption::end_by(interruption.signal());
  }
  return outcome ? Exit::success : exit_of(outcome.error());
}

}  // namespace coterie::tool
