#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/nodes/sdk_host.h"

namespace coterie::sim {

/// A client that puts bytes and requests on chosen partitions. The cluster must have an epoch.
class AimedLoad {
 public:
  AimedLoad(Cluster& cluster, Random random, const std::string& site = "")
      : cluster_(cluster), random_(random), host_(cluster, 0, random_.fork(), site) {}

  /// Starts to write a new value to the partition. The bucket must be eventual.
  void write(const Bucket& bucket, PartitionId partition, std::size_t bytes);
  /// Reads one key of the partition at even intervals, until stop_reads() is called.
  void keep_reading(const Bucket& bucket, PartitionId partition, double per_second);
  void stop_reads() { ++generation_; }
  [[nodiscard]] bool is_idle() const { return running_ == 0; }

  /// Returns the bytes of the acknowledged values in each partition.
  [[nodiscard]] std::vector<std::uint64_t> written_bytes() const;
  /// Returns the errors of the calls that have failed.
  [[nodiscard]] const std::vector<std::string>& errors() const { return errors_; }
  /// Names an owner that lacks an acknowledged value. Returns an empty string if there is none.
  [[nodiscard]] std::string missing_copy(const Epoch& epoch) const;

 private:
  struct Written {
    KeyHistory key;
    std::size_t bytes = 0;
  };

  [[nodiscard]] std::string new_key(BucketId bucket, PartitionId partition);
  void read_later(const Bucket& bucket, const std::string& key, Duration after, Duration interval);

  Cluster& cluster_;
  Random random_;
  std::vector<Written> written_;
  std::vector<std::string> errors_;
  std::uint64_t keys_ = 0;
  std::uint64_t generation_ = 0;  // reads of earlier generations have stopped
  std::size_t running_ = 0;
  SdkHost host_;  // ends the open calls first, because they use the other members
};

/// Returns the owners that `handover` adds to those of `before`.
[[nodiscard]] std::vector<NodeId> gained_in(const Epoch& before, const Handover& handover);

}  // namespace coterie::sim
