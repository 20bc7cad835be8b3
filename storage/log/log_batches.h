#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <utility>

#include "base/bytes.h"
#include "storage/log/log_writer.h"
#include "storage/store.h"

namespace coterie {

/// Gives each append (an atomic group of writes) its log position, and collects appends in batches.
class LogBatches {
 public:
  struct Options {
    /// A batch is full once it has this many writes or bytes.
    std::size_t writes = 0;
    std::size_t bytes = 0;
    /// The number of partitions in the cluster.
    std::uint32_t partitions = 0;
    /// A batch notes where its values of this size or more lie.
    std::size_t large_bytes = SIZE_MAX;
  };
  /// `last` is the position of the log's last append.
  LogBatches(const Options& options, LogPosition last)
      : options_(options), last_(last), noted_(last) {}

  /// Adds `writes` as one append, and returns the append's log position. Starts a new batch if the
  /// newest one is full. `has_packed` says whether any value is compressed or encrypted.
  LogPosition add(std::span<const Write> writes, bool has_packed);
  /// Starts a new, empty batch. Later appends may go into it, but it can also be written empty.
  const LogBatch& open();
  /// Removes the newest batch, which must have no appends.
  void drop_newest() { batches_.pop_back(); }

  [[nodiscard]] bool is_empty() const { return batches_.empty(); }
  /// True if the newest batch is full.
  [[nodiscard]] bool is_full() const {
    return batches_.back().writes >= options_.writes ||
           batches_.back().bytes.size() >= options_.bytes;
  }
  /// Returns the size of the appends in all batches.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }
  [[nodiscard]] const LogBatch& oldest() const { return batches_.front(); }
  /// Removes the oldest batch and returns it for writing to the log. `synced`, the position up to
  /// which the log is synced, is stored in the batch's header.
  [[nodiscard]] LogBatch take_oldest(LogPosition synced);
  /// Returns a batch to the front of the queue after writing it has failed.
  void put_back(LogBatch batch);
  /// Saves the buffer of a written batch for use by a later batch. This avoids the reallocations of
  /// growing a new buffer.
  void reuse(Bytes buffer);
  /// Frees the spare buffer that was saved for a later batch.
  void free_buffer() { spare_ = {}; }
  void clear() {
    batches_.clear();
    bytes_ = 0;
  }

  /// Returns the log position of the most recent append (group of writes).
  [[nodiscard]] LogPosition last() const { return last_; }
  /// Returns the highest synced position recorded in a batch header so far. After a crash, the
  /// headers are how the node learns how far the log was synced.
  [[nodiscard]] LogPosition noted() const { return noted_; }

 private:
  const Options options_;
  LogPosition last_;
  LogPosition noted_;
  std::deque<LogBatch> batches_;
  std::size_t bytes_ = 0;
  Bytes spare_;  // the buffer of a written batch, saved for the next batch
};

}  // namespace coterie
