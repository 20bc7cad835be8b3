#include "node/ports/redis/server/transaction.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/limits/redis_limits.h"
#include "base/text/text.h"
#include "node/ports/redis/commands/server.h"
#include "node/ports/redis/formats/notices.h"
#include "node/ports/redis/lua/script.h"
#include "node/ports/redis/merging/refusals.h"
#include "node/ports/redis/server/eventual.h"
#include "node/ports/redis/server/merging_requests.h"

namespace coterie::redis {
namespace {

constexpr BytesView plain_pipeline_hint =
    ". If the commands need not be atomic, send a plain pipeline without MULTI, as with "
    "pipeline(transaction=False) in redis-py";

constexpr BytesView other_database = "ERR WATCH and EXEC must use the same database";

constexpr BytesView two_databases =
    "ERR a transaction can use the data of only one database, because each database is a bucket of "
    "its own; send a transaction for each";

Bytes transaction_too_large() {
  return "ERR a transaction may have " + std::to_string(limits::redis_command_bytes) + " bytes";
}

/// Returns false for PUBLISH and the like, which the connection can execute as well as an owner.
bool needs_keys(const Command& command) {
  return command.run != nullptr &&
         (takes_keys(command) || command.has_any(readonly | write | scripted));
}

}  // namespace

std::size_t Transaction::held_bytes() const {
  return bytes_ + (late_.libraries.libraries ? limits::redis_library_bytes : 0);
}

void Transaction::begin(std::size_t number) {
  phase_ = Phase::queueing;
  first_number_ = selected_number_ = number;
}

std::optional<Bytes> Transaction::refusal_of_order(const Command& command) const {
  if (!late_.keys || !needs_keys(command)) return std::nullopt;
  return "ERR in a transaction, '" + Bytes(command.name) +
         "' cannot follow FLUSHALL, which would run after it; send FLUSHALL before MULTI";
}

Refusable<std::vector<BytesView>> Transaction::with_loaded_script(Words words) const {
  std::vector<BytesView> out(words.begin(), words.end());
  const bool only_reads = is_word(words[0], "evalsha_ro");
  if ((!only_reads && !is_word(words[0], "evalsha")) || !failure_.empty()) return out;
  const auto found = late_.loaded_scripts.find(lower_case(words[1]));
  if (found == late_.loaded_scripts.end()) {
    if (late_.forgets_scripts) return std::unexpected(Bytes(lua::no_script));
    return out;
  }
  const Queued& loader = queued_[found->second];
  ByteReader reader(loader.command);
  out[0] = only_reads ? "eval_ro" : "eval";
  out[1] = read_command(reader)[loader.is_on_data ? 1 : 2];
  return out;
}

void Transaction::note_late(const Command& command, Words words) {
  if (!failure_.empty()) return;
  if (command.name == "flushall") {
    late_.keys = late_.keys || !watched_.empty() ||
                 std::ranges::any_of(std::span(queued_).subspan(early_), &Queued::is_on_data);
    if (!late_.keys) early_ = queued_.size() + 1;
  } else if (command.name == "config" && words.size() == 4 && is_word(words[1], "set") &&
             is_word(words[2], "notify-keyspace-events")) {
    if (auto setting = normal_event_setting(words[3])) late_.event_setting = std::move(setting);
  } else if (command.name == "function" && changes_functions(words)) {
    append_command(late_.libraries.changes.emplace_back(), words);
    bytes_ += late_.libraries.changes.back().size();
  } else if (command.name == "script" && is_word(words[1], "flush") &&
             is_valid_flush(words.subspan(1))) {
    late_.forgets_scripts = true;
    late_.loaded_scripts.clear();
  } else if (command.name == "script" && is_word(words[1], "load") && words.size() == 3) {
    late_.loaded_scripts[lua::sha1_hex(words[2])] = queued_.size();
  }
}

void Transaction::note_on_data(const Command& command, Words words) {
  if (!failure_.empty()) return;
  if (late_.forgets_scripts && (command.name == "eval" || command.name == "eval_ro"))
    late_.loaded_scripts[lua::sha1_hex(words[1])] = queued_.size();
  if (!may_write(command)) return;
  if (late_.event_setting) {
    event_letters_ = normal_event_setting(event_letters_ + *late_.event_setting).value_or("");
  } else {
    uses_present_events_ = true;
  }
}

Bytes Transaction::event_setting() const {
  if (!late_.event_setting) return context_.event_setting;
  if (!uses_present_events_) return event_letters_;
  return normal_event_setting(event_letters_ + context_.event_setting).value_or("");
}

bool Transaction::join(const Database& database, const Route& route) {
  if (route.is_spread && !database.may_spread) return false;
  if (!first_key_ && route.key) first_key_.emplace(database.bucket, *route.key);
  if (!first_key_) return true;
  return first_key_->first == database.bucket &&
         (!route.key || database.may_spread ||
          database.are_together(first_key_->second, *route.key));
}

std::optional<Bytes> Transaction::join_merging(const Database& database, const Command& command,
                                               Words words) {
  if (auto why = refusal_when_merging(command, words)) return why;
  if (!join(database, {})) return Bytes(other_database);
  for (const BytesView key : keys_of(command, words).value_or(KeyList())) {
    if (!first_key_) first_key_.emplace(database.bucket, key);
    if (first_key_->second != key) return refusal_of_several_keys();
  }
  return std::nullopt;
}

void Transaction::watch(const Database& database, std::size_t number, const Command& command,
                        Words words, Done done) {
  if (const auto why = refusal_in(database, command, words)) return done(error_reply(*why));
  if (!join(database, {})) return done(error_reply(other_database));
  watch_number_ = number;
  if (!join(database, route_of(database, command, words))) return done(error_reply(cross_slot));
  std::size_t more = 0;
  for (const BytesView key : words.subspan(1)) more += sizeof(watched_[0]) + key.size();
  if (bytes_ + more > limits::redis_command_bytes)
    return done(error_reply(transaction_too_large()));
  bytes_ += more;
  const std::size_t first = watched_.size();
  for (const BytesView key : words.subspan(1)) watched_.emplace_back(key, 0);
  Reach reach;
  reach.add(database, command, words);
  auto call = reach.call(context_, database, {.only_reads = true});
  append_command(call.arguments, words);
  context_.requests.apply(std::move(call),
                          [self = shared_from_this(), first,
                           tell = std::move(done)](const Result<wire::ApplyReply>& reply) mutable {
                            const auto read = answer_in(reply);
                            if (!read || !read->reply.starts_with('*')) {
                              self->watched_.resize(first);
                              if (first == 0) self->first_key_.reset();
                              return tell(read ? Bytes(read->reply) : error_reply(read.error()));
                            }
                            BytesView rest = read->reply;
                            for (auto& watched : std::span(self->watched_).subspan(first)) {
                              rest = elements_in(rest);
                              watched.second = static_cast<std::uint64_t>(integer_in(rest));
                            }
                            tell(Bytes(ok_reply));
                          });
}

Bytes Transaction::queue(const Database& database, const Command& command, Words words) {
  if (command.has_any(no_multi) || (context_.accounts != nullptr && command.name == "auth")) {
    return refuse("ERR Command not allowed inside a transaction");
  }
  if (command.control == Control::unwatch) return add({.reply = Bytes(ok_reply)});
  // A message behind FLUSHALL must leave after the flush.
  Queued queued{.is_on_data = database.is_merging || late_.keys ? needs_keys(command)
                                                                : command.run != nullptr,
                .needs_keys = needs_keys(command)};
  if (queued.needs_keys && !data_number_) data_number_ = selected_number_;
  if (!queued.is_on_data) {
    note_late(command, words);
  } else if (data_number() != selected_number_) {
    if (queued.needs_keys) return refuse(two_databases);
  } else if (database.is_merging) {
    if (const auto why = join_merging(database, command, words)) return refuse(*why);
  } else {
    if (!database.is_linearizable)
      return refuse(needs_linearizable("multi").append(plain_pipeline_hint));
    if (failure_.empty() && queued.needs_keys &&
        !join(database, route_of(database, command, words))) {
      failure_ = error_reply(join(database, {}) ? Bytes(cross_slot).append(plain_pipeline_hint)
                                                : Bytes(other_database));
    }
    if (failure_.empty()) reach_.add(database, command, words);
    only_reads_ = only_reads_ && !may_write(command);
    note_on_data(command, words);
  }
  append_command(queued.command, words);
  return add(std::move(queued));
}

Bytes Transaction::queue_select(std::size_t number) {
  selected_number_ = number;
  return add({.reply = Bytes(ok_reply)});
}

Bytes Transaction::queue_failed(BytesView error) {
  return add({.reply = error_reply(error)});
}

Bytes Transaction::add(Queued queued) {
  if (failure_.empty()) {
    bytes_ += sizeof(Queued) + queued.command.size() + queued.reply.size();
    if (bytes_ > limits::redis_command_bytes) return refuse(transaction_too_large());
    queued.number = selected_number_;
    queued_.push_back(std::move(queued));
  }
  return "+QUEUED\r\n";
}

Bytes Transaction::refuse(BytesView error) {
  failure_ = error_reply("EXECABORT Transaction discarded because of previous errors.");
  return error_reply(error);
}

void Transaction::execute(const Database& database, Version version, Done done) {
  phase_ = Phase::executing;
  is_data_due_ = false;
  if (first_key_ && context_.view().epoch->was_deleted(first_key_->first)) {
    // A restore has replaced the bucket, and so it has changed all watched keys.
    Reply aborted(version);
    aborted.null_array();
    failure_ = watched_.empty() ? error_reply("EXECABORT a restore has replaced the database")
                                : aborted.take();
  } else if (!join(database, {})) {
    failure_ = error_reply(other_database);
  }
  // PUBLISH and the like may have been queued in a database of another kind.
  if (database.is_merging || !database.is_linearizable) {
    for (Queued& each : queued_) each.is_on_data = each.needs_keys;
  }
  const bool uses_data = !watched_.empty() || std::ranges::any_of(queued_, &Queued::is_on_data);
  if (!failure_.empty() || !uses_data || next_ < early_) return done({});
  Request request{.version = version, .is_transaction = true, .only_reads = only_reads_};
  Bytes commands;
  for (const Queued& each : queued_) {
    if (each.is_on_data) commands += each.command;
  }
  auto then = [self = shared_from_this(), bucket = database.bucket,
               tell = std::move(done)](const Result<Answer>& answer) mutable {
    self->on_executed(bucket, answer);
    tell({});
  };
  if (database.is_merging) {
    return run_on_merging_key(context_, database.bucket, std::move(request), std::move(commands),
                              std::move(then));
  }
  for (const auto& [key, revision] : watched_) {
    request.watched.push_back({key, revision});
    reach_.add(database.partition_key(key));
  }
  request.wants_events = announces_any(event_letters_);
  auto call = reach_.call(context_, database, std::move(request));
  call.arguments += commands;
  reach_.send(context_, database, std::move(call),
              [tell = std::move(then)](const Result<wire::ApplyReply>& reply) mutable {
                tell(answer_in(reply));
              });
}

void Transaction::on_executed(BucketId bucket, const Result<Answer>& answer) {
  if (answer && !answer->published.empty())
    context_.publish(bucket, answer->published, event_setting());
  if (!answer) {
    failure_ = error_reply(answer.error());
  } else if (answer->is_aborted) {
    failure_ = answer->reply;
  } else if (std::ssize(answer->replies) != std::ranges::count_if(queued_, &Queued::is_on_data)) {
    failure_ = error_reply(Error{.message = "the owner's answer is malformed"});
  } else {
    bytes_ += answer->reply.size();
    std::size_t index = 0;
    for (Queued& each : queued_) {
      if (each.is_on_data) each.reply = answer->replies[index++];
    }
  }
}

std::vector<BytesView> Transaction::next_command() {
  while (next_ < queued_.size() && !queued_[next_].reply.empty()) ++next_;
  if (!failure_.empty() || next_ == queued_.size()) return {};
  ByteReader reader(queued_[next_].command);
  return read_command(reader);
}

void Transaction::add_answer(Bytes answer) {
  bytes_ += answer.size();
  if (next_ + 1 == early_ && answer.starts_with('-')) {
    failure_ = std::move(answer);
    return;
  }
  queued_[next_++].reply = std::move(answer);
  is_data_due_ = next_ == early_;
}

void Transaction::give_up(BytesView error) {
  is_data_due_ = false;
  failure_ = error_reply(error);
}

Bytes Transaction::answer() const {
  if (early_ > 0 && next_ >= early_ && failure_.starts_with('-')) {
    return error_reply(
        Error{.code = ErrorCode::unknown_outcome,
              .message = "FLUSHALL has run, but the commands after it have failed: " +
                         failure_.substr(1, failure_.size() - 3)});
  }
  if (!failure_.empty()) return failure_;
  Bytes out = '*' + std::to_string(queued_.size()) + "\r\n";
  for (const Queued& each : queued_) out += each.reply;
  return out;
}

}  // namespace coterie::redis
