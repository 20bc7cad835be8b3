#include "tools/coterie/bulk/import.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include "base/limits.h"

namespace coterie::tool {
namespace {

client::Key key_of(const std::string& bucket, const FileRecord& record) {
  return {.bucket = bucket, .partition_key = record.key, .sort_key = record.sort_key};
}

/// After this time, no owner begins a small write in doubt (client/core/write_attempts.cc).
constexpr std::chrono::milliseconds write_in_doubt_time =
    std::chrono::seconds(1) + 2 * limits::max_clock_skew;

/// Returns true if nothing shows a write since the job's first attempt in doubt.
bool is_key_unchanged(const RecordFlow::Job& job, const client::GetResult& found,
                      const BulkOptions& options) {
  if (job.before) return found.context == *job.before;
  // A linearizable bucket has neither tombstones nor timestamps.
  if (options.is_linearizable) return !found.is_found();
  if (!found.is_found()) return found.context.is_empty();
  const WallTime written(std::chrono::milliseconds(found.siblings.front().timestamp.wall_ms()));
  return written + limits::max_clock_skew < job.began;
}

/// Returns true if a write in doubt may be repeated. Otherwise the job has ended.
bool may_repeat_import(RecordFlow& flow, RecordFlow::Job& job, const client::GetResult& found,
                       const BulkOptions& options, const RecordCalls& calls) {
  const bool has_own = std::ranges::any_of(found.siblings, [&job](const client::Sibling& each) {
    return each.type == job.value.type && each.value == job.value.value;
  });
  const bool is_harmless = options.keeps_siblings || is_key_unchanged(job, found, options);
  if (!has_own) {
    if (is_harmless) return true;
    flow.failed(job, {.code = ErrorCode::refused,
                      .message = "it may have changed while the outcome of its import was unknown; "
                                 "the change stays"});
    return false;
  }
  // A linearizable bucket recognizes the repetition. Older nodes would store the value
  // twice.
  if ((is_harmless || options.is_linearizable) && calls.replaces_in_doubt()) return true;
  flow.good(job, found.siblings.size());
  return false;
}

/// Makes the next attempt of the job's write report to the flow.
void report_to_flow(RecordFlow& flow, RecordFlow::Job& job, const BulkOptions& options,
                    const RecordCalls& calls) {
  job.write.goes_on = [&flow, &job, &options, &calls](const client::GetResult& found) {
    if (!job.write.is_in_doubt) {
      job.before = found.context;
    } else if (!may_repeat_import(flow, job, found, options, calls)) {
      return false;
    }
    return !flow.end_if_expired(job);
  };
  job.write.done = [&flow, &job, &options](Result<client::PutResult> result) {
    if (result) return flow.good(job, result->siblings);
    Error& error = result.error();
    if (job.write.is_in_doubt && !options.keeps_siblings) {
      // Each repetition follows a new read at once, so that no wait lies between the two.
      job.write.context.reset();
      if (client::in_doubt(error))
        error.retry_after_ms = static_cast<std::uint32_t>(write_in_doubt_time.count());
    }
    flow.failed(job, error);
  };
}

/// Passes on the records of a source, and notices neighbours with the same key. An export writes
/// siblings in that way.
class Neighbours {
 public:
  using Group = std::shared_ptr<const std::vector<FileRecord>>;

  explicit Neighbours(RecordFlow::Source source) : source_(std::move(source)) {}

  Result<std::optional<FileRecord>> next() {
    if (group_ == nullptr || taken_ == group_->size()) {
      if (!ahead_) ahead_ = source_();
      if (!*ahead_ || !**ahead_) return *ahead_;
      read_group();
    }
    return (*group_)[taken_++];
  }
  /// Returns the records with the key of the last record, including that one.
  [[nodiscard]] const Group& group() const { return group_; }

 private:
  void read_group() {
    // Each owner may have accepted the most siblings that a put allows.
    constexpr std::size_t group_most = 16 * limits::siblings_most;
    std::vector<FileRecord> records;
    do {
      records.push_back(std::move(***ahead_));
      ahead_ = source_();
    } while (*ahead_ && **ahead_ && (**ahead_)->key == records[0].key &&
             (**ahead_)->sort_key == records[0].sort_key && records.size() < group_most);
    group_ = std::make_shared<const std::vector<FileRecord>>(std::move(records));
    taken_ = 0;
  }

  RecordFlow::Source source_;
  std::optional<Result<std::optional<FileRecord>>> ahead_;
  Group group_;
  std::size_t taken_ = 0;
};

}  // namespace

RecordFlow import_flow(BulkOptions options, RecordCalls& calls, RecordFlow::Source source,
                       const Clock& clock) {
  // The last record of a key must win. Without `overwrite`, a merging bucket keeps the first.
  options.flow.keeps_order = options.overwrite || calls.is_merging(options.bucket);
  RecordWriter writer(calls, clock);
  const auto perform = [options, &calls, &clock, writer](RecordFlow& flow,
                                                         RecordFlow::Job& job) mutable {
    if (job.failures == 0) {
      job.value = {.value = std::move(job.record.value),
                   .expires_ms = job.record.expires_ms,
                   .type = job.record.type};
      job.write = {key_of(options.bucket, job.record), {&job.value, 1}, options.overwrite};
      job.write.reads_before_repeating = !options.keeps_siblings;
    }
    if (!job.write.is_in_doubt) {
      job.began = std::chrono::floor<WallTime::duration>(clock.wall_now() + options.clock_offset);
    }
    report_to_flow(flow, job, options, calls);
    writer.attempt(job.write);
  };
  return {options.flow, {.source = std::move(source), .perform = perform, .clock = clock}};
}

RecordFlow compare_flow(const BulkOptions& options, RecordCalls& calls, RecordFlow::Source source,
                        const Clock& clock) {
  const auto neighbours = std::make_shared<Neighbours>(std::move(source));
  const auto perform = [bucket = options.bucket, &calls, neighbours](RecordFlow& flow,
                                                                     RecordFlow::Job& job) {
    // The flow makes the first attempt before it reads the next record.
    if (job.neighbours == nullptr) job.neighbours = neighbours->group();
    calls.get(key_of(bucket, job.record), false, [&flow, &job](Result<client::GetResult> found) {
      if (!found) return flow.failed(job, found.error());
      if (!found->is_found()) return flow.different(job, &Tally::missing, "missing");
      bool has_own = false;
      bool has_other = false;
      for (const client::Sibling& stored : found->siblings) {
        const auto is_equal = [&stored](const FileRecord& record) {
          return stored.type == record.type && stored.value == record.value;
        };
        has_own |= is_equal(job.record);
        has_other |= std::ranges::none_of(*job.neighbours, is_equal);
      }
      if (has_own && !has_other) return flow.good(job);
      flow.different(job, &Tally::different, "different");
    });
  };
  RecordFlow::Options unordered = options.flow;
  unordered.keeps_order = false;
  return {
      unordered,
      {.source = [neighbours] { return neighbours->next(); }, .perform = perform, .clock = clock}};
}

}  // namespace coterie::tool
