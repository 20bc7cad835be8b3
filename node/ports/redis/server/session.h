#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "node/ports/redis/server/access.h"
#include "node/ports/redis/server/batch.h"
#include "node/ports/redis/server/blocked.h"
#include "node/ports/redis/server/extension.h"
#include "node/ports/redis/server/reader.h"
#include "node/ports/redis/server/stopwatch.h"
#include "node/ports/redis/server/transaction.h"

namespace coterie::redis {

/// Executes the commands of one connection in order. Consecutive commands that access data run
/// together in a `Batch`; all others run one at a time. `Server` does the socket I/O.
class Session : public std::enable_shared_from_this<Session> {
 public:
  /// The dependencies that all sessions of a shard share.
  struct Parts {
    Context& context;
    Waits& waits;
    Extensions& extensions;
    /// Callbacks that make `Server` continue a connection's session. `resume` calls step()
    /// immediately, and `resume_later` defers the call to the event loop.
    std::function<void(ConnectionId)> resume;
    std::function<void(ConnectionId)> resume_later;
  };
  enum class Step : std::uint8_t { advanced, needs_input, busy, blocked, ended };

  Session(const Parts& parts, Caller caller);

  [[nodiscard]] const Caller& caller() const { return caller_; }
  [[nodiscard]] Reader& input() { return input_; }
  /// The bytes to send to the client. The buffer never ends in the middle of a reply, so a pub/sub
  /// message can be appended at any time.
  [[nodiscard]] Bytes& output() { return output_; }
  /// Returns true while the output must stay here, and all input must be read (PipelineStop).
  [[nodiscard]] bool withholds_output() const { return pipeline_stop_.is_collecting(); }
  [[nodiscard]] std::size_t held_bytes() const;
  /// Describes the connection. `unsent_bytes` is the size of the replies that its socket queues.
  [[nodiscard]] ClientState state(std::size_t unsent_bytes) const;

  /// Does the next piece of work, or returns the reason why the session cannot make progress.
  [[nodiscard]] Step step();
  /// Tells the session that the client will send no more input. Commands that were received in full
  /// still run, up to the first blocking one.
  void end_input();
  /// Ends the session once the commands that are already running have finished.
  void stop();
  /// See Blocked::unblock(). Returns false if no blocking command is running.
  [[nodiscard]] bool unblock(bool with_error) {
    return is_awaiting_ && blocked_ != nullptr && blocked_->unblock(with_error);
  }
  /// Ends the session's input and drops the client's state, such as its subscriptions. Call this
  /// when the connection has ended.
  void close();

  [[nodiscard]] bool must_log_in() const {
    return access_ != nullptr && access_->visitor().user() == nullptr;
  }
  /// Returns false if the connection must be closed: the client missed the login deadline, the
  /// login is no longer valid, or the user has lost a permission that a running command,
  /// transaction or subscription may need. Call this only if accounts are enabled.
  [[nodiscard]] bool may_go_on();

 private:
  [[nodiscard]] Step begin_next();
  /// Pauses the session for a moment if the command needs a database that is still loading.
  [[nodiscard]] bool waits_for_database(Words words);
  /// Pauses the session while the extensions read what the command needs.
  [[nodiscard]] bool waits_for_extension(Words words);
  /// Holds back the rest of the pipeline, if the selected database promises its order.
  void note_failed_write(BytesView reply);
  /// Pauses the session while the rest of a failed pipeline arrives.
  [[nodiscard]] bool waits_for_pipeline_end();
  /// Applies the settings that earlier commands have made for this one. It is null if it is
  /// invalid.
  void apply_settings(const Command* command);
  void dispatch(Words words);
  /// Returns true if the client may send another command. Checks that its login is still valid
  /// (may_go_on()), and limits how many commands it may send before it logs in.
  [[nodiscard]] bool may_take_command(Words words);
  /// Answers with an error. If the client is between MULTI and EXEC, its EXEC will fail too.
  void refuse(BytesView error);
  /// Calls refuse() for a command that has not begun. `command` is null if it is unknown.
  void reject(const Command* command, BytesView error);
  /// Handles an ACL or login command. Returns false for any other command.
  [[nodiscard]] bool run_on_accounts(const Command& command, Words words);
  [[nodiscard]] Refusable<Database> selected_database();
  void begin_batch(const Command& first, Words words);
  void add_to_batch(const Command& command, Words words);
  void block(const Command& command, Words words);
  [[nodiscard]] bool run_without_keys(const Command& command, Words words);
  /// Handles a command that controls a transaction or is part of one. Returns false for any other.
  [[nodiscard]] bool run_in_transaction(const Command& command, Words words);
  void extend_transaction(const Command& command, Words words);
  void queue_select(const Command& command, Words words);
  void continue_exec();
  void end_exec(Bytes reply);
  void reset();
  /// Returns the command in the form in which it is executed. Extensions may rewrite script
  /// commands, for example EVALSHA to EVAL. COPY loses its DB option if that names the selected
  /// database, because some clients always send the option.
  [[nodiscard]] Refusable<std::vector<BytesView>> rewritten(const Command& command, Words words);
  [[nodiscard]] bool is_in(Transaction::Phase phase) const {
    return transaction_ != nullptr && transaction_->phase() == phase;
  }
  void pop_command();
  /// Pauses the session until the returned callback is called.
  [[nodiscard]] Done await();
  void answer(Bytes bytes);

  const Parts& parts_;
  Caller caller_;
  // The connection's login and permissions. Null if accounts are off.
  std::shared_ptr<Access> access_;
  Stopwatch stopwatch_;
  Reader input_;
  PipelineStop pipeline_stop_;
  Bytes output_;
  std::shared_ptr<Batch> batch_;
  std::size_t proven_keys_ = 1;  // of the last batch
  std::shared_ptr<Blocked> blocked_;
  std::shared_ptr<Transaction> transaction_;
  bool runs_alone_ =
      false;  // true if a setting applies to the running command, but not to the next
  bool is_tracked_ = false;  // true if the Tracker waits for the end of the running command
  bool is_writing_ = false;  // true if the running command may change data or the catalog
  bool is_awaiting_ = false;
  bool is_in_acl_ = false;  // true while an ACL command is in progress
  // The deadline of the ACL command or login that is in progress, if any.
  std::optional<Instant> accounts_due_;
  // The time at which commands stop waiting for a database that is still loading.
  std::optional<Instant> loading_due_;
  std::size_t prepared_ = 0;  // how many extensions are ready for the next command
  bool has_input_ended_ = false;
  bool is_stopping_ = false;
};

}  // namespace coterie::redis
