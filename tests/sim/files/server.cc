#include "tests/sim/files/server.h"

namespace coterie::sim {

FileServer::FileServer(FileWorld& world, Shard& shard, Timers& timers, Log& log)
    : world_(world),
      shard_(shard),
      requests_(shard.make_local_client("s3", world.random.next())),
      parts_{*requests_, shard.clock(), timers, world.options},
      sweep_(parts_, shard, world.ledger),
      alarm_(shard.clock(), timers, [this] { wake_users(); }) {
  world_.servers.push_back(this);
  if (shard.options().shard.value == 0) {
    const auto view = [&shard]() -> const RingView& { return shard.view(); };
    collector_.emplace(parts_, shard.options().node, view, world.ledger, log);
  }
  for (int i = 0; i < 2; ++i) users_.emplace_back(parts_, world.journal, world.random.fork());
  alarm_.set(shard.clock().now());
}

void FileServer::wake_users() {
  if (!world_.are_users_busy) return;
  const auto ids = file_store_in(*shard_.view().epoch);
  for (FileUser& user : users_) {
    if (ids && user.is_idle()) user.do_something(*ids);
  }
  alarm_.set(shard_.clock().now() + draw(world_.random, 1ms, world_.think_most));
}

}  // namespace coterie::sim
