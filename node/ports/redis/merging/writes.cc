#include "node/ports/redis/merging/writes.h"

#include <algorithm>
#include <array>

#include "node/ports/redis/commands/arguments.h"

namespace coterie::redis {
namespace {
namespace as_operations {

using merging::Verb;
using Operations = std::vector<merging::Operation>;

/// A span of time is sent as such, so that only the coordinator's clock matters.
merging::Operation expiry(const Invocation& call, TimeForm form, std::int64_t time_ms) {
  if (form == TimeForm::exat || form == TimeForm::pxat) {
    return {.verb = Verb::expire_at, .number = time_ms};
  }
  const auto now_ms = static_cast<std::int64_t>(call.data.now_ms());
  return {.verb = Verb::expire_in, .number = std::max(time_ms, now_ms) - now_ms};
}

Write set_with(Invocation& call, Operations& out, BytesView text, const SetOptions& options) {
  out.push_back({.verb = options.keepttl ? Verb::remove_value : Verb::remove_key});
  out.push_back({.verb = Verb::set_text, .text = text});
  if (options.form) out.push_back(expiry(call, *options.form, expiry_of(call, options)));
  return {.form = Write::Form::ok};
}

Write set(Invocation& call, Operations& out) {
  const SetOptions options = read_set_options(call, 3);
  if (options.persist) call.fail(syntax_error);
  return set_with(call, out, call.words[2], options);
}

template <TimeForm form>
Write setex(Invocation& call, Operations& out) {
  return set_with(call, out, call.words[3], {.form = form, .time_index = 2});
}

Write mset(Invocation& call, Operations& out) {
  return set_with(call, out, call.words.back(), {});
}

Write getex(Invocation& call, Operations& out) {
  const SetOptions options = read_set_options(call, 2);
  if (options.nx || options.xx || options.get || options.keepttl) call.fail(syntax_error);
  out.push_back({.verb = Verb::read,
                 .number = merging::type_bit(wire::ValueType::text) |
                           merging::type_bit(wire::ValueType::counter)});
  // Redis looks at the time only after it has found a string.
  Reply late(call.reply.version());
  Invocation timing{.data = call.data, .words = call.words, .reply = late, .random = call.random};
  const std::int64_t time_ms = expiry_of(timing, options);
  if (options.form && !timing.has_failed) out.push_back(expiry(call, *options.form, time_ms));
  if (options.persist) out.push_back({.verb = Verb::persist});
  return {.form = Write::Form::text, .late_error = late.take()};
}

template <Verb verb>
Write on_key(Invocation& /*call*/, Operations& out) {
  out.push_back({.verb = verb});
  return {};
}

template <Verb verb>
Write on_names(Invocation& call, Operations& out) {
  for (const BytesView name : call.words.subspan(2)) out.push_back({.verb = verb, .name = name});
  return {};
}

template <TimeForm form>
Write expire(Invocation& call, Operations& out) {
  const auto [nx, xx, gt, lt] = read_expiry_conditions(call);
  out.push_back(expiry(call, form, read_expiry(call, 2, form)));
  out.back().conditions =
      static_cast<std::uint8_t>((nx ? merging::if_no_expiry : 0) | (xx ? merging::if_expiry : 0) |
                                (gt ? merging::if_later : 0) | (lt ? merging::if_earlier : 0));
  return {};
}

Write incr(Invocation& call, Operations& out) {
  out.push_back({.verb = Verb::add, .number = read_increment(call)});
  return {};
}

Write decr(Invocation& call, Operations& out) {
  out.push_back({.verb = Verb::add, .number = -read_decrement(call)});
  return {};
}

Write hset(Invocation& call, Operations& out) {
  if (call.words.size() % 2 != 0) call.fail_by_name("wrong number of arguments for");
  for (std::size_t i = 2; i + 1 < call.words.size(); i += 2) {
    out.push_back({.verb = Verb::set_field, .name = call.words[i], .text = call.words[i + 1]});
  }
  return {.form = call.is(0, "hmset") ? Write::Form::ok : Write::Form::sum};
}

Write hincrby(Invocation& call, Operations& out) {
  out.push_back({.verb = Verb::add_to_field, .name = call.words[2], .number = call.integer(3)});
  return {.not_whole = field_not_an_integer};
}

struct Row {
  std::string_view name;
  Write (*plan)(Invocation& call, Operations& out);
};

constexpr auto rows = std::to_array<Row>({
    {"set", set},
    {"setex", setex<TimeForm::ex>},
    {"psetex", setex<TimeForm::px>},
    {"mset", mset},
    {"getex", getex},
    {"incr", incr},
    {"incrby", incr},
    {"decr", decr},
    {"decrby", decr},
    {"del", on_key<Verb::remove_key>},
    {"unlink", on_key<Verb::remove_key>},
    {"persist", on_key<Verb::persist>},
    {"expire", expire<TimeForm::ex>},
    {"pexpire", expire<TimeForm::px>},
    {"expireat", expire<TimeForm::exat>},
    {"pexpireat", expire<TimeForm::pxat>},
    {"sadd", on_names<Verb::add_member>},
    {"srem", on_names<Verb::remove_member>},
    {"hset", hset},
    {"hmset", hset},
    {"hdel", on_names<Verb::remove_field>},
    {"hincrby", hincrby},
});

}  // namespace as_operations
}  // namespace

bool Write::serves(const Command& command) {
  using namespace as_operations;
  return std::ranges::find(rows, command.name, &Row::name) != rows.end();
}

Write Write::plan(const Command& command, Invocation& call,
                  std::vector<merging::Operation>& operations) {
  using namespace as_operations;
  return std::ranges::find(rows, command.name, &Row::name)->plan(call, operations);
}

void Write::answer(std::span<const merging::Outcome> outcomes, Reply& reply) const {
  using merging::Failure;
  std::int64_t sum = 0;
  for (const merging::Outcome& outcome : outcomes) {
    if (outcome.failure == Failure::not_a_number) return reply.error(not_whole);
    if (outcome.failure == Failure::overflow) return reply.error(would_overflow);
    if (outcome.failure != Failure::none) return reply.error(wrong_type);
    sum += outcome.number;
  }
  if (form == Form::ok) return reply.ok();
  if (form == Form::sum) return reply.integer(sum);
  const auto& read = outcomes.front().value;
  if (!read) return reply.null();
  late_error.empty() ? reply.bulk(read->value) : reply.append(late_error);
}

}  // namespace coterie::redis
