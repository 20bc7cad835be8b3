#include "node/ports/redis/keyless/key_count.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/backoff.h"
#include "base/limits.h"
#include "base/limits/redis_limits.h"
#include "node/shard/sizes/limits.h"

namespace coterie::redis {

KeyCount::Count::Count(KeyCount& owner, const Caller& caller, const Database& database, Done then)
    : connection(caller.connection),
      task{.purpose = PartitionWalk::Purpose::count,
           .database = database,
           .search = {.count = limits::scan_page_records}},
      done(std::move(then)),
      next_survey(owner.context_.clock, owner.context_.timers,
                  [this, &owner] { owner.survey(*this); }) {}

bool KeyCount::execute(const Command& command, Words /*words*/, Caller& caller, Done& done) {
  if (command.name != "dbsize") return false;
  const auto database = context_.database(caller.database);
  if (!database || database->is_atomic) return false;
  if (!context_.view().epoch->bucket(database->bucket)->has_database_settings()) return false;
  survey(counts_.try_emplace(caller.connection, *this, caller, *database, std::move(done))
             .first->second);
  return true;
}

void KeyCount::survey(Count& count) {
  ++count.surveys;
  surveys_.ask({&count.task.database.bucket, 1},
               count.lifeline.guard([this, &count](const std::vector<sizes::BucketCount>& buckets) {
                 on_survey(count, buckets);
               }));
}

void KeyCount::on_survey(Count& count, const std::vector<sizes::BucketCount>& buckets) {
  if (buckets.empty()) return finish(count, error_reply("ERR the database was deleted"));
  const sizes::BucketCount& found = buckets.front();
  if (std::exchange(count.flushes, found.flushes) != found.flushes) count.partitions.clear();
  count.partitions.resize(found.partitions.size());
  for (std::size_t i = 0; i < found.partitions.size(); ++i) {
    // Each survey began after the command, so a count without doubt stays good.
    if (count.partitions[i].doubt != sizes::Doubt::none) count.partitions[i] = found.partitions[i];
  }
  if (choose_unread(count) || count.surveys == limits::survey_tries) return walk(count);
  constexpr Backoff backoff{.least = limits::survey_first_retry, .most = Duration::max()};
  count.next_survey.set(context_.clock.now() + backoff.doubled(count.surveys - 1));
}

/// Chooses the partitions to read, and adds up the keys of the others. Returns false if another
/// survey may give a better result.
bool KeyCount::choose_unread(Count& count) {
  using sizes::Doubt;
  const auto doubt_in = [&count](std::uint32_t number) {
    const sizes::PartitionCount& each = count.partitions[number];
    // Only a read can tell for sure whether a key of a merging bucket still has a value.
    const bool may_be_empty = count.task.database.is_merging && each.keys != 0;
    return std::max(each.doubt, may_be_empty ? Doubt::lasting : Doubt::none);
  };
  std::vector<std::uint32_t> order(count.partitions.size());
  for (std::uint32_t i = 0; i < order.size(); ++i) order[i] = i;
  std::ranges::stable_sort(order, std::ranges::greater(), doubt_in);
  count.unread.clear();
  count.keys = 0;
  bool is_final = true;
  std::uint64_t room = limits::recounted_keys;
  for (const std::uint32_t number : order) {
    const sizes::PartitionCount& each = count.partitions[number];
    const Doubt doubt = doubt_in(number);
    const std::uint64_t cost = each.keys + each.stored_records / limits::recounted_records_a_key;
    // Without any count, or with one from before a flush, only a read gives a useful answer.
    const bool is_read = doubt >= Doubt::flush || (doubt != Doubt::none && cost <= room);
    if (doubt == Doubt::flush || (doubt == Doubt::passing && !is_read)) is_final = false;
    if (is_read) {
      count.unread.push_back(PartitionId{number});
      room -= std::min(room, cost);
    } else {
      count.keys += each.keys;
    }
  }
  return is_final;
}

/// Takes the results of the last walks, and starts the next ones.
void KeyCount::walk(Count& count) {
  for (const auto& ended : std::exchange(count.walks, {})) {
    if (!ended->outcome().failure.empty()) return finish(count, ended->outcome().failure);
    count.keys += ended->outcome().seen;
  }
  if (count.unread.empty()) return finish(count, ':' + std::to_string(count.keys) + "\r\n");
  count.walking = std::min<std::size_t>(limits::redis_walks, count.unread.size());
  const auto on_end = [this, &count] {
    if (--count.walking == 0) walk(count);
  };
  while (count.walks.size() < count.walking) {
    count.walks.push_back(
        std::make_shared<PartitionWalk>(context_, count.task, count.unread.back(), on_end));
    count.unread.pop_back();
    count.walks.back()->start();
  }
}

void KeyCount::finish(Count& count, Bytes reply) {
  Done done = std::move(count.done);
  const ConnectionId connection = count.connection;
  counts_.erase(connection);
  done(std::move(reply));
}

}  // namespace coterie::redis
