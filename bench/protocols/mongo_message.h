#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/error.h"
#include "bench/protocols/bson.h"

namespace coterie::bench {

/// Returns the message (OP_MSG) that carries a command to MongoDB.
[[nodiscard]] std::string mongo_message(const BsonDocument& command);

struct MongoReply {
  BsonValue body;
  std::size_t message_bytes = 0;
};
/// Parses the first message of `bytes`. Returns nullopt if it is incomplete, and an error if it is
/// no reply to a command. The result points into `bytes`.
[[nodiscard]] Result<std::optional<MongoReply>> first_mongo_reply(std::string_view bytes);

}  // namespace coterie::bench
