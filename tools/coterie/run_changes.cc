// The commands `add` and `watch`, and `put` with a condition. They need a linearizable bucket.

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <string>
#include <thread>
#include <utility>

#include "base/utf8.h"
#include "client/results.h"
#include "tools/coterie/commands.h"
#include "tools/coterie/files/json.h"
#include "tools/coterie/output.h"
#include "tools/coterie/redis_keys.h"

namespace coterie::tool {
namespace {

using namespace std::chrono_literals;

client::Batch batch_of(const Arguments& arguments, client::Change step) {
  client::Batch batch{.bucket = arguments.bucket, .partition_key = arguments.key};
  batch.steps.push_back(std::move(step));
  return batch;
}

/// Describes a record's current revision and value in a message to the user.
std::string description(const client::Found& now) {
  constexpr std::size_t longest = 100;
  if (!now.is_present) return "the key has no value";
  const bool is_short_text = now.value.size() <= longest && is_utf8(now.value);
  return "the key has revision " + std::to_string(now.revision) + " and " +
         (is_short_text ? "the value \"" + now.value + '"'
                        : "a value of " + std::to_string(now.value.size()) + " bytes");
}

Exit complain_of_condition(const Arguments& arguments, const client::Found& now) {
  const Error error{.code = ErrorCode::condition_failed,
                    .message = "nothing was written: " + description(now)};
  std::fprintf(stderr, "coterie: %s\n", error.message.c_str());
  if (arguments.json) std::printf("%s\n", to_json(error, key_of(arguments), now).c_str());
  return exit_of(error);
}

/// Returns the line for standard output. Without --json, it tells of a missing value on standard
/// error instead.
std::string report_state(const Arguments& arguments, const client::Found& now) {
  if (arguments.json) return to_json(key_of(arguments), now) + '\n';
  if (now.is_present) return now.value + '\n';
  std::fprintf(stderr, "coterie: not found\n");
  return {};
}

}  // namespace

Exit run_conditional_put(const Arguments& arguments, client::Client& client, Bytes value) {
  const auto& wanted = arguments.coordination;
  const auto condition = wanted.if_absent ? client::Condition::absent()
                                          : client::Condition::revision(*wanted.if_revision);
  const auto done = client.apply(
      batch_of(arguments, client::Change::put(arguments.sort_key, value,
                                              std::chrono::milliseconds(arguments.time_to_live_ms))
                              .when(condition)));
  if (!done && done.error().reason == ErrorReason::needs_linearizable) {
    Error error = done.error();
    error.message += ". Unless this bucket merges, --precheck gives a weaker check";
    return complain(arguments, error);
  }
  if (!done) return complain(arguments, done.error());
  client::Found now = done->records.front();
  if (!done->is_applied) return complain_of_condition(arguments, now);
  now.value = std::move(value);
  if (arguments.json) std::printf("%s\n", to_json(key_of(arguments), now).c_str());
  return Exit::success;
}

Exit run_add(const Arguments& arguments, client::Client& client) {
  const Coordination& wanted = arguments.coordination;
  const bool needs_merging = arguments.typed.field || arguments.time_to_live_ms != 0;
  if (!wanted.has_bounds() && (needs_merging || client.is_merging(arguments.bucket))) {
    return run_typed(arguments, client);
  }
  warn_of_redis_database(arguments, client);
  auto step = client::Change::add(arguments.sort_key, wanted.amount);
  if (wanted.has_bounds()) {
    step.condition = client::Condition::between(wanted.if_at_least.value_or(INT64_MIN),
                                                wanted.if_at_most.value_or(INT64_MAX));
  }
  const auto done = client.apply(batch_of(arguments, std::move(step)));
  if (!done && done.error().reason == ErrorReason::needs_linearizable && !wanted.has_bounds()) {
    Error error = done.error();
    error.message +=
        ". Counters also work in a merging bucket. To create one, run: cluster-admin bucket create "
        "NAME --resolver merge";
    return complain(arguments, error);
  }
  if (!done) return complain(arguments, done.error());
  if (!done->is_applied) return complain_of_condition(arguments, done->records.front());
  std::fputs(report_state(arguments, done->records.front()).c_str(), stdout);
  return Exit::success;
}

Exit run_watch(const Arguments& arguments, client::Client& client) {
  warn_of_redis_database(arguments, client);
  // A silent cluster is noticed only at the end of a wait.
  const auto longest_wait = std::max(5000ms, std::chrono::milliseconds(arguments.deadline_ms));
  const bool ends = arguments.coordination.known_revision.has_value();
  std::optional<std::uint64_t> known = arguments.coordination.known_revision;
  auto batch = batch_of(arguments, client::Change::read(arguments.sort_key));
  Patience printing;
  if (ends) printing.retry_for = Duration();
  for (Outage outage("the cluster", {});;) {
    const auto read = client.apply(batch, {.deadline = longest_wait});
    if (!read) {
      if (!client::may_retry(read.error())) return complain(arguments, read.error());
      (void)outage.failed(read.error().message);  // it never gives up
      batch.after_revision = {};
      std::this_thread::sleep_for(1s);
      continue;
    }
    outage.end();
    const client::Found& now = read->records.front();
    const std::uint64_t revision = now.is_present ? now.revision : 0;
    if (revision != known) {
      if (const auto printed = print_now(report_state(arguments, now), printing); !printed) {
        if (is_reader_gone()) Interruption::end_by(SIGPIPE);
        std::fprintf(stderr, "coterie: %s\n", printed.error().message.c_str());
        return Exit::failed;
      }
      if (ends) return now.is_present ? Exit::success : Exit::not_found;
    }
    known = revision;
    batch.after_revision = read->revision;
  }
}

}  // namespace coterie::tool
