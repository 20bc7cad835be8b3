#include "client/tool/collect/item_writer.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/env/posix/system.h"
#include "base/limits.h"
#include "client/core/lock_rules.h"

namespace coterie::tool {
namespace {

/// Each round reads the record again, so it can also repeat a write that is in doubt or has lost a
/// race. A node may not have heard of a new bucket yet.
bool is_worth_another_round(const Error& error) {
  return client::may_pass(error) || client::in_doubt(error) ||
         error.code == ErrorCode::condition_failed || error.code == ErrorCode::unknown_bucket;
}

std::chrono::milliseconds time_left(const client::Sibling& value) {
  return WallTime(std::chrono::milliseconds(value.expires_ms)) - SystemClock().wall_now();
}

/// Takes out the deletes that have guessed their key and find no record. Returns false if no item
/// is left.
bool check_guesses(std::vector<Item*>& items, bool exists) {
  for (Item* item : items) {
    exists = exists || !item->values.empty();
    if (!exists) item->problem = item->problem_if_absent;
    item->problem_if_absent.clear();  // a later round may find that the delete has worked
  }
  std::erase_if(items, [](const Item* item) { return !item->problem.empty(); });
  return !items.empty();
}

}  // namespace

Result<void> ItemWriter::store(std::vector<Item>& items) {
  std::vector<Job> jobs;
  std::map<std::pair<BytesView, BytesView>, std::size_t> job_of_key;
  for (Item& item : items) {
    if (item.problem.empty() && item.key.empty()) item.problem = "its key is empty";
    if (item.problem.empty() && item.key.size() + item.sort_key.size() > limits::key_bytes) {
      item.problem = "its key is longer than " + std::to_string(limits::key_bytes) + " bytes";
    }
    if (!item.problem.empty()) continue;
    const auto [found, is_new] = job_of_key.try_emplace({item.key, item.sort_key}, jobs.size());
    if (is_new) jobs.emplace_back();
    jobs[found->second].items.push_back(&item);
  }
  // The first failure gets no message, because the next round usually finds another owner.
  for (bool has_failed = false; !jobs.empty();) {
    run_round(jobs);
    std::erase_if(jobs, [](const Job& job) { return job.items.empty(); });
    if (!failure_) {
      outage_.end();
      continue;
    }
    if (!is_worth_another_round(*failure_)) return std::unexpected(*failure_);
    if (!std::exchange(has_failed, true)) continue;
    if (auto waits = outage_.failed(failure_->message); !waits) return waits;
    const Instant until = SystemClock().now() + outage_retry_pause;
    while (SystemClock().now() < until) client_.poll(outage_retry_pause);
  }
  return {};
}

/// Tries each job once, until one fails.
void ItemWriter::run_round(std::vector<Job>& jobs) {
  failure_.reset();
  for (Job& job : jobs) {
    while (client_.pending() >= arguments_.in_flight) client_.poll(outage_retry_pause);
    if (failure_) break;
    read(job);
  }
  client_.run_until_idle();
}

client::Key ItemWriter::key_of(const Job& job) const {
  const Item& item = *job.items.back();
  return {.bucket = arguments_.bucket, .partition_key = item.key, .sort_key = item.sort_key};
}

void ItemWriter::read(Job& job) {
  // A write in doubt may be on one owner only. If the read missed it, older nodes would keep it.
  client::GetOptions options;
  const bool asks_all = std::exchange(job.is_in_doubt, false) && !client_.can_replace_in_doubt();
  if (asks_all) options.r = {client::Quorum::all};
  client_.get(key_of(job), options, [this, &job, asks_all](Result<client::GetResult> found) {
    if (!found) return asks_all ? read(job) : on_error(job, found.error());
    if (!check_guesses(job.items, found->is_found())) return;
    std::erase_if(job.items.back()->values, [](const client::Sibling& value) {
      return value.expires_ms != 0 && time_left(value).count() <= 0;
    });
    write(job, found->context, std::max<std::size_t>(job.items.back()->values.size(), 1) - 1);
  });
}

/// Writes the value with this index, and then those before it as its siblings. So a bucket that
/// keeps only one value ends with the first.
void ItemWriter::write(Job& job, const client::Context& context, std::size_t index) {
  const auto succeed = [&job] {
    for (Item* item : std::exchange(job.items, {})) item->is_stored = true;
  };
  const auto& values = job.items.back()->values;
  if (values.empty() && context.is_empty()) return succeed();
  client::PutOptions options{.w = arguments_.w, .replaces_in_doubt = true};
  if (!values.empty() && values[index].expires_ms != 0) {
    options.time_to_live = std::clamp<std::chrono::milliseconds>(
        time_left(values[index]), std::chrono::milliseconds(1), limits::time_to_live_most);
  }
  client_.write(values.empty() ? client::Write::remove(key_of(job), context)
                               : client::Write::put(key_of(job), values[index].value, context),
                options, [this, &job, index, succeed](Result<client::PutResult> written) {
                  if (!written) {
                    job.is_in_doubt = client::in_doubt(written.error());
                    return on_error(job, written.error());
                  }
                  if (index == 0) return succeed();
                  const bool is_linearizable = written->revision != 0;
                  write(job, is_linearizable ? written->context : client::Context(), index - 1);
                });
}

void ItemWriter::on_error(Job& job, const Error& error) {
  if (error.code == ErrorCode::too_large || error.code == ErrorCode::too_many_siblings) {
    job.items.back()->problem = error.message;
    job.items.pop_back();
  } else if (!failure_ || is_worth_another_round(*failure_)) {
    failure_ = error;
  }
}

}  // namespace coterie::tool
