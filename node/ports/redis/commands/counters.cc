// The commands on HyperLogLog counters, which are stored as strings.

#include <array>
#include <set>

#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/formats/hyperloglog.h"

namespace coterie::redis {
namespace {
namespace on_counters {

/// Returns the union of the counters at these keys. A missing key counts as empty.
HyperLogLog read_union(Invocation& call, Words keys) {
  HyperLogLog counter;
  std::set<BytesView> seen;
  for (const BytesView key : keys) {
    const auto stored = seen.insert(key).second ? call.string(key) : std::nullopt;
    if (!stored) continue;
    if (const auto merged = counter.merge(call.read(stored->text)); !merged)
      call.fail(merged.error());
  }
  return counter;
}

void store(Invocation& call, const HyperLogLog& counter) {
  const auto before = call.data.find(call.words[1]);
  call.data.put_string(call.words[1], counter.encode(), before ? before->expires_ms : 0);
  call.notify(EventClass::string, "pfadd", call.words[1]);
}

void pfadd(Invocation& call) {
  HyperLogLog counter = read_union(call, call.words.subspan(1, 1));
  if (call.has_failed) return;
  bool is_changed = !call.data.find(call.words[1]);
  for (const BytesView element : call.words.subspan(2)) {
    is_changed = counter.add(element) || is_changed;
  }
  if (is_changed) store(call, counter);
  call.reply.integer(is_changed ? 1 : 0);
}

void pfcount(Invocation& call) {
  const HyperLogLog counter = read_union(call, call.words.subspan(1));
  if (!call.has_failed) call.reply.count(counter.count());
}

void pfmerge(Invocation& call) {
  const HyperLogLog counter = read_union(call, call.words.subspan(1));
  if (call.has_failed) return;
  store(call, counter);
  call.reply.ok();
}

constexpr std::array commands = {
    data_row("pfadd", -2, write | fast, pfadd, "Adds elements to a HyperLogLog counter."),
    data_row("pfcount", -2, readonly, pfcount,
             "Estimates the number of distinct elements in counters.", only_keys),
    data_row("pfmerge", -2, write, pfmerge, "Adds other counters to the first one.", only_keys),
};

}  // namespace on_counters
}  // namespace

Group counter_commands() {
  return {.name = "hyperloglog", .commands = on_counters::commands};
}

}  // namespace coterie::redis
