#include "tools/coterie/redis_keys.h"

#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "client/core/core.h"
#include "client/core/core_access.h"
#include "redis_formats/partition_key.h"
#include "redis_formats/records.h"
#include "redis_formats/string_records.h"
#include "ring/bucket.h"
#include "tools/coterie/exit_codes.h"

namespace coterie::tool {
namespace {

/// Returns the number of the linearizable Redis database whose keys the command may mean.
std::optional<std::uint32_t> meant_database(const Arguments& arguments, client::Client& client) {
  if (arguments.is_raw || !arguments.sort_key.empty()) return std::nullopt;
  return redis_database_of(arguments.bucket, client);
}

const char* redis_words_for(Command command) {
  switch (command) {
    case Command::put:
      return "SET KEY VALUE";
    case Command::remove:
      return "DEL KEY";
    case Command::add:
      return "INCRBY KEY AMOUNT";
    case Command::import:
      return "--pipe < COMMANDS";
    default:
      return "GET KEY";
  }
}

/// A string is read again this often if it has changed between two requests.
constexpr unsigned string_rereads = 3;

/// Reads the head and some chunks at one moment. The first record of the result is the head.
Result<std::vector<client::Found>> read_chunks(client::Client& client, const client::Key& head,
                                               std::uint64_t object, std::size_t first) {
  client::Batch batch{.bucket = head.bucket,
                      .partition_key = head.partition_key,
                      .steps = {client::Change::read(head.sort_key)}};
  for (std::size_t i = 0; i < redis::chunks_a_batch; ++i) {
    batch.steps.push_back(client::Change::read(redis::chunk_key(object, first + i)));
  }
  auto read = client.apply(batch);
  if (!read) return std::unexpected(read.error());
  if (read->records.size() != batch.steps.size()) {
    return fail(ErrorCode::corrupt, "a node sent a malformed answer");
  }
  return std::move(read->records);
}

}  // namespace

Result<std::optional<WholeString>> read_whole_string(client::Client& client,
                                                     const client::Key& head) {
  WholeString out;
  std::uint64_t object = 0;  // a guess, until the head has been read
  std::uint64_t revision = 0;
  unsigned rereads = 0;
  for (std::size_t first = 0;;) {
    const auto records = read_chunks(client, head, object, first);
    if (!records) return std::unexpected(records.error());
    const client::Found& stored = records->front();
    const auto found = redis::head_in(head.sort_key, stored.value);
    if (!found || found->type != redis::Type::string) return std::nullopt;
    if (found->text) return WholeString{Bytes(*found->text), stored.expires_ms};
    const bool has_other_id = std::exchange(object, found->object) != found->object;
    const bool has_changed = std::exchange(revision, stored.revision) != stored.revision;
    if (has_other_id && ++rereads > 10 * string_rereads) {
      return fail(ErrorCode::refused, "clients replace a long string faster than it can be read");
    }
    if (has_other_id || (first > 0 && has_changed && ++rereads <= string_rereads)) {
      first = 0;
      continue;
    }
    if (first == 0) out = {.text = {}, .object = object};
    out.is_mixed = out.is_mixed || (first > 0 && has_changed);
    out.expires_ms = stored.expires_ms;
    out.text.resize(found->length);
    for (std::size_t i = 1; i < records->size(); ++i, ++first) {
      redis::place_chunk(out.text, first * redis::chunk_bytes, (*records)[i].value);
    }
    if (first >= redis::chunks_for(found->length)) return out;
  }
}

std::optional<std::uint32_t> redis_database_of(const std::string& bucket, client::Client& client) {
  std::optional<std::uint32_t> out;
  (void)client::CoreAccess::wait(
      client, [&](client::ClientCore& core, client::Callback<bool> done) {
        for (const auto& [id, number] : core.known_ring().redis_databases) {
          const Bucket* found = core.epoch()->bucket(id);
          if (found != nullptr && found->name == bucket && found->is_linearizable()) {
            out = number;
          }
        }
        done(true);
      });
  return out;
}

void warn_of_redis_database(const Arguments& arguments, client::Client& client) {
  const auto database = meant_database(arguments, client);
  if (!database) return;
  std::string instead = "redis-cli -u redis://";
  const auto nodes = client.redis_nodes();
  instead += nodes.empty() ? "HOST:PORT" : nodes.front().redis_address;
  instead += '/' + std::to_string(*database) + ' ' + redis_words_for(arguments.command);
  if (arguments.command == Command::watch) {
    instead = "coterie changes --follow --bucket " + arguments.bucket;
  }
  std::fprintf(stderr,
               "coterie: the bucket %s is a Redis database, but this command works on plain "
               "records, which Redis clients do not see. For Redis keys, run: %s\n",
               arguments.bucket.c_str(), instead.c_str());
}

Result<std::optional<client::Sibling>> read_redis_string(const Arguments& arguments,
                                                         client::Client& client,
                                                         bool has_plain_record) {
  if (!meant_database(arguments, client)) return std::nullopt;
  client::Key place{.bucket = arguments.bucket,
                    .partition_key = redis::partition_key_of(arguments.key),
                    .sort_key = redis::head_key(arguments.key)};
  auto read = client.get(place);
  if (read && !read->is_found()) {  // clients are not told the layout
    place.partition_key = redis::atomic_partition_key;
    read = client.get(place);
  }
  if (!read) {
    // A grant for a prefix may not cover the place, or the name may be too long for a record.
    const bool is_refused =
        read.error().code == ErrorCode::forbidden || exit_of(read.error()) == Exit::usage;
    if (!is_refused && !has_plain_record) return std::unexpected(read.error());
    warn_of_redis_database(arguments, client);
    return std::nullopt;
  }
  if (!read->is_found()) return std::nullopt;
  const client::Sibling& stored = read->siblings.front();
  const auto head = redis::head_in(place.sort_key, stored.value);
  if (!head) return std::nullopt;
  if (head->type == redis::Type::string && !has_plain_record) {
    if (head->text) return client::Sibling{Bytes(*head->text), stored.timestamp, stored.expires_ms};
    auto whole = read_whole_string(client, place);
    if (!whole) return std::unexpected(whole.error());
    if (!*whole) return std::nullopt;
    if ((*whole)->is_mixed) {
      return fail(ErrorCode::refused,
                  "the string changes faster than this command can read it; GET at the Redis port "
                  "reads it at one moment");
    }
    return client::Sibling{std::move((*whole)->text), stored.timestamp, (*whole)->expires_ms};
  }
  std::fprintf(stderr,
               "coterie: %s a Redis %s. To print it, use redis-cli, or run: coterie export "
               "--bucket %s KEY\n",
               has_plain_record ? "this is a plain record; its key also names" : "the key is",
               std::string(redis::name_of(head->type)).c_str(), arguments.bucket.c_str());
  return std::nullopt;
}

}  // namespace coterie::tool
