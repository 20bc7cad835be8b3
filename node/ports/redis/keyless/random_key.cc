#include "node/ports/redis/keyless/random_key.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/limits/redis_limits.h"

namespace coterie::redis {
namespace {

/// A search in a partition that has keys chooses among about this many.
constexpr std::size_t drawn_keys = 64;

}  // namespace

bool RandomKey::execute(const Command& command, Words /*words*/, Caller& caller, Done& done) {
  if (command.name != "randomkey") return false;
  const auto database = context_.database(caller.database);
  if (!database || database->is_atomic) return false;
  Draw& draw = draws_[caller.connection];
  draw.connection = caller.connection;
  draw.version = caller.version;
  draw.database = *database;
  draw.done = std::move(done);
  const std::uint64_t partition = context_.random.below(context_.view().epoch->partitions());
  begin_search(draw, PartitionId{static_cast<std::uint32_t>(partition)}, 1);
  return true;
}

void RandomKey::begin_search(Draw& draw, PartitionId partition, std::size_t count) {
  const auto [first, last] = bounds_of(partition, context_.view().epoch->partitions());
  const std::uint64_t token = first.value + context_.random.below(last.value - first.value);
  const KeySearch from{.cursor = token >> (64 - cursor_bits), .count = count};
  draw.searches.push_front(
      {.task = {.purpose = PartitionWalk::Purpose::page, .database = draw.database, .search = from},
       .partition = partition});
  walk(draw, draw.searches.begin());
}

void RandomKey::walk(Draw& draw, std::list<Search>::iterator search) {
  search->walk =
      std::make_shared<PartitionWalk>(context_, search->task, search->partition,
                                      [this, &draw, search] { on_walk_ended(draw, search); });
  search->walk->start();
}

void RandomKey::on_walk_ended(Draw& draw, std::list<Search>::iterator search) {
  const PartitionWalk::Outcome& found = search->walk->outcome();
  if (!found.failure.empty()) return finish(draw, found.failure);
  if (!found.keys.empty()) {
    Reply reply(draw.version);
    reply.bulk(found.keys[context_.random.below(found.keys.size())]);
    return finish(draw, reply.take());
  }
  if (draw.has_counts && (found.next != 0 || !std::exchange(search->has_wrapped, true))) {
    search->task.search.cursor = found.next;
    return walk(draw, search);
  }
  draw.searches.erase(search);
  // The counts may include many keys that have expired, so go on faster and faster.
  if (draw.has_counts) return search_more(draw, 2);
  surveys_.ask({&draw.database.bucket, 1},
               draw.lifeline.guard([this, &draw](const std::vector<sizes::BucketCount>& buckets) {
                 on_counts(draw, buckets);
               }));
}

void RandomKey::on_counts(Draw& draw, const std::vector<sizes::BucketCount>& buckets) {
  if (buckets.empty()) return finish(draw, error_reply("ERR the database was deleted"));
  // Without these settings in the epoch, the shards do not count Redis keys.
  const Bucket* bucket = context_.view().epoch->bucket(draw.database.bucket);
  const bool is_counted = bucket != nullptr && bucket->has_database_settings();
  // Each partition gets a lot. The chance of the highest one is its share of the keys.
  std::vector<std::pair<double, PartitionId>> lots;
  PartitionId partition;
  for (const sizes::PartitionCount& count : buckets.front().partitions) {
    if (count.keys != 0 || count.doubt != sizes::Doubt::none || !is_counted) {
      const double chance = static_cast<double>(context_.random.below(1U << 30) + 1) / (1U << 30);
      lots.emplace_back(std::log(chance) / (static_cast<double>(count.keys) + 0.01), partition);
    }
    ++partition.value;
  }
  std::ranges::sort(lots);
  for (const auto& [lot, each] : lots) draw.unsearched.push_back(each);
  draw.has_counts = true;
  search_more(draw, 1);
}

void RandomKey::search_more(Draw& draw, std::size_t partitions) {
  for (; partitions > 0 && !draw.unsearched.empty(); --partitions) {
    if (draw.searches.size() == limits::redis_walks) break;
    begin_search(draw, draw.unsearched.back(), drawn_keys);
    draw.unsearched.pop_back();
  }
  if (!draw.searches.empty()) return;
  Reply reply(draw.version);
  reply.null();
  finish(draw, reply.take());
}

void RandomKey::finish(Draw& draw, Bytes reply) {
  Done done = std::move(draw.done);
  const ConnectionId connection = draw.connection;
  draws_.erase(connection);
  done(std::move(reply));
}

}  // namespace coterie::redis
