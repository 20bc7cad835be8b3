#include "node/redis/server/routing.h"

#include <algorithm>
#include <utility>

#include "node/redis/formats/numbers.h"

namespace coterie::redis {

Route route_of(const Database& database, const Command& command, Words words) {
  const Keys& row = command.keys;
  if (row.first == 1 && row.last == 1 && row.counted_at == 0 && row.find == nullptr)
    return {.key = words[1]};
  const auto keys = keys_of(command, words);
  if (!keys || keys->empty()) return {};
  const auto is_apart = [&](BytesView key) { return !database.are_together(keys->front(), key); };
  return {.key = keys->front(), .is_spread = std::any_of(keys->begin() + 1, keys->end(), is_apart)};
}

service::LocalClient::Call call_for(Context& context, const Database& database, Bytes partition_key,
                                    Request request) {
  request.is_whole_database = database.is_atomic;
  if (database.permits != nullptr) request.permits = *database.permits;
  request.seed = context.random.next();
  return {.bucket = database.bucket,
          .partition_key = std::move(partition_key),
          .function = function_name,
          .arguments = encode(request),
          .only_reads = request.only_reads};
}

Result<Answer> answer_in(const Result<wire::ApplyReply>& reply) {
  if (!reply) return std::unexpected(reply.error());
  return decode_answer(reply->result);
}

std::int64_t integer_in(BytesView written) {
  if (!written.starts_with(':')) return 0;
  return read_integer(written.substr(1, written.find('\r') - 1)).value_or(0);
}

}  // namespace coterie::redis
