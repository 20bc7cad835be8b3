#include "node/registers/redis/run.h"

#include <algorithm>

#include "node/registers/redis/command.h"
#include "node/registers/redis/request.h"

namespace coterie::redis {
namespace {

bool is_unchanged(const Keyspace& data, const Request::Watched& watched) {
  const auto present = data.find(watched.key);
  return (present ? present->revision : 0) == watched.revision;
}

/// Executes one command. A command that fails writes an error, and changes nothing.
void execute(const Request& request, Invocation& call) {
  if (const auto refused = refusal(call.words)) return call.reply.error(*refused);
  const Command& command = *find_command(call.words[0]);
  if (command.run == nullptr) return call.reply.error("ERR the command does not work on data");
  if (request.only_reads && (command.flags & write) != 0) {
    return call.reply.error("ERR the command changes data, but was sent as one that reads");
  }
  command.run(call);
}

}  // namespace

Result<Bytes> run(registers::Draft& draft, BytesView arguments) {
  const auto request = decode_request(arguments);
  if (!request) return std::unexpected(request.error());
  Keyspace data(draft);
  Reply reply(request->version);
  Random random(request->seed);
  bool must_wait = false;
  if (!std::ranges::all_of(request->watched, [&data](const Request::Watched& each) {
        return is_unchanged(data, each);
      })) {
    reply.null_array();
  } else {
    if (request->is_transaction) reply.array(request->commands.size());
    for (const auto& words : request->commands) {
      Invocation call{.data = data,
                      .words = words,
                      .reply = reply,
                      .random = random,
                      .is_whole_database = request->is_whole_database};
      execute(*request, call);
      must_wait = call.must_wait && !request->is_transaction;
    }
  }
  return Bytes(1, must_wait ? '\1' : '\0') + reply.bytes();
}

bool only_reads(BytesView arguments) {
  const auto request = decode_request(arguments);
  return !request || request->only_reads;
}

}  // namespace coterie::redis
