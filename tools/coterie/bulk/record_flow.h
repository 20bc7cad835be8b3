#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/env/clock.h"
#include "base/error.h"
#include "base/instant.h"
#include "client/results.h"
#include "tools/coterie/bulk/record_writer.h"
#include "tools/coterie/files/file_record.h"
#include "tools/coterie/outage.h"

namespace coterie::tool {

/// Counts how many records of an import or a comparison had each outcome.
struct Tally {
  std::uint64_t read = 0;  // records read from the input
  // For `import`, the records that were written. For `compare`, the records that have the same
  // value in the input and in the cluster.
  std::uint64_t good = 0;
  std::uint64_t failed = 0;
  std::uint64_t unknown = 0;  // writes that may or may not have been executed
  std::uint64_t different = 0;
  std::uint64_t missing = 0;
  /// Records that were skipped because they had expired.
  std::uint64_t expired = 0;
  /// Records that cannot be read. Without --skip-bad-lines, the whole file is then refused.
  std::uint64_t bad_lines = 0;
  /// Writes that succeeded on a retry, after an earlier attempt had an unknown outcome.
  std::uint64_t settled = 0;
  /// Acknowledged writes that left their key with several concurrent values.
  std::uint64_t siblings = 0;
  /// Messages about the first few problems.
  std::vector<std::string> complaints;
  /// The number of further problems, for which `complaints` keeps no message.
  std::uint64_t complaints_left_out = 0;

  [[nodiscard]] std::uint64_t ended() const {
    return good + failed + unknown + different + missing + expired;
  }
};

/// Reads records from an input and processes many of them concurrently, for `import` and `compare`.
/// The work on one record is a `Job`. The caller must keep calling step() and polling the client
/// until is_done() returns true.
class RecordFlow {
 public:
  struct Job {
    std::uint64_t id = 0;
    FileRecord record;
    client::Sibling value;  // an import moves the record's value here, for `write`
    RecordWrite write;
    std::uint32_t failures = 0;
    Instant first_failure;
    // These two describe an import's first attempt that may have been executed.
    WallTime began;                         // by the clocks of the cluster
    std::optional<client::Context> before;  // nullopt if it has not read the key
    /// For a comparison: the records with this key that stand together in the input.
    std::shared_ptr<const std::vector<FileRecord>> neighbours;
  };
  struct Options {
    std::size_t in_flight = 128;
    /// How long to keep retrying a record after errors that may be temporary.
    ///
    /// While the cluster is down, every record would wait this long. So the whole flow stops if:
    /// - no record has succeeded for this long, or
    /// - `in_flight` records have failed in spite of their retries.
    Patience patience = Patience(std::chrono::seconds(60));
    /// If true, records with the same key are processed one after another, in the order of the
    /// input.
    bool keeps_order = false;
  };
  /// Returns the next record, or nullopt at the end. It is not called again after an error.
  using Source = std::function<Result<std::optional<FileRecord>>()>;
  struct Parts {
    Source source;
    /// Starts an attempt, which must report its outcome with good(), different() or failed(). The
    /// job keeps its address until it ends.
    std::function<void(RecordFlow&, Job&)> perform;
    const Clock& clock;
  };

  RecordFlow(const Options& options, Parts parts) : options_(options), parts_(std::move(parts)) {}

  /// Starts work on new records, and retries failed records whose retry delay has passed. Returns
  /// an error if the input cannot be read, the bucket does not exist, or the user is refused.
  /// After an error, records in progress are finished but no new ones are started.
  [[nodiscard]] Result<void> step();
  [[nodiscard]] bool is_done() const { return is_at_end_ && jobs_.empty(); }
  /// Stops reading records from the input and retrying failed ones. Records in flight finish when
  /// their answers arrive.
  void stop();
  /// Returns true if stop() was called, or if processing stopped because the cluster was
  /// unavailable for too long.
  [[nodiscard]] bool is_stopped() const { return is_stopped_; }
  /// Returns how many consecutive records from the start of the input are finished. A rerun of the
  /// command can skip them.
  [[nodiscard]] std::uint64_t settled_records() const {
    return first_given_up_.value_or(tally_.read + 1) - 1;
  }
  [[nodiscard]] const Tally& tally() const { return tally_; }

  /// Returns true if the job's record has expired. The job has then ended.
  [[nodiscard]] bool end_if_expired(Job& job);
  /// Ends a job that succeeded. `siblings` is the number of values that the key has after a write.
  void good(Job& job, std::size_t siblings = 1);
  void different(Job& job, std::uint64_t Tally::*kind, const std::string& why);
  /// Handles a job's error. If the error may be temporary, the job is retried for up to
  /// Options::patience. Otherwise the job fails.
  void failed(Job& job, const Error& error);

 private:
  void begin(FileRecord record);
  void attempt(Job& job);
  void give_up(Job& job);
  void end(Job& job);
  void complain(std::string why);

  Options options_;
  Parts parts_;
  Tally tally_;
  bool is_at_end_ = false;
  std::optional<Error> fatal_;  // an error that every further record would get, too
  std::unordered_map<std::uint64_t, Job> jobs_;
  std::multimap<Instant, std::uint64_t> later_;
  /// The ids of the unfinished jobs for each key, in input order. Only the first job of each queue
  /// is in progress. Empty unless Options::keeps_order is set.
  std::unordered_map<std::string, std::deque<std::uint64_t>> queues_;
  /// The key and the id of each job whose write is in doubt. Other jobs of that key wait, because
  /// their writes would replace it.
  std::set<std::pair<std::string, std::uint64_t>> in_doubt_;
  bool is_stopped_ = false;
  std::uint64_t given_up_ = 0;
  std::optional<std::uint64_t> first_given_up_;
  std::optional<Instant> last_answer_;
};

}  // namespace coterie::tool
