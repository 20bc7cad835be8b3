#include "node/ports/redis/server/blocked.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "base/limits/redis_limits.h"
#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/formats/request.h"
#include "node/ports/redis/server/eventual.h"
#include "node/ports/redis/server/reader.h"

namespace coterie::redis {

void Waits::add(const Register& where, std::uint64_t ticket, std::uint64_t seen,
                std::function<void()> wake) {
  Watch& watch = watches_[where];
  // If a client waits for several keys of this register, keep the revision that it saw first.
  watch.waiters.try_emplace(ticket, Waiter{.seen = seen, .wake = std::move(wake)});
  if (watch.request == 0 || seen < watch.seen) ask(where, watch, seen);
}

void Waits::remove(const Register& where, std::uint64_t ticket) {
  const auto found = watches_.find(where);
  if (found != watches_.end()) found->second.waiters.erase(ticket);
}

void Waits::ask(const Register& where, Watch& watch, std::uint64_t seen) {
  watch.request = ++last_number_;
  watch.seen = seen;
  requests_.apply({.bucket = where.first,
                   .partition_key = where.second,
                   .function = function_name,
                   .arguments = encode(Request{.only_reads = true}),
                   .only_reads = true,
                   .until_revision = seen + 1,
                   .is_exempt = true},
                  [this, where, request = watch.request](const Result<wire::ApplyReply>& reply) {
                    on_answer(where, request, reply);
                  });
}

void Waits::on_answer(const Register& where, std::uint64_t request,
                      const Result<wire::ApplyReply>& reply) {
  const auto found = watches_.find(where);
  if (found == watches_.end() || found->second.request != request) return;
  Watch& watch = found->second;
  std::vector<std::function<void()>> woken;
  std::erase_if(watch.waiters, [&](const auto& entry) {
    if (reply && reply->revision == entry.second.seen) return false;
    woken.push_back(entry.second.wake);
    return true;
  });
  if (watch.waiters.empty()) {
    watches_.erase(found);
  } else {
    ask(where, watch, reply->revision);
  }
  for (const auto& wake : woken) wake();
}

void Blocked::start(const Command& command, Words words, Done done) {
  command_ = &command;
  done_ = std::move(done);
  if (const auto planned = plan(words); !planned) return finish(error_reply(planned.error()));
  append_command(words_, words);
  // A timeout of more than about 30 years is treated as infinite.
  const double seconds = wait_seconds(command, words).value_or(0);
  if (seconds > 0 && seconds < 1e9) {
    timer_ =
        context_.timers.start(std::chrono::ceil<Duration>(std::chrono::duration<double>(seconds)),
                              [self = shared_from_this()] { self->end(End::timed_out); });
  }
  attempt(0);
}

Refusable<void> Blocked::plan(Words words) {
  if (const auto why = refusal_in(database_, *command_, words)) return std::unexpected(*why);
  const Route route = route_of(database_, *command_, words);
  // BLMOVE waits for its source alone. The source is its home, and it locks the destination only
  // when it has an element.
  const bool is_move = command_->arity > 0;
  if (!route.is_spread || (is_move && database_.may_spread)) {
    add_attempt(Attempt::Kind::run, route.key.value_or(""), words);
    return {};
  }
  const bool is_pop = !is_move && command_->keys.find == nullptr;
  if (!is_pop && !database_.may_spread) return std::unexpected(Bytes(cross_slot));
  const auto keys = *keys_of(*command_, words);
  const auto counted_at = static_cast<std::size_t>(command_->keys.counted_at);
  const std::size_t key_at = counted_at + 1;
  std::vector<BytesView> single;
  for (const Words kept : {words.first(key_at + 1), words.subspan(key_at + keys.size())}) {
    single.insert(single.end(), kept.begin(), kept.end());
  }
  if (counted_at != 0) single[counted_at] = "1";
  if (is_pop && refusal(single)) {
    add_attempt(Attempt::Kind::run, keys.front(), words);  // it ends with a syntax error
    return {};
  }
  for (const BytesView key : keys) {
    if (attempts_.size() == limits::redis_blocking_keys || bytes_ > limits::redis_command_bytes) {
      return std::unexpected("ERR a command may wait for " +
                             std::to_string(limits::redis_blocking_keys) +
                             " keys, unless they share a hash tag. Its size counts once for each "
                             "key, and may add up to " +
                             std::to_string(limits::redis_command_bytes) + " bytes");
    }
    single[key_at] = key;
    // A pop may take from its first key whatever the others hold.
    if (is_pop && (attempts_.empty() || !database_.may_spread)) {
      add_attempt(Attempt::Kind::run, key, single);
    } else {
      add_attempt(Attempt::Kind::peek, key, std::array{BytesView("exists"), key});
    }
  }
  if (database_.may_spread) add_attempt(Attempt::Kind::whole, keys.front(), words);
  return {};
}

void Blocked::add_attempt(Attempt::Kind kind, BytesView key, Words words) {
  attempts_.push_back({.kind = kind, .where = {database_.bucket, database_.partition_key(key)}});
  append_command(attempts_.back().command, words);
  bytes_ += sizeof(Attempt) + attempts_.back().command.size();
}

void Blocked::attempt(std::size_t index) {
  if (index == 0) has_hit_ = command_->keys.find != nullptr;
  if (index < attempts_.size() && attempts_[index].kind == Attempt::Kind::whole && !has_hit_)
    ++index;
  if (index == attempts_.size())
    return end_ == End::timed_out ? finish(reply_without_data()) : wait();
  const Attempt& next = attempts_[index];
  Reach reach;
  reach.add(next.where.second);
  if (next.kind == Attempt::Kind::whole) {
    for (const Attempt& each : attempts_) reach.add(each.where.second);
  }
  auto call = reach.call(context_, database_,
                         {.version = version_,
                          .only_reads = next.kind == Attempt::Kind::peek || !may_write(*command_),
                          .has_waited = has_waited_});
  call.arguments += next.command;
  context_.requests.apply(
      std::move(call), [self = shared_from_this(), index](const Result<wire::ApplyReply>& reply) {
        self->on_answer(index, reply);
      });
}

void Blocked::on_answer(std::size_t index, const Result<wire::ApplyReply>& reply) {
  if (!reply && reply.error().code == ErrorCode::unknown_bucket && move_to_new_bucket()) return;
  const auto answer = answer_in(reply);
  if (!answer) return finish(error_reply(answer.error()));
  if (!answer->published.empty())
    context_.publish(database_.bucket, answer->published, context_.event_setting);
  if (attempts_[index].kind == Attempt::Kind::peek) {
    has_hit_ = has_hit_ || integer_in(answer->reply) != 0;
  } else if (answer->must_wait) {
    timeout_reply_ = answer->reply;
  } else {
    return end_ == End::abandoned ? put_back(answer->reply) : finish(Bytes(answer->reply));
  }
  attempts_[index].seen = reply->revision;
  if (!answer->next_try.empty()) attempts_[index].command = answer->next_try;
  if (end_ == End::interrupted || end_ == End::abandoned) return finish({});
  attempt(index + 1);
}

/// Begins anew in the bucket that now holds the database. Returns false if there is no other one.
bool Blocked::move_to_new_bucket() {
  auto next = context_.database(database_number_);
  if (!next || next->bucket == database_.bucket) return false;
  next->permits = database_.permits;
  next->tracker = database_.tracker;
  database_ = *std::move(next);
  attempts_.clear();
  has_waited_ = false;
  bytes_ = 0;
  ByteReader reader(words_);
  if (const auto planned = plan(read_command(reader))) {
    attempt(0);
  } else {
    finish(error_reply(planned.error()));
  }
  return true;
}

void Blocked::wait() {
  is_waiting_ = has_waited_ = true;
  ++context_.own_counters().blocked;
  for (const Attempt& each : attempts_) {
    if (each.kind == Attempt::Kind::whole) continue;
    waits_.add(each.where, ticket_, each.seen, [self = shared_from_this()] {
      self->stop_waiting();
      self->attempt(0);
    });
  }
}

void Blocked::stop_waiting() {
  is_waiting_ = false;
  --context_.own_counters().blocked;
  for (const Attempt& each : attempts_) waits_.remove(each.where, ticket_);
}

void Blocked::interrupt() {
  end(End::interrupted);
}

void Blocked::abandon() {
  end(End::abandoned);
}

bool Blocked::unblock(bool with_error) {
  if (end_ != End::none) return false;
  ends_with_error_ = with_error;
  end(End::timed_out);
  return true;
}

void Blocked::end(End why) {
  end_ = std::max(end_, why);
  if (!is_waiting_) return;
  stop_waiting();
  finish(why == End::timed_out ? reply_without_data() : Bytes());
}

Bytes Blocked::reply_without_data() const {
  if (!ends_with_error_) return timeout_reply_;
  return error_reply("UNBLOCKED client unblocked via CLIENT UNBLOCK");
}

void Blocked::finish(Bytes answer) {
  context_.timers.cancel(timer_);
  done_(std::move(answer));
}

void Blocked::put_back(BytesView reply) {
  const bool is_left = command_->name == "blpop";
  if ((!is_left && command_->name != "brpop") || !reply.starts_with('*'))
    return finish(Bytes(reply));
  // A BLPOP or BRPOP reply is an array of two strings, the key and the element. Commands have the
  // same format, so the command parser can read it.
  Reader reader;
  reader.feed(reply);
  const Words popped = reader.peek().value_or(Words());
  if (popped.size() != 2) return finish(Bytes(reply));
  auto push = call_for(context_, database_, database_.partition_key(popped[0]),
                       {.commands = {{is_left ? "lpush" : "rpush", popped[0], popped[1]}}});
  push.is_patient = true;
  context_.requests.apply(
      std::move(push),
      [self = shared_from_this()](const Result<wire::ApplyReply>&) { self->finish({}); });
}

}  // namespace coterie::redis
