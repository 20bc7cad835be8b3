#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/limits/backup_limits.h"
#include "base/wire/codec.h"
#include "base/wire/snapshot_limits.h"
#include "tools/backup/shards.h"

namespace coterie::backup {

/// The error after which only a new snapshot helps.
[[nodiscard]] inline std::unexpected<Error> lost_snapshot(const std::string& why) {
  return fail(ErrorCode::unsure, "the snapshot was lost: " + why);
}
[[nodiscard]] inline bool is_lost_snapshot(const Error& error) {
  return error.code == ErrorCode::unsure;
}

/// The whole cluster at one moment (docs/internals/snapshots.md). The nodes keep it as long as this
/// object lives and is read.
class Snapshot {
 public:
  struct Options {
    std::vector<BucketId> buckets;
    /// How long a shard may hold its replies back. The default depends on the sites.
    std::optional<std::chrono::milliseconds> pause = {};
    Duration patience = limits::snapshot_patience;  ///< how long take() tries again
    /// How long a failed read is tried again, and how long a checkpoint may take.
    Duration read_patience = limits::backup_patience;
    std::uint64_t id = 0;  ///< 0 draws a random one
  };

  /// `shards` must outlive the snapshot. Errors: unsupported_version (a node runs an older
  /// release), forbidden, unknown_bucket, unavailable.
  [[nodiscard]] static Result<std::unique_ptr<Snapshot>> take(ClientShards& shards,
                                                              Options options);
  Snapshot(const Snapshot&) = delete;
  Snapshot& operator=(const Snapshot&) = delete;
  ~Snapshot();

  [[nodiscard]] const Epoch& epoch() const { return *epoch_; }
  /// No shard that has taken part was paused for longer.
  [[nodiscard]] Duration pause_time() const { return pause_time_; }
  /// Returns the snapshot's buckets, sorted by id.
  [[nodiscard]] std::vector<Bucket> buckets() const;
  /// Asks a shard that has the partition. Returns the body of a wire::SnapshotReadReply. Errors:
  /// lost_snapshot(), forbidden, too_large.
  [[nodiscard]] Result<Bytes> read(wire::SnapshotRead request);

 private:
  using Target = client::Target;
  using Take = std::function<void(const Target&, const wire::SnapshotStepReply&)>;

  Snapshot(ClientShards& shards, Options options) : shards_(shards), options_(std::move(options)) {}
  [[nodiscard]] Result<EpochNumber> greet();
  [[nodiscard]] Result<void> pause(EpochNumber epoch);
  [[nodiscard]] Result<void> open();
  [[nodiscard]] Result<void> wait_for_checkpoints();
  void leave_out(const Target& shard, wire::SnapshotAction failed, const std::string& why);
  [[nodiscard]] Result<void> find_holders();
  [[nodiscard]] Result<void> step(const wire::SnapshotStep& message,
                                  std::chrono::milliseconds deadline, const Take& take = {});
  [[nodiscard]] std::vector<ClientShards::Request> to_all(wire::SnapshotStep message) const;

  ClientShards& shards_;
  Options options_;
  std::shared_ptr<const Epoch> epoch_;
  Duration pause_time_{};
  // The shards that have done all steps so far, each with the partitions of its copies that count.
  std::map<Target, std::vector<PartitionId>> members_;
  std::vector<std::vector<Target>> holders_;              // by partition
  std::set<NodeId> away_;                                 // these nodes are asked last
  std::map<wire::SnapshotAction, std::string> failures_;  // the first one of each step
  Instant renewed_;
};

/// Decodes the result of Snapshot::read(). The reply points into `body`.
[[nodiscard]] inline Result<wire::SnapshotReadReply> read_reply_in(const Result<Bytes>& body) {
  return body ? wire::decode<wire::SnapshotReadReply>(*body) : std::unexpected(body.error());
}

}  // namespace coterie::backup
