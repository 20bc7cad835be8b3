// Uses a node through hiredis: hiredis_client PORT. Prints what it has read back.

#include <hiredis.h>

#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>

namespace {

std::string text_of(const redisReply& reply) {
  if (reply.type == REDIS_REPLY_INTEGER) return std::to_string(reply.integer);
  if (reply.type == REDIS_REPLY_NIL) return "nil";
  if (reply.type != REDIS_REPLY_ARRAY) return {reply.str, reply.len};
  std::string out;
  for (std::size_t i = 0; i < reply.elements; ++i) out += '[' + text_of(*reply.element[i]) + ']';
  return out;
}

std::string next_reply(redisContext* context) {
  void* reply = nullptr;
  if (redisGetReply(context, &reply) != REDIS_OK) return context->errstr;
  std::string text = text_of(*static_cast<redisReply*>(reply));
  freeReplyObject(reply);
  return text;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  const std::unique_ptr<redisContext, void (*)(redisContext*)> owner(
      redisConnect("127.0.0.1", static_cast<int>(std::strtol(argv[1], nullptr, 10))), redisFree);
  redisContext* context = owner.get();
  if (context == nullptr || context->err != 0) return 1;

  std::string bytes;
  for (int i = 0; i < 100'000; ++i) bytes += static_cast<char>(i);
  const std::size_t key_bytes = 1000;
  redisAppendCommand(context, "SET %b %b", bytes.data(), key_bytes, bytes.data(), bytes.size());
  redisAppendCommand(context, "GET %b", bytes.data(), key_bytes);
  const auto commands = {"MULTI", "RPUSH {c}list a b", "LRANGE {c}list 0 -1", "GET {c}none",
                         "EXEC"};
  for (const char* command : commands) redisAppendCommand(context, command);

  std::puts(next_reply(context).c_str());
  std::puts(next_reply(context) == bytes ? "same" : "different");
  for (std::size_t i = 0; i < commands.size(); ++i) std::puts(next_reply(context).c_str());
  return 0;
}
