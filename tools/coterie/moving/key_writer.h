#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "redis_formats/dump/rdb.h"
#include "tools/coterie/moving/key_revisions.h"
#include "tools/coterie/moving/server.h"

namespace coterie::tool {

/// Counts what has happened to the keys of an import or export.
struct KeyTally {
  std::uint64_t moved = 0;
  std::uint64_t existed = 0;
  std::uint64_t expired = 0;
  std::uint64_t failed = 0;
  std::uint64_t vanished = 0;  ///< gone at the source before they were read
  std::uint64_t evicted = 0;   ///< by the source, while it was read
  std::uint64_t libraries = 0;
  std::uint64_t failed_libraries = 0;
  std::vector<std::string> complaints;  ///< about the first few failures

  [[nodiscard]] std::uint64_t keys() const { return moved + existed + expired + failed; }
  void complain(const redis::Saved& about, const std::string& why);
  /// Counts a key whose write in doubt is not repeated, because it could undo a later write.
  void leave_in_doubt(const redis::Saved& about);
  /// Counts a key that has expired, or that Coterie cannot store. Returns false for any other key.
  [[nodiscard]] bool leaves_out(const redis::Saved& saved);
};

/// Writes keys to the linearizable database that a Server has selected. Each key appears with its
/// whole value or not at all, unless it is large and no other key can have its hash tag.
class KeyWriter {
 public:
  struct Options {
    bool overwrites = false;  ///< if false, a key that exists keeps its value
    std::size_t batch = 1;    ///< the number of keys that are sent together
  };

  KeyWriter(Server& server, KeyRevisions revisions, const Options& options, KeyTally& tally)
      : server_(server), revisions_(std::move(revisions)), options_(options), tally_(tally) {}

  /// Writes a key, or queues it for a later write. If the cluster refuses the key,
  /// the refusal is counted and the call succeeds. After an error, the import must stop.
  [[nodiscard]] Result<void> add(redis::Saved saved);
  /// Writes the keys that are waiting.
  [[nodiscard]] Result<void> flush();

 private:
  Result<std::vector<std::size_t>> stored_sizes(std::span<const redis::Saved> keys,
                                                std::size_t exact_bytes);
  Result<Answer> read_stored(const redis::Saved& saved);
  Result<void> overwrite(std::vector<redis::Saved> keys);
  Result<void> replace(std::span<const redis::Saved> keys, std::size_t old_bytes);
  Result<void> count_answers(std::span<const redis::Saved> keys, std::span<const Answer> answers,
                             std::span<const Answer> before);
  void count_answer(const redis::Saved& saved, const Answer& answer);
  Result<void> repeat(const redis::Saved& saved, const Answer& before);
  Result<void> settle_in_doubt(const redis::Saved& saved);
  Result<Answer> rename_unfinished(const redis::Saved& saved, const Bytes& unfinished);
  Result<void> add_large(const redis::Saved& saved);
  Result<void> add_in_place(const redis::Saved& saved);

  Server& server_;
  KeyRevisions revisions_;
  Options options_;
  KeyTally& tally_;
  std::vector<redis::Saved> waiting_;
  std::size_t waiting_bytes_ = 0;
};

}  // namespace coterie::tool
