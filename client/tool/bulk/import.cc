#include "client/tool/bulk/import.h"

#include <algorithm>
#include <utility>

namespace coterie::tool {
namespace {

enum Step : int { begin = 0, read_first = 1, write_again = 2 };

client::Key key_of(const std::string& bucket, const FileRecord& record) {
  return {.bucket = bucket, .partition_key = record.key, .sort_key = record.sort_key};
}

/// With `overwrite`, records with the same key are written in file order, so that the last one
/// wins.
RecordFlow::Options flow_options(const Import::Options& options) {
  RecordFlow::Options flow = options.flow;
  flow.keeps_order = options.overwrite;
  return flow;
}

}  // namespace

Import::Import(const Options& options, RecordCalls& calls,
               std::function<Result<std::optional<FileRecord>>()> source, const Clock& clock)
    : options_(options),
      calls_(calls),
      flow_(flow_options(options), {.source = std::move(source),
                                    .perform = [this](RecordFlow::Job& job) { perform(job); },
                                    .clock = clock}) {}

void Import::perform(RecordFlow::Job& job) {
  if (job.step == begin && options_.overwrite) job.step = read_first;
  if (job.step == read_first) return read(job);
  write(job);
}

void Import::write(RecordFlow::Job& job) {
  auto key = key_of(options_.bucket, job.record);
  auto write = job.step == write_again
                   ? client::Write::put(std::move(key), job.record.value, job.context)
                   : client::Write::put_blind(std::move(key), job.record.value);
  calls_.write(std::move(write), job.time_to_live,
               [this, id = job.id](Result<client::PutResult> result) {
                 RecordFlow::Job& written = *flow_.job(id);
                 if (result) return flow_.good(written, result->siblings);
                 if (client::in_doubt(result.error())) {
                   written.is_in_doubt = true;
                   written.step = read_first;
                 }
                 // In a linearizable bucket, the write in doubt may take effect after the read.
                 if (written.is_in_doubt && result.error().code == ErrorCode::condition_failed) {
                   written.step = read_first;
                   result.error().code = ErrorCode::unavailable;
                 }
                 flow_.failed(written, result.error());
               });
}

void Import::read(RecordFlow::Job& job) {
  calls_.get(key_of(options_.bucket, job.record),
             [this, id = job.id](Result<client::GetResult> result) {
               on_read(*flow_.job(id), std::move(result));
             });
}

void Import::on_read(RecordFlow::Job& job, Result<client::GetResult> result) {
  if (!result) return flow_.failed(job, result.error());
  // A write in doubt is repeated even if the read shows its value. The value may come from another
  // write, and only a repetition keeps a hidden attempt from coming back.
  const auto equal =
      std::ranges::count(result->siblings, job.record.value, &client::Sibling::value);
  if (job.is_in_doubt && equal > 0 && !calls_.replaces_in_doubt()) {
    return flow_.good(job, result->siblings.size());  // older nodes would store the value twice
  }
  if (options_.overwrite || equal == std::ssize(result->siblings)) {
    job.context = std::move(result->context);
    job.step = write_again;
  } else {
    // The key has other values, which this import must not replace. So the record is written
    // without a context.
    job.step = begin;
  }
  flow_.go_on(job);
}

Compare::Compare(std::string bucket, const RecordFlow::Options& options, RecordCalls& calls,
                 std::function<Result<std::optional<FileRecord>>()> source, const Clock& clock)
    : bucket_(std::move(bucket)),
      calls_(calls),
      flow_(options, {.source = std::move(source),
                      .perform = [this](RecordFlow::Job& job) { perform(job); },
                      .clock = clock}) {}

void Compare::perform(RecordFlow::Job& job) {
  calls_.get(key_of(bucket_, job.record), [this, id = job.id](Result<client::GetResult> result) {
    on_read(*flow_.job(id), std::move(result));
  });
}

/// Compares what the cluster has for a key with the record in the file. If the key has concurrent
/// values, each of them must equal the value in the file.
void Compare::on_read(RecordFlow::Job& job, Result<client::GetResult> result) {
  if (!result) return flow_.failed(job, result.error());
  if (!result->is_found()) return flow_.different(job, &Tally::missing, "missing");
  const bool is_equal = std::ranges::all_of(
      result->siblings, [&job](const auto& sibling) { return sibling.value == job.record.value; });
  if (is_equal) return flow_.good(job);
  flow_.different(job, &Tally::different, "different");
}

}  // namespace coterie::tool
