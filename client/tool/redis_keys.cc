#include "client/tool/redis_keys.h"

#include <cstdio>
#include <string>

#include "client/core/core.h"
#include "client/core/core_access.h"
#include "client/tool/exit_codes.h"
#include "redis_formats/partition_key.h"
#include "redis_formats/records.h"
#include "ring/bucket.h"

namespace coterie::tool {
namespace {

/// Returns the number of the linearizable Redis database whose keys the command may mean.
std::optional<std::uint32_t> meant_database(const Arguments& arguments, client::Client& client) {
  std::optional<std::uint32_t> out;
  if (arguments.is_raw || !arguments.sort_key.empty()) return out;
  (void)client::CoreAccess::wait(
      client, [&](client::ClientCore& core, client::Callback<bool> done) {
        for (const auto& [id, number] : core.known_ring().redis_databases) {
          const Bucket* bucket = core.epoch()->bucket(id);
          if (bucket != nullptr && bucket->name == arguments.bucket && bucket->is_linearizable()) {
            out = number;
          }
        }
        done(true);
      });
  return out;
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

}  // namespace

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
    return client::Sibling{Bytes(head->text), stored.timestamp, stored.expires_ms};
  }
  std::fprintf(stderr,
               "coterie: %s a Redis %s. To print it, use redis-cli, or run: coterie export "
               "--bucket %s KEY\n",
               has_plain_record ? "this is a plain record; its key also names" : "the key is",
               std::string(redis::name_of(head->type)).c_str(), arguments.bucket.c_str());
  return std::nullopt;
}

}  // namespace coterie::tool
