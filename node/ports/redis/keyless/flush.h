#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "node/ports/redis/keyless/whole_database.h"
#include "node/ports/redis/server/extension.h"

namespace coterie::redis {

/// Serves FLUSHDB and FLUSHALL. The control loop flushes linearizable databases at one moment
/// (docs/internals/keys-on-registers.md). WholeDatabase erases the keys of the others one by one.
class Flush final : public Extension {
 public:
  Flush(Context& context, WholeDatabase& walks) : context_(context), walks_(walks) {}
  Flush(const Flush&) = delete;
  Flush& operator=(const Flush&) = delete;
  ~Flush() override;

  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;
  void forget(Caller& caller) override;

 private:
  /// One command in progress.
  struct Running {
    std::uint64_t serial = 0;
    std::vector<BucketId> by_epochs = {};
    std::vector<Database> by_walks = {};
    Instant began;
    std::uint64_t began_ms = 0;  // by the wall clock
    Done done = {};
    TimerId timer = {};
  };

  [[nodiscard]] Refusable<void> plan(bool is_all, std::size_t selected, Running& out) const;
  void on_flushed(ConnectionId connection, std::uint64_t serial, const Result<void>& result);
  void walk(ConnectionId connection);

  Context& context_;
  WholeDatabase& walks_;
  std::map<ConnectionId, Running> running_;
  std::uint64_t last_serial_ = 0;
};

}  // namespace coterie::redis
