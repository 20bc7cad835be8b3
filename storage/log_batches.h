#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <utility>

#include "base/bytes.h"
#include "storage/log_writer.h"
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
  };
  /// `last` is the position of the log's last append.
  LogBatches(const Options& options, LogPosition last)
      : options_(options), last_(last), noted_(last) {}

  /// Adds an append to the newest batch, or to a new one if that is full. Returns its position.
  LogPosition add(std::span<const Write> writes);
  /// Adds a batch without appends. Later appends may go into it.
  const LogBatch& open();
  /// Removes the newest batch, which must have no appends.
  void drop_newest() { batches_.pop_back(); }

  [[nodiscard]] bool is_empty() const { return batches_.empty(); }
  /// True if the newest batch is full.
  [[nodiscard]] bool is_full() const {
    return batches_.back().writes >= options_.writes ||
           batches_.back().bytes.size() >= options_.bytes;
  }
  [[nodiscard]] const LogBatch& oldest() const { return batches_.front(); }
  /// Removes the oldest batch and returns it, to be written to the log. `synced` says how far the
  /// log is synced; the batch records this.
  [[nodiscard]] LogBatch take_oldest(LogPosition synced);
  /// Puts a batch back that could not be written. It becomes the oldest again.
  void put_back(LogBatch batch) { batches_.push_front(std::move(batch)); }
  /// Keeps the buffer of a written batch for a new batch. A new buffer would have to grow again,
  /// and each time its content would be copied.
  void reuse(Bytes buffer);
  /// Frees the buffer that reuse() keeps.
  void free_buffer() { spare_ = {}; }
  void clear() { batches_.clear(); }

  /// The position of the last append.
  [[nodiscard]] LogPosition last() const { return last_; }
  /// Each batch's header records how far the log was synced. Returns the highest such position that
  /// was written. After a crash, the next start reads it from the log.
  [[nodiscard]] LogPosition noted() const { return noted_; }

 private:
  const Options options_;
  LogPosition last_;
  LogPosition noted_;
  std::deque<LogBatch> batches_;
  Bytes spare_;  // the buffer that reuse() keeps
};

}  // namespace coterie
