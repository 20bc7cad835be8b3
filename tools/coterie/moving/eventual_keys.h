#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/instant.h"
#include "base/wire/messages.h"
#include "client/client.h"
#include "redis_formats/dump/rdb.h"
#include "tools/coterie/moving/key_writer.h"
#include "tools/coterie/outage.h"

/// The keys of a Redis database that is an `lww` or a merging bucket.
namespace coterie::tool {

/// Returns a value as Redis clients see it. A counter is a string. Error: `corrupt`.
[[nodiscard]] Result<redis::Dumped> dumped_of(const wire::SiblingView& value);

/// Writes keys with the SDK. Unlike a command at the Redis port, such a write replaces a whole key,
/// and its repetition has no second effect.
class EventualWriter {
 public:
  struct Options {
    std::string bucket;
    KeyWriter::Options keys;
    client::Quorum w;
    Patience patience;
    std::chrono::milliseconds deadline;  ///< of the client's calls
  };

  EventualWriter(client::Client& client, Options options, KeyTally& tally)
      : client_(client),
        options_(std::move(options)),
        tally_(tally),
        merges_(client.is_merging(options_.bucket)) {}

  /// These two work like those of KeyWriter.
  [[nodiscard]] Result<void> add(redis::Saved saved);
  [[nodiscard]] Result<void> flush();

 private:
  struct Pending {
    redis::Saved saved;
    /// The key's context before the first attempt. Each change of a key alters its context.
    std::optional<client::Context> before = {};
    /// True if the next write is not a repetition for the nodes, but a write of its own.
    bool is_written_anew = false;
  };

  /// Notes the contexts of the waiting keys. Without `overwrites`, it drops the keys that exist.
  Result<void> read_waiting();
  /// Waits until the writes in doubt can no longer run, and reads their keys. Only those that are
  /// look unchanged wait for a repetition.
  Result<void> settle_in_doubt();
  /// Returns true if the write in doubt may be sent again. `found` is the key's context now.
  bool may_repeat(const Pending& key, const client::Context& found);
  /// Tries each waiting key once. It goes on waiting if its error may pass.
  Result<void> write_waiting();
  [[nodiscard]] client::Write write_of(const Pending& key) const;
  Result<void> write(std::vector<Pending> keys, const client::PutOptions& options);

  client::Client& client_;
  Options options_;
  KeyTally& tally_;
  bool merges_;
  std::vector<Pending> waiting_;
  std::vector<Pending> in_doubt_;
  Instant doubt_ends_;  // after this time, no owner begins a write in doubt
  std::size_t waiting_bytes_ = 0;
};

}  // namespace coterie::tool
