#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <vector>

#include "base/lifeline.h"
#include "node/ports/redis/keyless/partition_walk.h"
#include "node/ports/redis/server/extension.h"
#include "node/shard/sizes/surveys.h"

namespace coterie::redis {

/// Serves RANDOMKEY. It takes a short look at a random place of the ring. If no key is there, it
/// asks for the counts of all partitions, and searches those that have keys. It leaves an atomic
/// database to its only register.
class RandomKey final : public Extension {
 public:
  RandomKey(Context& context, sizes::Surveys& surveys) : context_(context), surveys_(surveys) {}

  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;
  void forget(Caller& caller) override { draws_.erase(caller.connection); }

 private:
  /// Goes from a random place to the end of a partition, and then on from its start.
  struct Search {
    PartitionWalk::Task task;
    PartitionId partition;
    bool has_wrapped = false;
    std::shared_ptr<PartitionWalk> walk = {};
  };
  /// One command in progress.
  struct Draw {
    ConnectionId connection;
    Version version = Version::resp2;
    Database database;
    Done done;
    bool has_counts = false;
    std::vector<PartitionId> unsearched;  // the next one is last
    std::list<Search> searches;
    Lifeline lifeline;
  };

  void begin_search(Draw& draw, PartitionId partition, std::size_t count);
  void walk(Draw& draw, std::list<Search>::iterator search);
  void on_walk_ended(Draw& draw, std::list<Search>::iterator search);
  void on_counts(Draw& draw, const std::vector<sizes::BucketCount>& buckets);
  void search_more(Draw& draw, std::size_t partitions);
  void finish(Draw& draw, Bytes reply);

  Context& context_;
  sizes::Surveys& surveys_;
  std::map<ConnectionId, Draw> draws_;
};

}  // namespace coterie::redis
