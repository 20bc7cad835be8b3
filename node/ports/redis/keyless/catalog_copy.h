#pragma once

#include <map>
#include <memory>
#include <vector>

#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "node/ports/redis/formats/request.h"
#include "node/ports/redis/keyless/broadcasts.h"
#include "node/ports/redis/lua/libraries.h"
#include "node/ports/redis/server/extension.h"

namespace coterie::redis {

/// Returns the buckets that may hold the catalog, with the preferred one last. A restored copy of a
/// bucket can bring a second catalog. So databases are preferred, and then older buckets.
[[nodiscard]] std::vector<BucketId> catalog_candidates(const Context& context);

/// One shard's copy of the libraries and the event setting in the catalog (lua/catalog.h). Serves
/// FUNCTION and CONFIG SET notify-keyspace-events, and adds the library's code to FCALL.
///
/// The first change creates the catalog in the first linearizable database. It stays in that
/// bucket, although the bucket's number may change, and a restore changes its id. So a shard looks
/// for the catalog in each new epoch.
///
/// A broadcast announces each change. Because a broadcast can be lost, a busy shard also reads the
/// catalog again and again, and FCALL uses no copy that is older than limits::redis_catalog_age.
class CatalogCopy final : public Extension {
 public:
  using Then = std::move_only_function<void(const Result<BytesView>&)>;

  CatalogCopy(Context& context, std::shared_ptr<service::LocalClient> requests,
              std::shared_ptr<Broadcasts> broadcasts, CpuClock cpu_clock);

  bool execute(const Command& command, Words words, Caller& caller, Done& done) override;
  bool is_ready_for(Words words) override;
  void prepare(Words words, Done done) override;
  Refusable<void> rewrite(std::vector<BytesView>& words, QueuedLibraries* queued) override;

  /// Executes the command of `request` on the catalog, and calls `then` during or after this call.
  /// The error is unsupported_version if there can be no catalog: no database is linearizable, or
  /// the owner has an older release.
  void ask(const Request& request, Then then);

 private:
  struct Callable {
    const Library* library = nullptr;
    bool only_reads = false;
  };

  /// The outcome of looking for the catalog in the buckets of one epoch.
  struct Place {
    EpochNumber epoch;
    std::optional<BucketId> bucket = {};  // nullopt if no bucket has a catalog
  };
  /// A request that waits until the catalog is found.
  struct Search {
    EpochNumber epoch;
    std::vector<BucketId> left;  // the last one is asked next
    BucketId first_database;
    Bytes arguments;
    Then then;
  };

  void send(Bytes arguments, Instant due, Then then);
  void locate(BucketId first_database, Bytes arguments, Then then);
  void look_further(Search search);
  void send_to(BucketId bucket, Bytes arguments, Then then);
  void on_answer(const Result<wire::ApplyReply>& reply, Then& then);
  void set_events(BytesView letters, Done& done);
  void announce(std::vector<Bytes> words, Bytes reply, Done done);
  void hear(const Broadcasts::Message& message);
  void refresh();
  void on_read(const Result<BytesView>& result);
  [[nodiscard]] Refusable<Callable> find_function(BytesView name, QueuedLibraries* queued) const;

  Context& context_;
  std::shared_ptr<service::LocalClient> requests_;
  std::shared_ptr<Broadcasts> broadcasts_;
  CpuClock cpu_clock_;
  std::optional<Place> place_;
  Libraries libraries_;
  std::map<Bytes, Callable> by_name_;  // the functions, under their names in lower case
  Bytes fingerprint_;
  Bytes failure_;                   // the error of the last read, for FCALL; empty if it succeeded
  std::optional<Instant> read_at_;  // nullopt if a change has been announced since
  bool is_reading_ = false;
  // Set if a change was announced during the running read: how many of `callers_` came before it.
  std::optional<std::size_t> before_change_;
  bool has_waited_ = false;      // whether writes have waited for the setting once
  std::vector<Done> callers_;    // the FCALLs that wait for the running read
  std::vector<Done> impatient_;  // other commands, which wait only until the alarm rings
  std::optional<std::pair<Instant, Error>> outage_;  // the last time that the owners did not answer
  Alarm alarm_;
  Bytes rewritten_;
  Lifeline lifeline_;
};

}  // namespace coterie::redis
