#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "node/ports/redis/keyless/partition_walk.h"
#include "node/ports/redis/server/extension.h"
#include "node/shard/sizes/surveys.h"

namespace coterie::redis {

/// Serves DBSIZE from the counts of all shards. It reads the partitions whose count is in doubt, if
/// they are small (docs/internals/keys-on-registers.md, DBSIZE). It leaves an atomic database to
/// WholeDatabase, because its only register knows the number.
class KeyCount final : public Extension {
 public:
  KeyCount(Context& context, sizes::Surveys& surveys) : context_(context), surveys_(surveys) {}

  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;
  void forget(Caller& caller) override { counts_.erase(caller.connection); }

 private:
  /// One command in progress.
  struct Count {
    Count(KeyCount& owner, const Caller& caller, const Database& database, Done then);

    ConnectionId connection;
    PartitionWalk::Task task;
    Done done;
    unsigned surveys = 0;
    std::uint64_t flushes = 0;
    std::vector<sizes::PartitionCount> partitions;  // the best that the surveys have found
    std::vector<PartitionId> unread;
    std::vector<std::shared_ptr<PartitionWalk>> walks;
    std::size_t walking = 0;
    std::uint64_t keys = 0;
    Alarm next_survey;
    Lifeline lifeline;
  };

  void survey(Count& count);
  void on_survey(Count& count, const std::vector<sizes::BucketCount>& buckets);
  [[nodiscard]] static bool choose_unread(Count& count);
  void walk(Count& count);
  void finish(Count& count, Bytes reply);

  Context& context_;
  sizes::Surveys& surveys_;
  std::map<ConnectionId, Count> counts_;
};

}  // namespace coterie::redis
