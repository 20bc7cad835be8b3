#pragma once

#include <chrono>
#include <vector>

#include "client/client.h"

namespace coterie::backup {

/// Keeps the file store from erasing garbage. A backup copies the indexes first, and their blocks
/// later. Meanwhile an object may be deleted, but its blocks must stay.
class FileHold {
 public:
  explicit FileHold(client::Client& client);
  FileHold(const FileHold&) = delete;
  FileHold& operator=(const FileHold&) = delete;
  /// Gives the hold up. If that fails, the hold lapses by itself.
  ~FileHold();

  [[nodiscard]] Result<void> take();
  /// Fails if the hold has lapsed at any time since take().
  [[nodiscard]] Result<void> renew();
  /// Calls renew() if it is time for that.
  [[nodiscard]] Result<void> keep();

 private:
  [[nodiscard]] Result<void> store(const client::Condition& condition);
  [[nodiscard]] Result<client::Applied> apply(std::vector<client::Change> changes);

  client::Client& client_;
  Bytes sort_key_;
  std::chrono::steady_clock::time_point due_;
};

}  // namespace coterie::backup
