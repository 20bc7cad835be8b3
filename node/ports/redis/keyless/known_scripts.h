#pragma once

#include <list>
#include <map>
#include <memory>

#include "node/ports/redis/keyless/broadcasts.h"
#include "node/ports/redis/keyless/catalog_copy.h"
#include "node/ports/redis/server/extension.h"

namespace coterie::redis {

/// Serves SCRIPT, and turns EVALSHA into EVAL. Each shard keeps the scripts in memory, and sends
/// each new script to all other shards. When a shard runs out of room for scripts, it forgets the
/// least recently used ones. The catalog also stores the scripts of SCRIPT LOAD, and a shard looks
/// there for a script that it does not know. The scripts of users who may only read are not stored.
class KnownScripts final : public Extension {
 public:
  KnownScripts(std::shared_ptr<Broadcasts> broadcasts, CatalogCopy& catalog);

  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;
  bool is_ready_for(Words words) override;
  void prepare(Words words, Done done) override;
  Refusable<void> rewrite(std::vector<BytesView>& words, QueuedLibraries* queued) override;

 private:
  struct Known {
    Bytes hash;
    Bytes text;
  };

  void serve(std::string_view subcommand, Words words, const Caller& caller, Done& done);
  void check(Words hashes, Done& done);
  /// Makes the change in the catalog, if there is one. Then tells all shards, and answers `reply`.
  void tell_all(const std::optional<Request>& change, Broadcasts::Message message, Bytes reply,
                Done& done);
  void keep(BytesView text);
  void hear(const Broadcasts::Message& message);
  /// Returns the text of the script with this hash, and marks the script as recently used. Returns
  /// null if the hash is unknown.
  const Bytes* use(BytesView hash);

  std::shared_ptr<Broadcasts> broadcasts_;
  CatalogCopy& catalog_;
  std::uint64_t flushes_ = 0;
  std::list<Known> by_use_;  // the scripts, least recently used first
  std::map<BytesView, std::list<Known>::iterator> by_hash_;
  std::size_t bytes_ = 0;
  Bytes rewritten_;
};

}  // namespace coterie::redis
