#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "base/wire/messages.h"
#include "client/client.h"
#include "client/tool/moving/key_writer.h"
#include "client/tool/outage.h"
#include "redis_formats/dump/rdb.h"

/// The keys of a Redis database that is a merging bucket.
namespace coterie::tool {

/// Returns a value as Redis clients see it. A counter is a string. Error: `corrupt`.
[[nodiscard]] Result<redis::Dumped> dumped_of(const wire::SiblingView& value);

/// Writes strings, sets and hashes with the SDK. Unlike commands at the Redis port, such a write
/// replaces a whole key.
class MergingWriter {
 public:
  struct Options {
    std::string bucket;
    KeyWriter::Options keys;
    client::Quorum w;
    Patience patience;
  };

  MergingWriter(client::Client& client, Options options, KeyTally& tally)
      : client_(client), options_(std::move(options)), tally_(tally) {}

  /// These two work like those of KeyWriter.
  [[nodiscard]] Result<void> add(redis::Saved saved);
  [[nodiscard]] Result<void> flush();

 private:
  Result<void> leave_out_existing();
  /// Reads the keys in doubt. Only those that have no record wait for another write.
  Result<void> settle_in_doubt();
  /// Tries each waiting key once. It goes on waiting if its error may pass.
  Result<void> write_waiting();

  client::Client& client_;
  Options options_;
  KeyTally& tally_;
  std::vector<redis::Saved> waiting_;
  std::vector<redis::Saved> in_doubt_;
  std::size_t waiting_bytes_ = 0;
};

}  // namespace coterie::tool
