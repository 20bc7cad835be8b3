#include <array>

#include "node/ports/redis/commands/combine.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/members.h"

namespace coterie::redis {
namespace {
namespace on_sets {

std::optional<Members> open(Invocation& call) {
  return Members::open(call, call.words[1], Type::set);
}

void sadd(Invocation& call) {
  auto set = open(call);
  if (!set) return;
  std::size_t added = 0;
  for (const BytesView name : call.words.subspan(2)) {
    if (set->find(name)) continue;
    set->put(name);
    ++added;
  }
  if (added > 0) call.notify(EventClass::set, "sadd", call.words[1]);
  call.reply.count(added);
}

void smembers(Invocation& call) {
  const auto set = open(call);
  if (!set) return;
  const std::size_t size = set->size();
  set->want_all();
  call.reply.set(size);
  for (std::size_t i = 0; i < set->size(); ++i) call.reply.bulk(set->at(i).name);
}

void smismember(Invocation& call) {
  const auto set = open(call);
  if (!set) return;
  call.reply.array(call.words.size() - 2);
  for (const BytesView name : call.words.subspan(2)) call.reply.integer(set->find(name) ? 1 : 0);
}

void spop(Invocation& call) {
  if (call.words.size() > 3) return call.fail(syntax_error);
  const bool has_count = call.words.size() == 3;
  const std::size_t count = has_count ? call.at_least(2, 0, not_positive) : 1;
  auto set = open(call);
  if (!set) return;
  const auto chosen = set->sample(count, call.random);
  if (has_count) call.reply.set(chosen.size());
  if (!has_count && chosen.empty()) call.reply.null();
  for (const auto& member : chosen) {
    call.reply.bulk(member.name);
    set->remove(member.name);
  }
  if (!chosen.empty()) call.notify_removal(EventClass::set, "spop", call.words[1]);
}

void smove(Invocation& call) {
  if (!call.data.find(call.words[1])) return call.reply.integer(0);
  auto source = open(call);
  auto destination = Members::open(call, call.words[2], Type::set);
  if (call.has_failed) return;
  const BytesView name = call.words[3];
  if (!source->find(name)) return call.reply.integer(0);
  if (call.words[1] != call.words[2]) {
    const bool is_new = !destination->find(name);
    if (is_new) destination->put(name);
    source->remove(name);
    call.notify_removal(EventClass::set, "srem", call.words[1]);
    if (is_new) call.notify(EventClass::set, "sadd", call.words[2]);
  }
  call.reply.integer(1);
}

using enum Combination;
using enum Delivery;

constexpr std::array commands = {
    data_row("sadd", -3, write | fast, sadd, "Adds members to a set."),
    data_row("srem", -3, write | fast, with<remove_members, Type::set>, "Removes members."),
    data_row("scard", 2, readonly | fast, with<count_members, Type::set>, "Counts the members."),
    data_row("smembers", 2, readonly, smembers, "Returns a whole set."),
    data_row("sismember", 3, readonly | fast, with<has_member, Type::set>,
             "Tells whether a set has a member."),
    data_row("smismember", -3, readonly | fast, smismember,
             "Tells which of some members a set has."),
    data_row("spop", -2, write | fast, spop, "Takes members from a set at random."),
    data_row("srandmember", -2, readonly, with<random_members, Type::set>,
             "Chooses members at random."),
    data_row("smove", 4, write | fast, smove, "Moves a member into another set.", two_keys),
    data_row("sscan", -3, readonly, with<scan_members, Type::set>,
             "Returns the next part of a set."),
    data_row("sunion", -2, readonly, with<combine_sets, unite, returned>,
             "Returns the members that any of the sets has.", only_keys),
    data_row("sinter", -2, readonly, with<combine_sets, intersect, returned>,
             "Returns the members that all the sets have.", only_keys),
    data_row("sdiff", -2, readonly, with<combine_sets, subtract, returned>,
             "Returns the members that only the first set has.", only_keys),
    data_row("sunionstore", -3, write, with<combine_sets, unite, stored>,
             "Stores the result of SUNION.", only_keys),
    data_row("sinterstore", -3, write, with<combine_sets, intersect, stored>,
             "Stores the result of SINTER.", only_keys),
    data_row("sdiffstore", -3, write, with<combine_sets, subtract, stored>,
             "Stores the result of SDIFF.", only_keys),
    data_row("sintercard", -3, readonly, sintercard, "Counts the result of SINTER.",
             {.counted_at = 1}),
};

}  // namespace on_sets
}  // namespace

Group set_commands() {
  return {.name = "set", .commands = on_sets::commands};
}

}  // namespace coterie::redis
