#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/client.h"
#include "tools/coterie/arguments.h"

/// A linearizable Redis database stores its keys in records of a special form. So a Redis key and a
/// plain record with the same name are two things, which users easily take for one.
namespace coterie::tool {

/// Returns the bucket's database number, or nullopt if it is not a linearizable Redis database.
[[nodiscard]] std::optional<std::uint32_t> redis_database_of(const std::string& bucket,
                                                             client::Client& client);

/// Warns if the command works on plain records of such a database, and says what to run instead.
void warn_of_redis_database(const Arguments& arguments, client::Client& client);

/// A Redis string that was put together from its records.
struct WholeString {
  Bytes text;
  std::uint64_t expires_ms = 0;
  std::optional<std::uint64_t> object = {};  ///< the id of its chunks, if it has any
  bool is_mixed =
      false;  ///< true if clients kept changing it, and its parts show different moments
};

/// Reads the string whose head is the record `head`. Returns nullopt if that is no string now.
[[nodiscard]] Result<std::optional<WholeString>> read_whole_string(client::Client& client,
                                                                   const client::Key& head);

/// Looks for the Redis key that `get` may mean, and returns it if it is a string. If it has another
/// type, or if a plain record hides it, a message says how to read it.
[[nodiscard]] Result<std::optional<client::Sibling>> read_redis_string(const Arguments& arguments,
                                                                       client::Client& client,
                                                                       bool has_plain_record);

}  // namespace coterie::tool
