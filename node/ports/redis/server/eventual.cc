#include "node/ports/redis/server/eventual.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "node/ports/redis/formats/numbers.h"
#include "node/ports/redis/merging/key_request.h"
#include "node/ports/redis/merging/refusals.h"
#include "redis_formats/error_words.h"

namespace coterie::redis {
namespace {

constexpr std::array<BytesView, 4> eventual_writes = {"set", "mset", "setex", "psetex"};
constexpr std::array<BytesView, 2> eventual_deletes = {"del", "unlink"};
constexpr std::array<BytesView, 7> eventual_reads = {"get",  "mget", "exists", "strlen",
                                                     "type", "ttl",  "pttl"};

bool is_among(std::span<const BytesView> names, BytesView name) {
  return std::ranges::find(names, name) != names.end();
}

Refusable<wire::Put> plain_put(BytesView name, const wire::Key& key, Words words) {
  if (words.size() == 3) return wire::Put{.key = key, .value = words[2]};
  const bool is_set = name == "set";
  if (is_set && (words.size() != 5 || !(is_word(words[3], "ex") || is_word(words[3], "px")))) {
    return std::unexpected(needs_linearizable("set with other options than EX or PX"));
  }
  const std::int64_t unit_ms = (is_set ? is_word(words[3], "ex") : name == "setex") ? 1000 : 1;
  const auto time = read_integer(words[is_set ? 4 : 2]);
  if (!time) return std::unexpected(Bytes(not_an_integer));
  if (*time <= 0 || *time > limits::time_to_live_most.count() / unit_ms) {
    return std::unexpected("ERR invalid expire time in '" + Bytes(name) + "' command");
  }
  return wire::Put{.key = key,
                   .value = words[is_set ? 2 : 3],
                   .time_to_live_ms = static_cast<std::uint64_t>(*time * unit_ms)};
}

/// Writes the reply to one of the read commands listed in eventual_reads. `value` is null if the
/// key does not exist.
void answer_read(BytesView name, const wire::SiblingView* value, const Clock& clock, Reply& reply) {
  const bool exists = value != nullptr;
  if (name == "mget") reply.array(1);
  if (name.ends_with("get")) return exists ? reply.bulk(value->value) : reply.null();
  if (name == "exists") return reply.integer(exists ? 1 : 0);
  if (name == "strlen") return reply.integer(exists ? std::ssize(value->value) : 0);
  if (name == "type") return reply.status(exists ? "string" : "none");
  if (!exists || value->expires_ms == 0) return reply.integer(exists ? -1 : -2);
  const auto now =
      std::chrono::duration_cast<std::chrono::milliseconds>(clock.wall_now().time_since_epoch());
  const auto left_ms =
      std::max<std::int64_t>(static_cast<std::int64_t>(value->expires_ms) - now.count(), 0);
  reply.integer(name == "ttl" ? (left_ms + 500) / 1000 : left_ms);
}

void put_and_answer(service::LocalClient& requests, const wire::Put& put, BytesView success,
                    Done done) {
  requests.put(put,
               [success, answer = std::move(done)](const Result<wire::PutReply>& written) mutable {
                 answer(written ? Bytes(success) : error_reply(written.error()));
               });
}

/// Reads the key before deleting it, because DEL must report whether the key existed.
void read_and_delete(service::LocalClient& requests, const wire::Key& key, Done done) {
  requests.get({.key = key},
               [&requests, bucket = key.bucket, name = Bytes(key.partition_key),
                answer = std::move(done)](const Result<wire::GetReply>& read) mutable {
                 if (!read) return answer(error_reply(read.error()));
                 put_and_answer(requests,
                                {.key = {.bucket = bucket, .partition_key = name},
                                 .context = read->context,
                                 .is_delete = true},
                                read->siblings.empty() ? ":0\r\n" : ":1\r\n", std::move(answer));
               });
}

void refuse_later(Timers& timers, BytesView error, Done done) {
  timers.start({}, [reply = error_reply(error), answer = std::move(done)]() mutable {
    answer(std::move(reply));
  });
}

}  // namespace

std::optional<Bytes> refusal_in(const Database& database, const Command& command, Words words) {
  if (database.is_linearizable) return std::nullopt;
  if (database.is_merging) return refusal_when_merging(command, words);
  const bool is_served = is_among(eventual_reads, command.name) ||
                         is_among(eventual_writes, command.name) ||
                         is_among(eventual_deletes, command.name);
  return is_served ? std::nullopt : std::optional(needs_linearizable(command.name));
}

Bytes needs_linearizable(BytesView what) {
  return "ERR " + Bytes(what) + " " + Bytes(error_words::eventual_database) +
         "; this database is an eventual one, which serves only plain "
         "reads and writes of strings (see the setting redis.databases)";
}

void run_eventual(Context& context, BucketId bucket, Version version, Words words, Done done) {
  const BytesView name = find_command(words[0])->name;
  const wire::Key key{.bucket = bucket, .partition_key = words[1]};
  if (const auto why = refusal_of_key(words[1])) {
    return refuse_later(context.timers, *why, std::move(done));
  }
  if (is_among(eventual_deletes, name)) {
    return read_and_delete(context.requests, key, std::move(done));
  }
  if (is_among(eventual_writes, name)) {
    const auto put = plain_put(name, key, words);
    if (!put) return refuse_later(context.timers, put.error(), std::move(done));
    return put_and_answer(context.requests, *put, ok_reply, std::move(done));
  }
  context.requests.get(
      {.key = key}, [&clock = context.clock, name, version,
                     answer = std::move(done)](const Result<wire::GetReply>& read) mutable {
        if (!read) return answer(error_reply(read.error()));
        Reply reply(version);
        answer_read(name, read->siblings.empty() ? nullptr : &read->siblings[0], clock, reply);
        answer(reply.take());
      });
}

}  // namespace coterie::redis
