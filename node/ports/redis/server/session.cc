#include "node/ports/redis/server/session.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "base/wire/stretched.h"
#include "node/ports/redis/commands/arguments.h"
#include "node/ports/redis/sentinel/open_commands.h"
#include "node/ports/redis/server/acl_command.h"
#include "node/ports/redis/server/connection_commands.h"
#include "node/ports/redis/server/operator_commands.h"
#include "node/ports/redis/tracking/tracker.h"
#include "node/service/local_client_limits.h"

namespace coterie::redis {
namespace {

bool may_be_rewritten(const Command& command) {
  return command.has_any(scripted | names_database);
}

bool goes_in_batch(const Command& command, Words words) {
  if (command.has_any(scripted)) return true;
  return command.run != nullptr && takes_keys(command) && !wait_seconds(command, words) &&
         command.control != Control::watch;
}

bool is_refused_in_multi(const Command& command, Words words) {
  if (command.name != "client") return command.control == Control::monitor;
  // The commands on data run first, so tracking would miss their keys.
  const bool starts_tracking =
      words.size() > 2 && is_word(words[1], "tracking") && is_word(words[2], "on");
  return starts_tracking || is_word(words[1], "reply");
}

/// Such a reply counts as a message, so CLIENT REPLY does not turn it off.
bool confirms_subscription(const Caller& caller, BytesView reply) {
  return !reply.starts_with('-') && caller.last_command->name.ends_with("subscribe");
}

constexpr auto loading_look = std::chrono::milliseconds(10);

bool uses_database(const Command& command) {
  return takes_keys(command) || command.has_any(readonly | write | awaits_database);
}

/// The commands on the state of the connection still run behind a failed write, because libraries
/// rely on that state.
bool stops_behind_failure(const Command& command) {
  return command.run != nullptr || command.has_any(write | manages_scripts);
}

}  // namespace

Session::Session(const Parts& parts, Caller caller)
    : parts_(parts), caller_(std::move(caller)), stopwatch_(parts.context, caller_) {
  if (parts.context.accounts != nullptr) access_ = std::make_shared<Access>(parts.context, caller_);
}

std::size_t Session::held_bytes() const {
  const auto of = [](const auto& part) { return part == nullptr ? 0 : part->held_bytes(); };
  return input_.held_bytes() + output_.size() + of(batch_) + of(blocked_) + of(transaction_) +
         stopwatch_.held_bytes() + caller_.tracking.prefix_bytes;
}

ClientState Session::state(std::size_t unsent_bytes) const {
  return {.caller = caller_,
          .is_blocked = is_awaiting_ && blocked_ != nullptr,
          .is_in_multi = is_in(Transaction::Phase::queueing),
          .input_bytes = input_.waiting_bytes(),
          .output_bytes = output_.size() + unsent_bytes,
          .held_bytes = held_bytes() + unsent_bytes};
}

Session::Step Session::step() {
  if (is_awaiting_) return blocked_ != nullptr ? Step::blocked : Step::busy;
  blocked_.reset();
  if (batch_ != nullptr) {
    const std::size_t before = output_.size();
    const bool has_ended = batch_->advance(output_);
    stopwatch_.end(BytesView(output_).substr(before));
    if (caller_.is_muted) output_.resize(before);
    if (!has_ended) return Step::busy;
    proven_keys_ = batch_->proven_keys();
    if (batch_->has_failed_write()) note_failed_write(batch_->failure());
    batch_.reset();
    return Step::advanced;
  }
  if (is_in(Transaction::Phase::executing)) {
    continue_exec();
    return Step::advanced;
  }
  if (waits_for_pipeline_end()) return Step::busy;
  if (std::exchange(is_tracked_, false)) {
    parts_.context.tracker->end_command(caller_, is_in(Transaction::Phase::queueing));
  }
  return is_stopping_ || pipeline_stop_.ends_connection(input_.position()) ? Step::ended
                                                                           : begin_next();
}

void Session::note_failed_write(BytesView reply) {
  if (!parts_.context.config.redis.ordered_pipelines) return;
  const auto database = parts_.context.database(caller_.database);
  if (!database || database->may_spread || database->is_atomic || database->is_merging) {
    pipeline_stop_.note_failure(error_behind(reply));
  }
}

bool Session::waits_for_pipeline_end() {
  if (!pipeline_stop_.is_collecting() ||
      !pipeline_stop_.must_wait(input_.received_bytes(), input_.waiting_bytes())) {
    return false;
  }
  parts_.context.timers.start(PipelineStop::pause_time, [done = await()]() mutable { done({}); });
  return true;
}

Session::Step Session::begin_next() {
  const auto words = input_.peek();
  if (!words) {
    answer(error_reply(words.error()));
    is_stopping_ = true;
    return Step::ended;
  }
  if (words->empty()) {
    if (must_log_in() && input_.waiting_bytes() > limits::log_in_bytes) {
      answer(error_reply("NOAUTH Authentication required before a command of this size."));
      return Step::ended;
    }
    if (input_.waiting_bytes() == 0) pipeline_stop_.note_idle(input_.received_bytes());
    return has_input_ended_ ? Step::ended : Step::needs_input;
  }
  if (waits_for_database(*words) || waits_for_extension(*words)) return Step::busy;
  if (access_ != nullptr && !may_take_command(*words)) return Step::ended;
  pipeline_stop_.begin_command(input_.position());
  pop_command();
  dispatch(*words);
  return Step::advanced;
}

bool Session::waits_for_database(Words words) {
  Context& context = parts_.context;
  bool is_loading = context.is_loading(caller_.database);
  const std::size_t others = is_word(words[0], "flushall") ? context.database_names().size() : 0;
  for (std::size_t number = 0; number < others; ++number) {
    is_loading = is_loading || context.is_loading(number);
  }
  if (!is_loading) {
    loading_due_.reset();
    return false;
  }
  const Command* command = accepted_command(words);
  if (command == nullptr || !uses_database(*command) || must_log_in()) return false;
  const Instant now = context.clock.now();
  if (!loading_due_) loading_due_ = now + stretched(limits::local_retry_time);
  if (now >= *loading_due_) return false;
  context.timers.start(loading_look, [done = await()]() mutable { done({}); });
  return true;
}

bool Session::waits_for_extension(Words words) {
  while (prepared_ < parts_.extensions.size() && !must_log_in()) {
    Extension& extension = *parts_.extensions[prepared_++];
    if (extension.is_ready_for(words)) continue;
    extension.prepare(words, await());
    return true;
  }
  return false;
}

bool Session::may_go_on() {
  // Give up on a login or ACL command that has timed out. Its answer may never arrive, because
  // answers are dropped when the shard's mailbox is full.
  if (accounts_due_ && parts_.context.clock.now() >= *accounts_due_) return false;
  // Let an ACL command finish, so that an administrator who changes their own account gets the
  // answer before being disconnected.
  if (is_in_acl_ && caller_.subscriptions == 0 && !caller_.is_monitor) return true;
  const Access::Loss loss = access_->refresh();
  const bool is_idle = !is_awaiting_ && batch_ == nullptr && transaction_ == nullptr &&
                       caller_.subscriptions == 0 && !caller_.is_monitor &&
                       !caller_.tracking.is_on();
  return (caller_.uses_sentinel || !access_->visitor().is_overdue()) &&
         (loss == Access::Loss::nothing || (loss == Access::Loss::some_rights && is_idle));
}

bool Session::may_take_command(Words words) {
  if (!may_go_on()) return false;
  if (!must_log_in()) return true;
  const Command* command = caller_.uses_sentinel ? accepted_command(words) : nullptr;
  return (command != nullptr && is_open_command(caller_, *command, words)) ||
         access_->visitor().count_early_request();
}

Refusable<Database> Session::selected_database() {
  auto database = parts_.context.database(caller_.database);
  if (database && access_ != nullptr) database->permits = access_->permits();
  if (!database || !caller_.tracking.is_on()) return database;
  if (!database->is_linearizable) return std::unexpected(Bytes(tracking_needs_linearizable));
  database->tracker = caller_.connection.value;
  return database;
}

void Session::refuse(BytesView error) {
  answer(is_in(Transaction::Phase::queueing) ? transaction_->refuse(error) : error_reply(error));
}

void Session::reject(const Command* command, BytesView error) {
  if (command != nullptr) ++parts_.context.observer->tallies()[command].rejected;
  refuse(error);
}

void Session::pop_command() {
  input_.pop();
  prepared_ = 0;
  ++parts_.context.own_counters().commands;
}

void Session::apply_settings(const Command* command) {
  is_tracked_ = caller_.tracking.is_on();
  if (is_tracked_) parts_.context.tracker->begin_command(caller_, command);
  runs_alone_ = caller_.replies == Replies::skip || caller_.tracking.has_caching;
  caller_.is_muted = caller_.replies != Replies::on;
  if (caller_.replies == Replies::skip) caller_.replies = Replies::on;
}

void Session::dispatch(Words words) {
  const Command* command = accepted_command(words);
  apply_settings(command);
  if (command == nullptr) {
    // Disconnect HTTP clients. Otherwise a web page could make a browser send Redis commands in the
    // body of an HTTP request.
    if (is_word(words[0], "post") || is_word(words[0], "host:")) return stop();
    return reject(find_command(words[0]), *refusal(words));
  }
  const Control control = command->control;
  if (control == Control::reset || control == Control::quit) {
    stopwatch_.begin(*command, words);
    if (control == Control::reset) return reset();
    answer(Bytes(ok_reply));
    return stop();
  }
  if (sends_to_next_sentinel(parts_.context, caller_, *command, words)) return stop();
  if (caller_.port == PortKind::sentinel && !is_sentinel_command(*command)) {
    return reject(command, "ERR unknown command '" + Bytes(command->name) +
                               "': this port is only a Sentinel; the Redis port is " +
                               announced(parts_.context.config).redis.text());
  }
  if (caller_.subscriptions > 0 && caller_.version == Version::resp2 &&
      !command->has_any(while_subscribed)) {
    return answer(error_reply("ERR Can't execute '" + Bytes(command->name) +
                              "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are "
                              "allowed in this context"));
  }
  if (access_ != nullptr) {
    if (const BytesView error = access_->objection(*command, words); !error.empty())
      return reject(command, error);
  }
  if (is_in(Transaction::Phase::queueing) && is_refused_in_multi(*command, words)) {
    return reject(command, "ERR Command not allowed inside a transaction");
  }
  if (pipeline_stop_.is_held() && stops_behind_failure(*command)) {
    return reject(command, pipeline_stop_.error());
  }
  is_writing_ = command->has_any(write | manages_scripts) || control == Control::exec;
  stopwatch_.begin(*command, words);
  caller_.has_used_data = caller_.has_used_data || uses_database(*command);
  if (run_in_transaction(*command, words)) return;
  if (goes_in_batch(*command, words)) return begin_batch(*command, words);
  if ((command->flags & blocking) != 0 && takes_keys(*command)) return block(*command, words);
  if (!run_without_keys(*command, words)) begin_batch(*command, words);
}

void Session::begin_batch(const Command& first, Words words) {
  const auto database = selected_database();
  if (!database) return answer(error_reply(database.error()));
  batch_ =
      std::make_shared<Batch>(parts_.context, *database, caller_.version, proven_keys_,
                              [&parts = parts_, id = caller_.connection] { parts.resume(id); });
  add_to_batch(first, words);
  while (!batch_->is_full() && !runs_alone_) {
    const Words next = input_.peek().value_or(Words());
    const Command* command = next.empty() ? nullptr : accepted_command(next);
    if (command == nullptr || !goes_in_batch(*command, next)) return;
    if (!batch_->can_take(*command, next)) return;
    if (access_ != nullptr && !access_->objection(*command, next).empty()) return;
    const auto is_ready = [next](const auto& extension) { return extension->is_ready_for(next); };
    if (command->has_any(scripted) && !std::ranges::all_of(parts_.extensions, is_ready)) return;
    pop_command();
    stopwatch_.begin(*command, next);
    add_to_batch(*command, next);
  }
}

void Session::add_to_batch(const Command& command, Words words) {
  if (!may_be_rewritten(command) || batch_->database().is_merging) {
    return batch_->add(command, words);
  }
  const auto changed = rewritten(command, words);
  changed ? batch_->add(*find_command(changed->front()), *changed)
          : batch_->add_refused(changed.error());
}

Refusable<std::vector<BytesView>> Session::rewritten(const Command& command, Words words) {
  std::vector<BytesView> out(words.begin(), words.end());
  if (command.has_any(names_database)) {
    const auto option =
        std::adjacent_find(out.begin() + 3, out.end(), [this](BytesView name, BytesView value) {
          return is_word(name, "db") && value == std::to_string(caller_.database);
        });
    if (option != out.end()) out.erase(option, option + 2);
    return out;
  }
  QueuedLibraries* queued = transaction_ == nullptr ? nullptr : &transaction_->libraries();
  for (const auto& extension : parts_.extensions) {
    if (const auto done = extension->rewrite(out, queued); !done)
      return std::unexpected(done.error());
  }
  return out;
}

void Session::block(const Command& command, Words words) {
  if (has_input_ended_) return stop();
  const auto database = selected_database();
  if (!database) return answer(error_reply(database.error()));
  stopwatch_.ignore_time();
  blocked_ = std::make_shared<Blocked>(parts_.context, parts_.waits, *database, caller_);
  blocked_->start(command, words, await());
}

bool Session::run_on_accounts(const Command& command, Words words) {
  if (command.control == Control::acl) {
    is_in_acl_ = true;
    accounts_due_ = parts_.context.clock.now() + limits::accounts_answer_time;
    run_acl(parts_.context, caller_, access_ == nullptr ? nullptr : &access_->visitor(), words,
            await());
    return true;
  }
  if (access_ == nullptr) return false;
  Done done = await();
  is_awaiting_ = access_->log_in(command, words, done);
  if (is_awaiting_) accounts_due_ = parts_.context.clock.now() + limits::accounts_answer_time;
  return is_awaiting_;
}

/// Executes a command that has no keys. Returns false if there is no handler for it.
bool Session::run_without_keys(const Command& command, Words words) {
  if (run_on_accounts(command, words)) return true;
  if (auto reply = run_on_connection(parts_.context, caller_, command, words)) {
    answer(*std::move(reply));
    return true;
  }
  Done done = await();
  if (run_for_operators(parts_.context, caller_, command, words, done)) return true;
  for (const auto& extension : parts_.extensions) {
    if (extension->execute(command, words, caller_, done)) return true;
  }
  is_awaiting_ = false;
  return false;
}

bool Session::run_in_transaction(const Command& command, Words words) {
  const Control control = command.control;
  const bool is_queueing = is_in(Transaction::Phase::queueing);
  if (control == (is_queueing ? Control::discard : Control::unwatch)) {
    if (is_queueing) caller_.database = transaction_->first_number();
    transaction_.reset();
    answer(Bytes(ok_reply));
  } else if (!is_queueing && (control == Control::exec || control == Control::discard)) {
    answer(error_reply(control == Control::exec ? "ERR EXEC without MULTI"
                                                : "ERR DISCARD without MULTI"));
  } else if (is_queueing && (control == Control::multi || control == Control::watch)) {
    answer(error_reply(control == Control::multi ? "ERR MULTI calls can not be nested"
                                                 : "ERR WATCH inside MULTI is not allowed"));
  } else if (is_queueing || control == Control::multi || control == Control::watch) {
    if (transaction_ == nullptr) transaction_ = std::make_shared<Transaction>(parts_.context);
    extend_transaction(command, words);
  } else {
    return false;
  }
  return true;
}

void Session::extend_transaction(const Command& command, Words words) {
  const Control control = command.control;
  caller_.queued = control == Control::multi ? 0 : caller_.queued + 1;
  if (control == Control::multi) {
    transaction_->begin(caller_.database);
    // The commands of this transaction may arrive after the error has left.
    if (pipeline_stop_.is_held()) (void)transaction_->refuse(pipeline_stop_.error());
    return answer(Bytes(ok_reply));
  }
  if (command.name == "select") return queue_select(command, words);
  if (control == Control::exec) caller_.database = transaction_->data_number();
  const auto database = selected_database();
  if (!database) {
    if (control == Control::exec) return end_exec(transaction_->refuse(database.error()));
    return refuse(database.error());
  }
  if (control == Control::watch)
    return transaction_->watch(*database, caller_.database, command, words, await());
  if (control == Control::exec) return transaction_->execute(*database, caller_.version, await());
  if (const auto why = transaction_->refusal_of_order(command)) return refuse(*why);
  if (!may_be_rewritten(command) || database->is_merging) {
    return answer(transaction_->queue(*database, command, words));
  }
  auto changed = transaction_->with_loaded_script(words);
  if (changed) changed = rewritten(command, *changed);
  answer(changed ? transaction_->queue(*database, *find_command(changed->front()), *changed)
                 : transaction_->queue_failed(changed.error()));
}

void Session::queue_select(const Command& command, Words words) {
  const Bytes reply = *run_on_connection(parts_.context, caller_, command, words);
  // A failed SELECT discards the transaction, so that no later command uses the wrong database.
  if (reply.starts_with('-')) return refuse(BytesView(reply).substr(1, reply.size() - 3));
  answer(transaction_->queue_select(caller_.database));
}

void Session::continue_exec() {
  caller_.database = transaction_->data_number();
  if (transaction_->is_data_due()) {
    const auto database = selected_database();
    if (!database) return transaction_->give_up(database.error());
    return transaction_->execute(*database, caller_.version, await());
  }
  const auto words = transaction_->next_command();
  if (words.empty()) return end_exec(transaction_->answer());
  caller_.database = transaction_->next_number();
  if (!run_without_keys(*find_command(words[0]), words)) {
    answer(error_reply("ERR Command not allowed inside a transaction"));
  }
}

void Session::end_exec(Bytes reply) {
  const auto ended = std::exchange(transaction_, nullptr);
  const bool loses_select = reply.starts_with('-') && ended->selects_another();
  answer(std::move(reply));
  caller_.database = ended->last_number();
  if (!loses_select) return;
  // The client has sent the rest of its pipeline for the other database.
  pipeline_stop_.note_failure(
      "ERR the command was not executed, because it follows a failed transaction whose SELECT had "
      "no effect");
}

void Session::reset() {
  for (const auto& extension : parts_.extensions) extension->forget(caller_);
  parts_.context.observer->set_monitor(caller_, false);
  transaction_.reset();
  caller_.version = Version::resp2;
  caller_.database = 0;
  caller_.name.clear();
  caller_.replies = Replies::on;
  caller_.is_muted = false;
  if (access_ != nullptr) access_->log_out();
  answer("+RESET\r\n");
}

Done Session::await() {
  is_awaiting_ = true;
  return [weak = weak_from_this()](Bytes bytes) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->is_awaiting_ = false;
    self->is_in_acl_ = false;
    self->accounts_due_.reset();
    if (!bytes.empty()) self->answer(std::move(bytes));
    self->parts_.resume_later(self->caller_.connection);
  };
}

void Session::answer(Bytes bytes) {
  if (is_writing_ && is_outage(bytes)) note_failed_write(bytes);
  if (is_in(Transaction::Phase::executing)) return transaction_->add_answer(std::move(bytes));
  stopwatch_.end(bytes);
  if (caller_.is_muted && !confirms_subscription(caller_, bytes)) return;
  if (output_.empty() && bytes.size() > limits::redis_window_bytes) {
    output_ = std::move(bytes);
  } else {
    output_ += bytes;
  }
}

void Session::end_input() {
  has_input_ended_ = true;
  if (blocked_ == nullptr || !is_awaiting_) return;
  is_stopping_ = true;
  blocked_->abandon();
}

void Session::stop() {
  is_stopping_ = true;
  if (blocked_ != nullptr) blocked_->interrupt();
}

void Session::close() {
  end_input();
  parts_.context.observer->set_monitor(caller_, false);
  for (const auto& extension : parts_.extensions) extension->forget(caller_);
}

}  // namespace coterie::redis
