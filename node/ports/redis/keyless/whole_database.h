#pragma once

#include <map>
#include <memory>
#include <vector>

#include "base/lifeline.h"
#include "node/ports/redis/keyless/partition_walk.h"
#include "node/ports/redis/server/extension.h"
#include "node/shard/sizes/surveys.h"

namespace coterie::redis {

/// Serves SCAN, KEYS, DBSIZE. These commands scan the partitions
/// in the order of the ring, several at a time, and stop if their client disconnects.
class WholeDatabase final : public Extension {
 public:
  explicit WholeDatabase(Context& context, sizes::Surveys* surveys = nullptr)
      : context_(context), surveys_(surveys) {}

  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;
  void forget(Caller& caller) override { tours_.erase(caller.connection); }
  /// Answers like KEYS, without a connection. Only one such list may be in progress.
  void list(const Database& database, BytesView pattern, Done done);
  /// Erases the keys of the databases one by one, for Flush. See Task::written_until_ms.
  void erase(ConnectionId connection, const std::vector<Database>& databases,
             std::uint64_t written_until_ms, Done done);

 private:
  using Task = PartitionWalk::Task;
  using Purpose = PartitionWalk::Purpose;
  /// One command in progress.
  struct Tour {
    ConnectionId connection;
    Version version = Version::resp2;
    Done done = {};
    std::vector<Task> tasks = {};  // the command's remaining scans; tasks.back() is running
    std::uint32_t partition = 0;   // the first partition whose result is not yet added to `sum`
    std::vector<std::shared_ptr<PartitionWalk>> walks = {};
    std::size_t walking = 0;
    PartitionWalk::Outcome sum = {};
    std::uint64_t survey = 0;  // identifies the count of keys that this command has asked for
  };

  [[nodiscard]] Refusable<std::vector<Task>> plan(std::string_view name, Words words,
                                                  const Caller& caller);
  [[nodiscard]] std::uint32_t partitions(const Task& task) const;
  void refuse_if_too_many(Tour& tour);
  void begin_task(Tour& tour);
  void start_walks(Tour& tour);
  void on_walks_ended(Tour& tour);
  void end_task(Tour& tour);
  void finish(Tour& tour, Bytes reply);

  Context& context_;
  sizes::Surveys* surveys_;
  std::map<ConnectionId, Tour> tours_;
  std::uint64_t last_survey_ = 0;
  Lifeline lifeline_;
};

}  // namespace coterie::redis
