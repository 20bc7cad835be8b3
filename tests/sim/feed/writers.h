#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/mix/scene.h"
#include "tests/sim/nodes/sdk_host.h"

namespace coterie::sim {

inline constexpr const char* redis_bucket_name = "redis";

/// A partition key and a sort key.
using RecordName = std::pair<Bytes, Bytes>;

/// Changes records in several sessions. Each value is written only once.
class FeedWriters {
 public:
  FeedWriters(Scene& scene, std::vector<std::string> buckets);

  void start();
  void stop() { is_stopped_ = true; }
  [[nodiscard]] bool is_idle() const { return host_.core.pending() == 0; }
  /// Returns the records of a bucket whose write was acknowledged, and that are never deleted.
  [[nodiscard]] const std::vector<RecordName>& lasting(const std::string& bucket) {
    return lasting_[bucket];
  }
  [[nodiscard]] client::ClientCore& core() { return host_.core; }

 private:
  void go_on();
  void write();
  void write_lasting(const std::string& bucket);
  void write_eventual(const std::string& bucket);
  void write_register();
  void write_redis();
  [[nodiscard]] std::vector<Bytes> redis_command();
  [[nodiscard]] Bytes some(const char* prefix, std::uint64_t count);
  [[nodiscard]] Bytes new_value();
  template <class T>
  [[nodiscard]] client::Callback<T> counted();

  std::vector<std::string> buckets_;
  Random random_;
  Tally& tally_;
  Duration think_most_;
  std::map<std::string, std::vector<RecordName>> lasting_;
  std::uint64_t serial_ = 0;
  bool is_stopped_ = false;
  SdkHost host_;
};

}  // namespace coterie::sim
