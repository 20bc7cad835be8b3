#include "tools/coterie/collect/store_items.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/env/posix/system.h"
#include "base/limits.h"
#include "client/results.h"
#include "tools/coterie/bulk/record_writer.h"
#include "tools/wall_clock.h"

namespace coterie::tool {
namespace {

/// A round also repeats a write that is in doubt or has lost a
/// race. A node may not have heard of a new bucket yet.
bool is_worth_another_round(const Error& error) {
  return client::may_retry(error) || client::in_doubt(error) ||
         error.code == ErrorCode::condition_failed || error.code == ErrorCode::unknown_bucket;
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

/// The items for one record. Only the last one is written, unless the bucket refuses it.
struct ItemJob {
  std::vector<Item*> items{};
  RecordWrite write{};
};

void take_typed_record(Item& item) {
  if (!item.typed) return;
  Result<FileRecord>& record = *item.typed;
  item.problem = record ? "" : record.error().message;
  if (!record) return;
  item.key = std::move(record->key);
  item.sort_key = std::move(record->sort_key);
  item.values = {
      {.value = std::move(record->value), .expires_ms = record->expires_ms, .type = record->type}};
}

std::vector<ItemJob> jobs_for(std::vector<Item>& items, const std::string& bucket) {
  std::vector<ItemJob> jobs;
  std::map<std::pair<BytesView, BytesView>, std::size_t> job_of_key;
  for (Item& item : items) {
    if (item.problem.empty() && item.key.empty()) item.problem = "its key is empty";
    if (item.problem.empty() && item.key.size() + item.sort_key.size() > limits::key_bytes) {
      item.problem = "its key is longer than " + std::to_string(limits::key_bytes) + " bytes";
    }
    if (!item.problem.empty()) continue;
    const auto [found, is_new] = job_of_key.try_emplace({item.key, item.sort_key}, jobs.size());
    if (is_new) jobs.emplace_back().write.key = {bucket, item.key, item.sort_key};
    jobs[found->second].items.push_back(&item);
  }
  return jobs;
}

/// Starts an attempt, unless the job is finished. `round` keeps the worst error of all jobs.
void try_job(ItemJob& job, RecordWriter& writer, Result<void>& round) {
  if (job.items.empty()) return;
  job.write.goes_on = [&job](const client::GetResult& found) {
    if (job.write.unfinished) return true;
    if (!check_guesses(job.items, found.is_found())) return false;
    std::erase_if(job.items.back()->values, [](const client::Sibling& value) {
      return value.expires_ms != 0 && std::cmp_less_equal(value.expires_ms, wall_clock_ms());
    });
    job.write.values = job.items.back()->values;
    return true;
  };
  job.write.done = [&job, &writer, &round](const Result<client::PutResult>& written) {
    if (written) {
      for (Item* item : std::exchange(job.items, {})) item->is_stored = true;
    } else if (written.error().reason == ErrorReason::not_repeatable) {
      for (Item* item : std::exchange(job.items, {})) {
        item->problem = written.error().message;
        item->is_in_doubt = true;
      }
    } else if (written.error().code == ErrorCode::too_large ||
               written.error().code == ErrorCode::too_many_siblings) {
      job.items.back()->problem = written.error().message;
      job.items.pop_back();
      job.write.unfinished.reset();
      try_job(job, writer, round);
    } else if (round || is_worth_another_round(round.error())) {
      round = std::unexpected(written.error());
    }
  };
  job.write.context.reset();  // an item replaces all values, also after a long wait
  writer.attempt(job.write);
}

}  // namespace

Result<void> store_items(std::vector<Item>& items, const Arguments& arguments,
                         client::Client& client, const Patience& patience) {
  const SystemClock clock;
  ClientCalls calls(client, {}, {.w = arguments.w});
  RecordWriter writer(calls, clock);
  if (client.is_merging(arguments.bucket)) std::ranges::for_each(items, take_typed_record);
  std::vector<ItemJob> jobs = jobs_for(items, arguments.bucket);
  const auto run_round = [&] {
    Result<void> round;
    for (ItemJob& job : jobs) {
      while (client.pending() >= arguments.in_flight) client.poll(outage_retry_pause);
      if (round) try_job(job, writer, round);
    }
    client.run_until_idle();
    return round;
  };
  auto outcome = Outage("the cluster", patience).fail_over(run_round, is_worth_another_round);
  for (const ItemJob& job : jobs) {
    for (Item* item : job.items) item->is_in_doubt = job.write.is_in_doubt;
  }
  return outcome;
}

}  // namespace coterie::tool
