#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "base/env/alarm.h"
#include "base/lifeline.h"
#include "node/common/ring_view.h"
#include "node/ports/s3/store/bucket_client.h"

namespace coterie::s3 {

/// Has the buckets of the file store created when the first request needs them. If another node has
/// just done that, the attempt fails, and this node learns of them meanwhile.
class StoreOpener {
 public:
  /// Gives the order to create the buckets. Its callback must run on the shard's thread.
  using Create = std::function<void(std::function<void(const Result<void>&)>)>;

  StoreOpener(const StoreParts& parts, std::function<const RingView&()> view, Create create);

  [[nodiscard]] const RingView& view() const { return view_(); }
  [[nodiscard]] std::optional<FileStore> ids() const { return file_store_in(*view_().epoch); }
  /// Calls `then` when this node knows the buckets, perhaps at once. If this shard has asked for
  /// their creation, it also waits a short time for the other members to learn of them.
  void open(BucketClient::Then<FileStore> then);

 private:
  void look();

  const Clock& clock_;
  std::function<const RingView&()> view_;
  Create create_;
  std::vector<BucketClient::Then<FileStore>> waiting_;
  Instant until_;
  std::string obstacle_;
  Alarm alarm_;
  Lifeline lifeline_;
};

}  // namespace coterie::s3
