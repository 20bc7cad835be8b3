#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/error.h"
#include "base/instant.h"
#include "client/callback.h"
#include "client/requests.h"
#include "client/results.h"

namespace coterie::tool {

/// Reads the records of a whole bucket, or of one partition key. It reads several partitions at the
/// same time. The pages of one partition arrive in order, but pages of other partitions may arrive
/// between them.
class BucketReader {
 public:
  struct Options {
    client::Range range;
    std::uint32_t partitions = 0;  // number of partitions of the bucket
    std::size_t in_flight = 16;    // the number of partitions to read in parallel
    /// The maximum number of attempts to read one page. Only transient errors are retried. A page
    /// that meets a rate limit is asked for again later, as often as necessary.
    std::uint32_t tries = 20;
  };
  using Scan =
      std::function<void(client::Range, client::Cursor, client::Callback<client::ScanPage>)>;
  using Take = std::function<void(client::ScanRecord)>;

  BucketReader(const Options& options, Scan scan, Take take)
      : options_(options), scan_(std::move(scan)), take_(std::move(take)) {}

  /// Starts reading more partitions, up to `in_flight` at a time. Call this repeatedly until
  /// is_done() returns true.
  void start(Instant now);
  /// Stops requesting pages. Pages that were already requested are still delivered.
  void stop() { is_stopped_ = true; }
  [[nodiscard]] bool is_done() const {
    return active_ == 0 && (failure_ || is_stopped_ || next_ >= parts());
  }
  [[nodiscard]] std::uint32_t partitions_done() const { return next_ - active_; }
  /// Returns the error from reading a partition, or nullopt if there was none. After an error, no
  /// more partitions are started.
  [[nodiscard]] const std::optional<Error>& failure() const { return failure_; }

 private:
  [[nodiscard]] std::uint32_t parts() const {
    return options_.range.partition_key.empty() ? options_.partitions : 1;
  }
  /// A range of records to scan, and how far the scan has come.
  struct Place {
    client::Range range;
    client::Cursor cursor;
  };
  /// Reads the rest of one partition. `places` is a stack of the ranges that remain to be scanned.
  void ask(std::vector<Place> places, std::uint32_t failures);
  void on_page(std::vector<Place>& places, client::ScanPage page);

  Options options_;
  Scan scan_;
  Take take_;
  Instant now_;                                       // the time of the last start()
  std::multimap<Instant, std::vector<Place>> later_;  // the partitions that wait for a rate limit
  std::uint32_t next_ = 0;
  std::uint32_t active_ = 0;
  bool is_stopped_ = false;
  std::optional<Error> failure_;
};

}  // namespace coterie::tool
