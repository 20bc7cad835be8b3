#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "node/redis/access.h"
#include "node/redis/batch.h"
#include "node/redis/blocked.h"
#include "node/redis/extension.h"
#include "node/redis/reader.h"
#include "node/redis/transaction.h"

namespace coterie::redis {

/// Executes the commands of one connection in their order. Consecutive commands on data run
/// together in a `Batch`. Every other command runs alone. `Server` reads and writes the socket.
class Session : public std::enable_shared_from_this<Session> {
 public:
  /// All sessions of a shard share these.
  struct Parts {
    Context& context;
    Waits& waits;
    Extensions& extensions;
    /// Both make `Server` call step(): `resume` immediately, `resume_later` in a later event.
    std::function<void(ConnectionId)> resume;
    std::function<void(ConnectionId)> resume_later;
  };
  enum class Step : std::uint8_t { advanced, needs_input, busy, blocked, ended };

  Session(const Parts& parts, Caller caller);

  [[nodiscard]] Reader& input() { return input_; }
  /// The bytes to send. They are whole answers, so a published message may be appended at any time.
  [[nodiscard]] Bytes& output() { return output_; }
  [[nodiscard]] std::size_t held_bytes() const;

  /// Does the next piece of work, or says why there is none.
  [[nodiscard]] Step step();
  /// Call this when the client sends nothing more. Its complete commands still run, up to the first
  /// blocking one.
  void end_input();
  /// Ends the session after the commands that have begun.
  void stop();
  /// Call this when the connection has ended.
  void close();

  [[nodiscard]] bool must_log_in() const {
    return access_ != nullptr && access_->visitor().user() == nullptr;
  }
  /// Returns false if the connection must end: it has not logged in in time, its log-in is no
  /// longer valid, or its user has lost a right that work in progress may use. Accounts must be on.
  [[nodiscard]] bool may_go_on();

 private:
  [[nodiscard]] Step begin_next();
  void dispatch(Words words);
  /// Like may_go_on(), but it also counts a command that comes before the log-in.
  [[nodiscard]] bool may_take_command();
  /// Answers with an error. If the client is between MULTI and EXEC, its EXEC will fail too.
  void refuse(BytesView error);
  /// Returns false unless the command is ACL or a log-in.
  [[nodiscard]] bool run_on_accounts(const Command& command, Words words);
  [[nodiscard]] Refusable<Database> selected_database();
  void begin_batch(const Command& first, Words words);
  void add_to_batch(const Command& command, Words words);
  void block(const Command& command, Words words);
  [[nodiscard]] bool run_without_keys(const Command& command, Words words);
  /// Returns false if the command has nothing to do with a transaction.
  [[nodiscard]] bool run_in_transaction(const Command& command, Words words);
  void extend_transaction(const Command& command, Words words);
  void continue_exec();
  void reset();
  /// Lets the extensions replace the words of EVALSHA and its family. Drops the option DB of COPY
  /// if it names the selected database, because some clients always send it.
  [[nodiscard]] Refusable<std::vector<BytesView>> rewritten(Words words);
  [[nodiscard]] bool is_in(Transaction::Phase phase) const {
    return transaction_ != nullptr && transaction_->phase() == phase;
  }
  void pop_command();
  /// Pauses the session until the returned callback is called.
  [[nodiscard]] Done await();
  void answer(Bytes bytes);

  const Parts& parts_;
  Caller caller_;
  std::shared_ptr<Access> access_;  // null if accounts are off
  Reader input_;
  Bytes output_;
  std::shared_ptr<Batch> batch_;
  std::shared_ptr<Blocked> blocked_;
  std::shared_ptr<Transaction> transaction_;
  bool is_awaiting_ = false;
  bool is_in_acl_ = false;               // true while the session awaits the answer to ACL
  std::optional<Instant> accounts_due_;  // set while it awaits the answer to ACL or to a log-in
  bool has_input_ended_ = false;
  bool is_stopping_ = false;
};

}  // namespace coterie::redis
