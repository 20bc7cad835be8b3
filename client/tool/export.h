#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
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
    std::size_t in_flight = 16;    // partitions to read at the same time
    /// The highest number of tries for one page. Only errors that may be temporary are tried again.
    std::uint32_t tries = 20;
  };
  using Scan =
      std::function<void(client::Range, client::Cursor, client::Callback<client::ScanPage>)>;
  using Take = std::function<void(client::ScanRecord)>;

  BucketReader(const Options& options, Scan scan, Take take)
      : options_(options), scan_(std::move(scan)), take_(std::move(take)) {}

  /// Begins to read further partitions, until `in_flight` partitions are read at the same time.
  /// Call this function again and again until is_done() returns true.
  void start();
  /// Asks for no further pages. Pages that were already asked for still arrive.
  void stop() { is_stopped_ = true; }
  [[nodiscard]] bool is_done() const {
    return active_ == 0 && (failure_ || is_stopped_ || next_ >= parts());
  }
  [[nodiscard]] std::uint32_t partitions_done() const { return next_ - active_; }
  /// Returns why a partition could not be read, or nullopt if there was no error. After an error,
  /// the reader begins no further partition.
  [[nodiscard]] const std::optional<Error>& failure() const { return failure_; }

 private:
  [[nodiscard]] std::uint32_t parts() const {
    return options_.range.partition_key.empty() ? options_.partitions : 1;
  }
  /// A range, and how far it has been read.
  struct Place {
    client::Range range;
    client::Cursor cursor;
  };
  /// Reads the rest of one partition. `places` has the ranges still to scan; the last goes first.
  void ask(std::vector<Place> places, std::uint32_t failures);
  void on_page(std::vector<Place>& places, client::ScanPage page);

  Options options_;
  Scan scan_;
  Take take_;
  std::uint32_t next_ = 0;
  std::uint32_t active_ = 0;
  bool is_stopped_ = false;
  std::optional<Error> failure_;
};

}  // namespace coterie::tool
