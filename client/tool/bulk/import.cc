#include "client/tool/bulk/import.h"

#include <algorithm>
#include <utility>

namespace coterie::tool {
namespace {

client::Key key_of(const std::string& bucket, const FileRecord& record) {
  return {.bucket = bucket, .partition_key = record.key, .sort_key = record.sort_key};
}

/// Makes the next attempt of the job's write report to the flow.
void report_to_flow(RecordFlow& flow, RecordFlow::Job& job, const RecordCalls& calls) {
  job.write.goes_on = [&flow, &job, &calls](const client::GetResult& found) {
    const bool has_own =
        std::ranges::count(found.siblings, job.value.value, &client::Sibling::value) > 0;
    if (job.write.is_in_doubt && !calls.replaces_in_doubt() && has_own) {
      flow.good(job, found.siblings.size());  // older nodes would store the value twice
      return false;
    }
    if (flow.end_if_expired(job)) return false;
    if (!job.write.has_changed_in_doubt || has_own) return true;
    flow.failed(job, {.code = ErrorCode::refused,
                      .message = "it has changed while the outcome of its import was unknown; the "
                                 "change stays"});
    return false;
  };
  job.write.done = [&flow, &job](Result<client::PutResult> result) {
    if (result) return flow.good(job, result->siblings);
    // In a linearizable bucket, the write in doubt may take effect after the read.
    if (job.write.is_in_doubt && result.error().code == ErrorCode::condition_failed) {
      result.error().code = ErrorCode::unavailable;
    }
    flow.failed(job, result.error());
  };
}

}  // namespace

RecordFlow import_flow(BulkOptions options, RecordCalls& calls, RecordFlow::Source source,
                       const Clock& clock) {
  // The last record of a key must win. Without `overwrite`, a merging bucket keeps the first.
  options.flow.keeps_order = options.overwrite || calls.is_merging(options.bucket);
  RecordWriter writer(calls, clock);
  const auto perform = [options, &calls, writer](RecordFlow& flow, RecordFlow::Job& job) mutable {
    if (job.failures == 0) {
      job.value = {.value = std::move(job.record.value),
                   .expires_ms = job.record.expires_ms,
                   .type = job.record.type};
      job.write = {key_of(options.bucket, job.record), {&job.value, 1}, options.overwrite};
    }
    report_to_flow(flow, job, calls);
    writer.attempt(job.write);
  };
  return {options.flow, {.source = std::move(source), .perform = perform, .clock = clock}};
}

RecordFlow compare_flow(const BulkOptions& options, RecordCalls& calls, RecordFlow::Source source,
                        const Clock& clock) {
  const auto perform = [bucket = options.bucket, &calls](RecordFlow& flow, RecordFlow::Job& job) {
    calls.get(key_of(bucket, job.record), false, [&flow, &job](Result<client::GetResult> found) {
      if (!found) return flow.failed(job, found.error());
      if (!found->is_found()) return flow.different(job, &Tally::missing, "missing");
      const auto is_equal = [&job](const auto& each) {
        return each.type == job.record.type && each.value == job.record.value;
      };
      if (std::ranges::all_of(found->siblings, is_equal)) return flow.good(job);
      flow.different(job, &Tally::different, "different");
    });
  };
  return {options.flow, {.source = std::move(source), .perform = perform, .clock = clock}};
}

}  // namespace coterie::tool
