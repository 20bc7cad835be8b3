#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <utility>

#include "client/client.h"
#include "client/feed_events.h"

namespace coterie::client {

/// Reads the changes of a bucket that has a feed. A program that applies the events in their order
/// ends with the bucket's contents. It gets the latest state of each changed record at least once.
///
/// The client must outlive the reader, and must not be moved. Only one thread at a time may use a
/// reader, and not from a callback of the client.
class FeedReader final {
 public:
  /// Opens a reader. It gets every change that begins after this call. The first page of a new
  /// cursor has no events; keep its cursor before you handle further pages.
  /// Errors: `invalid_argument` (the bucket has no feed, or the options or the cursor do not fit
  /// it), `corrupt` (a damaged cursor), `unknown_bucket`, `forbidden`, `unavailable`.
  [[nodiscard]] static Result<FeedReader> open(Client& client, FeedOptions options);
  FeedReader(FeedReader&& other) noexcept;
  FeedReader& operator=(FeedReader&& other) noexcept;
  ~FeedReader();

  /// Waits until there are events, until the reader has caught up, or for `at_most`. Nodes that are
  /// away are no error (FeedPage::trouble). Errors are final: the bucket or its feed is gone, or
  /// the user may not read it.
  [[nodiscard]] Result<FeedPage> next(std::chrono::milliseconds at_most = std::chrono::seconds(1));

  /// Stores the cursor of a named reader in the cluster. Error `condition_failed` means that
  /// another reader has stored a cursor under this name.
  [[nodiscard]] Result<void> commit(const Bytes& cursor);
  /// Removes the stored cursors with the name in `options`, for all parts. A name such as
  /// "indexer/1of2" means only that part. Error `not_found` means that there was none.
  [[nodiscard]] static Result<void> forget(Client& client, const FeedOptions& options);

  /// Returns the reader's first partition, and the one after its last.
  [[nodiscard]] std::pair<PartitionId, PartitionId> partitions() const;

 private:
  struct State;
  explicit FeedReader(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace coterie::client
