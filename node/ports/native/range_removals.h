#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "base/env/clock.h"
#include "base/wire/frame.h"
#include "node/peers/connections.h"
#include "node/service/local_client.h"
#include "ring/epoch.h"

namespace coterie {

/// Serves wire::RemoveRange for the native clients of one shard. Used by one thread.
class RangeRemovals {
 public:
  /// The maximum number of concurrent removals on one shard. The shard refuses further ones.
  static constexpr std::size_t running_most = 64;

  RangeRemovals(const Clock& clock, Connections& connections,
                std::unique_ptr<service::LocalClient> requests)
      : clock_(clock), connections_(connections), requests_(std::move(requests)) {}

  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body,
                const Epoch& epoch);
  [[nodiscard]] bool is_idle() const { return running_ == 0; }

 private:
  [[nodiscard]] Result<const Bucket*> check(const wire::RemoveRange& range,
                                            const Epoch& epoch) const;

  const Clock& clock_;
  Connections& connections_;
  std::unique_ptr<service::LocalClient> requests_;
  std::size_t running_ = 0;
};

}  // namespace coterie
