#include "node/ports/redis/commands/run.h"

#include <algorithm>
#include <array>

#include "base/limits/redis_limits.h"
#include "base/wire/error_texts.h"
#include "node/ports/redis/commands/command.h"
#include "node/ports/redis/commands/hash.h"
#include "node/ports/redis/formats/key_uses.h"
#include "node/ports/redis/formats/request.h"
#include "redis_formats/partition_key.h"

namespace coterie::redis {
namespace {

std::vector<std::vector<BytesView>> take_listings(Request& request) {
  std::vector<std::vector<BytesView>> out;
  auto& commands = request.commands;
  for (; !commands.empty() && commands.back()[0] == listing_word; commands.pop_back()) {
    if (commands.back().size() == 3) out.push_back(std::move(commands.back()));
  }
  return out;
}

/// Tells the draft of all keys that the request names. Returns false if some are not borrowed yet.
bool announce_keys(registers::Draft& draft, const Request& request) {
  bool has_all = true;
  Bytes buffer;
  const auto announce = [&](BytesView key) {
    has_all &= draft.announce(partition_key_of(key, buffer));
  };
  for (const Request::Watched& watched : request.watched) announce(watched.key);
  for (const auto& words : request.commands) {
    const Command* command = accepted_command(words);
    if (command == nullptr) continue;
    const auto keys = keys_of(*command, words);
    if (keys) std::ranges::for_each(*keys, announce);
  }
  return has_all;
}

/// Returns true if the command does not save its keys from eviction, as in Redis.
bool only_looks(const Command& command) {
  constexpr auto names = std::to_array<BytesView>(
      {"exists", "type", "ttl", "pttl", "expiretime", "pexpiretime", "object", "memory"});
  return !command.keys.are_possible() || std::ranges::find(names, command.name) != names.end();
}

void tell_field_times(Invocation& call) {
  call.data.set_only_looks(true);
  call.notify(EventClass::hash, {}, call.words[1]);
  call.reply.integer(call.data.find(call.words[1]) ? 1 : 0);
}

/// Executes one command. A failed command produces an error reply and changes no data.
void execute(const Request& request, Invocation& call) {
  const Command* accepted = accepted_command(call.words);
  if (accepted == nullptr) {
    const bool is_from_node = call.words.size() == 2 && call.words[0] == field_times_word;
    return is_from_node ? tell_field_times(call) : call.reply.error(*refusal(call.words));
  }
  const Command& command = *accepted;
  if (command.run == nullptr) return call.reply.error("ERR the command does not work on data");
  if (request.only_reads && (command.flags & write) != 0) {
    return call.reply.error("ERR the command changes data, but was sent as one that reads");
  }
  if (call.data.notes_uses()) call.data.set_only_looks(only_looks(command));
  command.run(call);
  call.note_reads(command);
  call.note_writes(command);
}

std::unexpected<Error> too_long_a_reply(registers::Draft& draft, const Keyspace& data) {
  if (draft.pages().is_hurried())
    return std::unexpected(wire::error_with(ErrorReason::exceeds_round));
  return fail(ErrorCode::too_large, "the answer has more than " +
                                        std::to_string(data.most_reply_bytes()) +
                                        " bytes; ask for the data in parts");
}

}  // namespace

Result<Bytes> run(registers::Draft& draft, BytesView arguments, CpuClock cpu_clock,
                  lua::Interpreter* interpreter) {
  auto request = decode_request(arguments);
  if (!request) return std::unexpected(request.error());
  if (request->may_be_large && !draft.is_large()) draft.pages().hurry();
  const auto listings = take_listings(*request);
  if (request->is_spread && !announce_keys(draft, *request)) return Bytes();
  Keyspace data(draft, request->may_spread);
  Reply reply(request->version);
  Random random(request->seed);
  Answer answer;
  answer.was_contested = draft.was_contested();
  answer.is_aborted = !std::ranges::all_of(request->watched, [&data](const Request::Watched& each) {
    return revision_of(data, each.key) == each.revision;
  });
  if (answer.is_aborted) {
    reply.null_array();
    answer.reply = reply.bytes();
    return encode(answer);
  }
  if (request->is_transaction) reply.array(request->commands.size());
  Effects effects;
  effects.cpu_clock = cpu_clock;
  effects.interpreter = interpreter;
  effects.listings = listings;
  UseLog uses;
  if (request->tracker != 0) effects.uses = &uses;
  effects.wants_events = request->wants_events || request->tracker != 0;
  SmallVector<std::size_t, 16> sizes;
  for (const auto& words : request->commands) {
    const std::size_t before = reply.bytes().size();
    Invocation call{.data = data,
                    .words = words,
                    .reply = reply,
                    .random = random,
                    .has_waited = request->has_waited,
                    .is_whole_database = request->is_whole_database,
                    .effects = &effects,
                    .permits = request->permits};
    execute(*request, call);
    if (effects.lacked_listing) {
      // In a pipeline, the list must show the earlier commands. So they are sent alone first.
      if (!sizes.empty() && !request->is_transaction) return fail(ErrorCode::too_large, "");
      return std::unexpected(wire::error_with(ErrorReason::lacks_listing, *effects.lacked_listing));
    }
    if (!effects.abort_reason.empty()) {
      return fail(ErrorCode::too_large, std::string(effects.abort_reason));
    }
    sizes.push_back(reply.bytes().size() - before);
    if (reply.bytes().size() > data.most_reply_bytes()) return too_long_a_reply(draft, data);
    if (request->is_transaction) continue;
    answer.must_wait = call.must_wait;
    // Cut the batch of commands short if its scripts have run for a long time, so that other
    // clients are not kept waiting.
    const bool has_run_long = effects.script_steps > limits::redis_script_steps / 16;
    if (has_run_long || reply.bytes().size() >= limits::redis_batch_reply_bytes) break;
  }
  answer.reply = reply.bytes();
  if (request->tracker != 0) uses.publish(data, request->tracker, effects.published);
  answer.published = effects.published;
  if (answer.must_wait) answer.next_try = effects.next_try;
  if (!answer.cut_replies(sizes)) return fail(ErrorCode::internal, "a command gave no answer");
  return encode(answer);
}

}  // namespace coterie::redis
