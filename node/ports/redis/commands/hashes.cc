#include <array>
#include <cmath>
#include <string>

#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/hash.h"
#include "node/ports/redis/commands/members.h"
#include "node/ports/redis/formats/numbers.h"

namespace coterie::redis {
namespace {
namespace on_hashes {

std::optional<Hash> open(Invocation& call) {
  return Hash::open(call, call.words[1]);
}

void hset(Invocation& call) {
  if (call.words.size() % 2 != 0) return call.fail_by_name("wrong number of arguments for");
  auto hash = open(call);
  if (!hash) return;
  std::size_t added = 0;
  for (std::size_t i = 2; i < call.words.size(); i += 2) {
    if (!hash->find(call.words[i])) ++added;
    hash->put({call.words[i], call.words[i + 1]});
  }
  call.notify(EventClass::hash, "hset", call.words[1]);
  call.is(0, "hmset") ? call.reply.ok() : call.reply.count(added);
}

void hsetnx(Invocation& call) {
  auto hash = open(call);
  if (!hash) return;
  if (hash->find(call.words[2])) return call.reply.integer(0);
  hash->put({call.words[2], call.words[3]});
  call.notify(EventClass::hash, "hset", call.words[1]);
  call.reply.integer(1);
}

void hget(Invocation& call) {
  if (const auto hash = open(call)) call.reply.bulk_or_null(hash->value_of(call.words[2]));
}

void hstrlen(Invocation& call) {
  if (const auto hash = open(call))
    call.reply.count(hash->value_of(call.words[2]).value_or("").size());
}

void hmget(Invocation& call) {
  const auto hash = open(call);
  if (!hash) return;
  std::vector<std::optional<BytesView>> values;
  for (const BytesView field : call.words.subspan(2)) values.push_back(hash->value_of(field));
  answer_values(call, values);
}

enum class Shown : std::uint8_t { names, values, both };

void show(Invocation& call, Shown shown) {
  const auto hash = open(call);
  if (!hash) return;
  const std::vector<Hash::Field> fields = hash->all();
  shown == Shown::both ? call.reply.map(fields.size()) : call.reply.array(fields.size());
  for (const Hash::Field& field : fields) {
    if (shown != Shown::values) call.reply.bulk(field.name);
    if (shown != Shown::names) call.reply.bulk(field.value);
  }
}

void hincrby(Invocation& call) {
  const std::int64_t step = call.integer(3);
  auto hash = open(call);
  if (!hash) return;
  const Hash::Field field = hash->find(call.words[2]).value_or(Hash::Field{.value = "0"});
  const auto old = read_integer(field.value);
  if (!old) return call.fail(field_not_an_integer);
  const std::int64_t sum = add_integers(call, *old, step);
  if (call.has_failed) return;
  hash->put({call.words[2], std::to_string(sum), field.expires_ms});
  call.notify(EventClass::hash, "hincrby", call.words[1]);
  call.reply.integer(sum);
}

void hincrbyfloat(Invocation& call) {
  const auto step = read_long_number(call.words[3]);
  if (!step) return call.fail(not_a_number);
  if (std::isinf(*step)) return call.fail("ERR value is NaN or Infinity");
  auto hash = open(call);
  if (!hash) return;
  const Hash::Field field = hash->find(call.words[2]).value_or(Hash::Field{.value = "0"});
  const auto old = read_long_number(field.value);
  if (!old) return call.fail("ERR hash value is not a float");
  const Bytes sum = add_numbers(call, *old, *step);
  if (call.has_failed) return;
  hash->put({call.words[2], sum, field.expires_ms});
  call.notify(EventClass::hash, "hincrbyfloat", call.words[1]);
  call.reply.bulk(sum);
}

constexpr std::array commands = {
    data_row("hset", -4, write | fast, hset, "Sets fields of a hash and counts the new ones."),
    data_row("hmset", -4, write | fast, hset, "Sets fields of a hash."),
    data_row("hsetnx", 4, write | fast, hsetnx, "Sets a field if the hash lacks it."),
    data_row("hget", 3, readonly | fast, hget, "Returns one field's value."),
    data_row("hmget", -3, readonly | fast, hmget, "Returns the values of several fields."),
    data_row("hgetall", 2, readonly, with<show, Shown::both>, "Returns a whole hash."),
    data_row("hkeys", 2, readonly, with<show, Shown::names>, "Returns the names of all fields."),
    data_row("hvals", 2, readonly, with<show, Shown::values>, "Returns the values of all fields."),
    data_row("hdel", -3, write | fast, with<remove_members, Type::hash>, "Removes fields."),
    data_row("hlen", 2, readonly | fast, with<count_members, Type::hash>, "Counts the fields."),
    data_row("hexists", 3, readonly | fast, with<has_member, Type::hash>,
             "Tells whether a hash has a field."),
    data_row("hstrlen", 3, readonly | fast, hstrlen, "Counts the bytes of a field's value."),
    data_row("hincrby", 4, write | fast, hincrby, "Adds to the integer in a field."),
    data_row("hincrbyfloat", 4, write | fast, hincrbyfloat,
             "Adds to the floating-point number in a field."),
    data_row("hrandfield", -2, readonly, with<random_members, Type::hash>,
             "Chooses fields at random."),
    data_row("hscan", -3, readonly, with<scan_members, Type::hash>,
             "Returns the next part of a hash."),
};

}  // namespace on_hashes
}  // namespace

Group hash_commands() {
  return {.name = "hash", .commands = on_hashes::commands};
}

}  // namespace coterie::redis
