#include "node/ports/redis/merging/refusals.h"

#include <algorithm>
#include <array>

#include "node/ports/redis/merging/reads.h"
#include "node/ports/redis/merging/writes.h"
#include "redis_formats/error_words.h"

namespace coterie::redis {
namespace {

constexpr BytesView has_condition = "two clients could both find that the condition holds";
constexpr BytesView takes_old_value = "two clients could both take the same value";
constexpr BytesView rewrites_string = "of two concurrent changes to a string, one would be lost";
constexpr BytesView spans_keys = "each key changes on its own";
constexpr BytesView is_script = "another client could change what the script has read";
constexpr BytesView lacks_field_expiry = "a key has one expiry for all its fields";
constexpr BytesView lacks_type = "the only types are strings, counters, sets and hashes";

struct Objection {
  BytesView name;  // of a command or of a group
  BytesView reason;
  BytesView instead = {};
};

constexpr auto objections = std::to_array<Objection>({
    {"setnx", has_condition, "SET"},
    {"msetnx", has_condition, "MSET"},
    {"hsetnx", has_condition, "HSET"},
    {"delifeq", has_condition, "DEL"},
    {"delex", has_condition, "DEL"},
    {"digest", has_condition, "GET"},
    {"watch", has_condition, "INCRBY, SADD or HINCRBY, which lose no concurrent change"},
    {"restore", has_condition, "SET, SADD or HSET"},
    {"restore-asking", has_condition, "SET, SADD or HSET"},
    {"getset", takes_old_value, "GET and SET"},
    {"getdel", takes_old_value, "GET and DEL"},
    {"hgetdel", takes_old_value, "HMGET and HDEL"},
    {"spop", takes_old_value, "SRANDMEMBER and SREM"},
    {"append", rewrites_string, "SADD or HSET"},
    {"setrange", rewrites_string, "HSET"},
    {"setbit", rewrites_string, "SADD"},
    {"bitfield", rewrites_string, "HINCRBY"},
    {"incrbyfloat", rewrites_string, "INCRBY with a smaller unit"},
    {"hincrbyfloat", rewrites_string, "HINCRBY with a smaller unit"},
    {"smove", spans_keys, "SADD and SREM"},
    {"sunionstore", spans_keys, "SUNION and SADD"},
    {"sinterstore", spans_keys, "SINTER and SADD"},
    {"sdiffstore", spans_keys, "SDIFF and SADD"},
    {"hash", lacks_field_expiry, "EXPIRE on the whole hash"},
    {"scripting", is_script, "MULTI on one key"},
    {"list", lacks_type},
    {"sorted-set", lacks_type},
    {"stream", lacks_type},
    {"geo", lacks_type},
    {"hyperloglog", lacks_type, "SADD and SCARD"},
});

Bytes text_of(const Objection& objection) {
  Bytes text = "ERR " + Bytes(objection.name) + " " + Bytes(error_words::eventual_database) +
               ". This database merges concurrent writes, so " + Bytes(objection.reason) + ". Use ";
  if (!objection.instead.empty()) text.append(objection.instead).append(", or ");
  return text +
         "a database made with: cluster-admin bucket create NAME --kind linearizable "
         "--redis-database NUMBER";
}

BytesView group_name_of(const Command& command) {
  for (const Group& group : all_groups()) {
    if (std::ranges::count(group.commands, command.name, &Command::name) != 0) return group.name;
  }
  return {};
}

std::optional<Bytes> refusal_of_set_options(Words options) {
  for (const BytesView word : options) {
    if (is_word(word, "nx") || is_word(word, "xx")) {
      return text_of({"set with NX or XX", has_condition, "SET without them"});
    }
    if (is_word(word.substr(0, 2), "if")) {
      return text_of({"set with a condition", has_condition, "SET without it"});
    }
    if (is_word(word, "get")) return text_of({"set with GET", takes_old_value, "GET and SET"});
  }
  return std::nullopt;
}

}  // namespace

std::optional<Bytes> refusal_when_merging(const Command& command, Words words) {
  if (command.name == "set") return refusal_of_set_options(words.subspan(3));
  if (ValueReader::serves(command) || Write::serves(command)) return std::nullopt;
  for (const BytesView name : {command.name, group_name_of(command)}) {
    const auto found = std::ranges::find(objections, name, &Objection::name);
    if (found != objections.end()) return text_of({command.name, found->reason, found->instead});
  }
  return text_of({command.name, spans_keys});
}

Bytes refusal_of_several_keys() {
  return text_of({"multi on several keys", spans_keys,
                  "a pipeline without MULTI, such as pipeline(transaction=False) in redis-py"});
}

}  // namespace coterie::redis
