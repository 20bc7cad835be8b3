#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/instant.h"
#include "client/client.h"
#include "redis_formats/dump/rdb.h"
#include "ring/bucket.h"

namespace coterie::tool {

/// Finds out whether a Redis command in doubt has written its key in a linearizable database.
///
/// The key itself cannot tell: another client may have deleted it, or put its old value back. But
/// each change raises the revision of the key's register, which the SDK can read.
class KeyRevisions {
 public:
  KeyRevisions(client::Client& client, std::string bucket, KeyLayout layout)
      : client_(client), bucket_(std::move(bucket)), layout_(layout) {}

  /// Notes the revisions. Call it before the keys are written. While the native ports have never
  /// answered all its reads, most calls note nothing.
  void note(std::span<const redis::Saved> keys);
  /// Takes the same keys. Returns true for each one that has certainly not been written since
  /// note(). Call it when the commands can no longer run.
  [[nodiscard]] std::vector<bool> unwritten(std::span<const redis::Saved> keys);

 private:
  [[nodiscard]] std::vector<Bytes> registers_of(BytesView key) const;

  client::Client& client_;
  std::string bucket_;
  KeyLayout layout_;
  std::map<Bytes, std::uint64_t> before_;  // by partition key; it lacks those that were not read
  Instant noted_;
  bool has_read_all_ = false;  // true if one call of note() has had all answers
  Instant next_try_;
};

}  // namespace coterie::tool
