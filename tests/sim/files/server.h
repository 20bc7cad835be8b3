#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "node/ports/s3/store/collector.h"
#include "node/ports/s3/store/sweep.h"
#include "node/shard/shard.h"
#include "tests/sim/files/user.h"
#include "tests/sim/mix/activity.h"

namespace coterie::sim {

class FileServer;

/// What the servers of all nodes share with the run. It must outlive them.
struct FileWorld {
  FileJournal journal;
  s3::StoreOptions options;
  Random random;
  Duration think_most = {};  ///< the longest pause of a user between two operations
  bool are_users_busy = true;
  s3::Ledger ledger = {};
  std::vector<FileServer*> servers = {};  ///< those that run
};

/// The file store on one shard, as node/ports/s3/s3_port.cc puts it together. It has users instead
/// of connections.
class FileServer final : public ShardTask {
 public:
  FileServer(FileWorld& world, Shard& shard, Timers& timers, Log& log);
  ~FileServer() override { std::erase(world_.servers, this); }

  [[nodiscard]] const s3::StoreParts& parts() const { return parts_; }
  [[nodiscard]] std::deque<FileUser>& users() { return users_; }
  [[nodiscard]] NodeId node() const { return shard_.options().node; }

 private:
  void wake_users();

  FileWorld& world_;
  Shard& shard_;
  std::unique_ptr<service::LocalClient> requests_;
  s3::StoreParts parts_;
  s3::Sweep sweep_;
  std::optional<s3::Collector> collector_;
  std::deque<FileUser> users_;
  Alarm alarm_;
};

}  // namespace coterie::sim
