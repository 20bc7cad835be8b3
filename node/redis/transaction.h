#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "node/redis/routing.h"

namespace coterie::redis {

/// One transaction, from the first WATCH or MULTI to the answer of EXEC. Its commands on data run
/// atomically in one request. The connection executes the others, such as PUBLISH, afterwards.
class Transaction : public std::enable_shared_from_this<Transaction> {
 public:
  enum class Phase : std::uint8_t { watching, queueing, executing };

  explicit Transaction(Context& context) : context_(context) {}
  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] std::size_t held_bytes() const { return bytes_; }

  /// Executes WATCH. Calls `done` exactly once, during this call or after it.
  void watch(const Database& database, const Command& command, Words words, Done done);
  void begin() { phase_ = Phase::queueing; }
  /// Copies a command, and returns the answer: QUEUED or an error.
  [[nodiscard]] Bytes queue(const Database& database, const Command& command, Words words);
  /// Queues a command whose answer is already known to be this error.
  [[nodiscard]] Bytes queue_failed(BytesView error);
  /// Returns the error as an answer, and makes EXEC fail.
  [[nodiscard]] Bytes refuse(BytesView error);

  /// Executes the commands on data. Then calls `done` with empty bytes, perhaps during this call.
  void execute(const Database& database, Version version, Done done);
  /// Returns the next command that the connection must execute, or no words if none is left.
  [[nodiscard]] std::vector<BytesView> next_command();
  /// Stores the answer to the command that next_command() has returned.
  void add_answer(Bytes answer);
  /// Returns the answer to EXEC, once no command is left.
  [[nodiscard]] Bytes answer() const;

 private:
  struct Queued {
    bool is_on_data = false;
    Bytes command = {};  // written by append_command()
    Bytes reply = {};
  };

  /// Returns false if the keys are not all in the register of the earlier keys.
  [[nodiscard]] bool join(const Database& database, const Route& route);
  [[nodiscard]] Bytes add(Queued queued);
  void on_executed(const Result<Answer>& answer);

  Context& context_;
  Phase phase_ = Phase::watching;
  std::optional<std::pair<BucketId, Bytes>> first_key_;
  std::vector<std::pair<Bytes, std::uint64_t>> watched_;  // keys and their revisions
  std::vector<Queued> queued_;
  std::size_t next_ = 0;  // all commands before this one have a reply
  std::size_t bytes_ = 0;
  bool only_reads_ = true;
  Bytes failure_;  // if this is not empty, it is the answer to EXEC
};

}  // namespace coterie::redis
