#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "node/ports/redis/server/extension.h"
#include "node/ports/redis/server/routing.h"

namespace coterie::redis {

/// One Redis transaction, from the first WATCH or MULTI to the answer to EXEC. The commands that
/// access data run atomically in one request. The connection executes the others, such as PUBLISH,
/// afterwards. So the transaction notes what they will change, and its commands on data already use
/// the new scripts, functions and setting of events. That cannot work for FLUSHALL. It runs first
/// if no command on data and no WATCH precedes it; otherwise no command on keys may follow it.
///
/// A queued SELECT changes the connection's database at once, so that the commands behind it are
/// checked against the right one. All commands that need keys must use one database.
class Transaction : public std::enable_shared_from_this<Transaction> {
 public:
  enum class Phase : std::uint8_t { watching, queueing, executing };

  explicit Transaction(Context& context) : context_(context) {}
  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] std::size_t held_bytes() const;

  /// Executes WATCH in the database with this number. Calls `done` exactly once, during this call
  /// or after it.
  void watch(const Database& database, std::size_t number, const Command& command, Words words,
             Done done);
  /// Executes MULTI in the database with this number.
  void begin(std::size_t number);
  /// Returns an error if the command would run before a queued FLUSHALL.
  [[nodiscard]] std::optional<Bytes> refusal_of_order(const Command& command) const;
  /// Turns EVALSHA into EVAL if a queued SCRIPT LOAD has the script. The result points into `words`
  /// and into this object, until the next command is queued. Fails if a queued SCRIPT FLUSH
  /// forgets the script.
  [[nodiscard]] Refusable<std::vector<BytesView>> with_loaded_script(Words words) const;
  [[nodiscard]] QueuedLibraries& libraries() { return late_.libraries; }
  /// Adds a copy of the command to the transaction, and returns the answer: QUEUED or an error.
  [[nodiscard]] Bytes queue(const Database& database, const Command& command, Words words);
  /// Queues a SELECT of an available database.
  [[nodiscard]] Bytes queue_select(std::size_t number);
  /// Queues a command that is already known to fail with `error`.
  [[nodiscard]] Bytes queue_failed(BytesView error);
  /// Returns `error` encoded as a Redis reply, and makes the later EXEC fail.
  [[nodiscard]] Bytes refuse(BytesView error);

  /// Returns true if a successful EXEC changes the selected database.
  [[nodiscard]] bool selects_another() const { return selected_number_ != first_number_; }

  /// Returns the number of the database that was selected when MULTI ran.
  [[nodiscard]] std::size_t first_number() const { return first_number_; }
  /// Returns the number of the database in which the commands on data run.
  [[nodiscard]] std::size_t data_number() const {
    return data_number_.value_or(watch_number_.value_or(first_number_));
  }
  /// Returns the number of the database for the command that next_command() has returned.
  [[nodiscard]] std::size_t next_number() const { return queued_[next_].number; }
  /// Returns the number of the database that is selected after EXEC.
  [[nodiscard]] std::size_t last_number() const {
    return failure_.empty() ? selected_number_ : first_number_;
  }

  /// Executes the queued commands that access data. Then calls `done`, possibly before returning.
  /// `done` gets an empty reply; use answer() for the results.
  void execute(const Database& database, Version version, Done done);
  /// Returns true if a leading FLUSHALL has ended, so that execute() must be called again.
  [[nodiscard]] bool is_data_due() const { return is_data_due_; }
  /// Lets EXEC fail with `error`, in place of that call.
  void give_up(BytesView error);
  /// Returns the next queued command that does not access data, such as PUBLISH. The connection
  /// must execute that command itself. Returns an empty vector if none is left.
  [[nodiscard]] std::vector<BytesView> next_command();
  /// Stores the answer to the command that next_command() has returned.
  void add_answer(Bytes answer);
  /// Returns the answer to EXEC. Call this after all queued commands have been executed.
  [[nodiscard]] Bytes answer() const;

 private:
  struct Queued {
    bool is_on_data = false;
    bool needs_keys = false;
    Bytes command = {};  // the command's name and arguments, encoded by append_command()
    Bytes reply = {};
    std::size_t number = 0;  // of the database that is selected for the command
  };

  /// What the queued commands will change only after the commands on data have run.
  struct LateChanges {
    bool keys = false;
    std::optional<Bytes> event_setting;  // of the last CONFIG SET
    QueuedLibraries libraries;
    bool forgets_scripts = false;
    // From a hash to the index of the command that has the script: SCRIPT LOAD or EVAL.
    std::map<Bytes, std::size_t> loaded_scripts;
  };

  /// Returns false if the keys of `route` cannot be used together with the earlier keys.
  [[nodiscard]] bool join(const Database& database, const Route& route);
  /// Returns an error if a merging database cannot run the command together with the earlier ones.
  [[nodiscard]] std::optional<Bytes> join_merging(const Database& database, const Command& command,
                                                  Words words);
  /// Call this before a command that the connection will execute is added.
  void note_late(const Command& command, Words words);
  /// Call this before a command on data is added.
  void note_on_data(const Command& command, Words words);
  /// Returns the value of notify-keyspace-events for the queued writes. If they lie on both
  /// sides of a CONFIG SET, it has the letters of both values, so that no event is missed.
  [[nodiscard]] Bytes event_setting() const;
  [[nodiscard]] Bytes add(Queued queued);
  void on_executed(BucketId bucket, const Result<Answer>& answer);

  Context& context_;
  Phase phase_ = Phase::watching;
  std::size_t first_number_ = 0;
  std::size_t selected_number_ = 0;
  std::optional<std::size_t> data_number_;
  std::optional<std::size_t> watch_number_;
  std::optional<std::pair<BucketId, Bytes>> first_key_;
  Reach reach_;
  // The keys named by WATCH, each with the revision that it had at that time.
  std::vector<std::pair<Bytes, std::uint64_t>> watched_;
  std::vector<Queued> queued_;
  LateChanges late_;
  Bytes event_letters_;               // of the queued settings that a write follows
  bool uses_present_events_ = false;  // true if a write follows no CONFIG SET
  std::size_t next_ = 0;              // all commands before this index have a reply
  std::size_t early_ = 0;  // so many commands run before those on data; the last is FLUSHALL
  std::size_t bytes_ = 0;
  bool is_data_due_ = false;
  bool only_reads_ = true;
  // The reply that EXEC returns if the transaction has failed as a whole. Empty otherwise.
  Bytes failure_;
};

}  // namespace coterie::redis
