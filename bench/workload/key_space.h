#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "client/results.h"

namespace coterie::bench {

/// The records of a benchmark run, numbered from 0. This class assigns numbers to new records. It
/// also remembers the latest known context of each preloaded record, so that a put can replace the
/// record's value. All threads share one object.
class KeySpace {
 public:
  /// Records 0 to `loaded` - 1 either exist already or are loaded before the benchmark starts.
  /// `loaded` must be at least 1.
  KeySpace(std::string bucket, std::string prefix, std::uint64_t loaded);

  [[nodiscard]] client::Key key(std::uint64_t record) const;

  [[nodiscard]] std::uint64_t loaded() const { return loaded_; }
  /// Reduces the number of loaded records to `loaded`, which must be at least 1. Use it if loading
  /// has ended early. Call it before the first insert, while no other thread uses this object.
  void end_at(std::uint64_t loaded);
  /// Allocates the number for a new record.
  [[nodiscard]] std::uint64_t insert() { return next_.fetch_add(1); }
  /// Marks the insert of `record` as finished. Call this even if the insert failed, because later
  /// records become readable only after all earlier inserts have finished.
  void on_inserted(std::uint64_t record);
  /// Returns the number of consecutive readable records, starting at record 0. A record is readable
  /// once it has been loaded or its insert has finished.
  [[nodiscard]] std::uint64_t readable() const { return readable_.load(); }

  /// Returns the newest known context of the record, or an empty context if none is known. Contexts
  /// are remembered only for loaded records, and not for inserted ones.
  [[nodiscard]] client::Context context(std::uint64_t record) const;
  void set_context(std::uint64_t record, const client::Context& context);

 private:
  static constexpr std::size_t stripes = 64;

  std::string bucket_;
  std::string prefix_;
  std::uint64_t loaded_;
  std::atomic<std::uint64_t> next_;
  std::atomic<std::uint64_t> readable_;
  std::mutex inserts_;
  // Records whose insert has ended, although the insert of an earlier record is still in progress.
  std::set<std::uint64_t> inserted_;
  mutable std::vector<std::mutex> locks_;
  std::vector<client::Context> contexts_;
};

}  // namespace coterie::bench
