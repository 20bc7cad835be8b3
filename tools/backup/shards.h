#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <vector>

#include "client/client.h"
#include "client/core/connections/ring.h"
#include "client/core/core_access.h"

namespace coterie::backup {

/// Sends frames to single shards, and waits for their answers.
class ClientShards {
 public:
  /// Runs a function on a client's loop, as CoreAccess::wait() does.
  using Wait = std::function<void(client::CoreAccess::Start)>;
  struct Request {
    client::Target to;
    Bytes frame;
  };

  explicit ClientShards(client::Client& client);
  explicit ClientShards(Wait wait) : wait_(std::move(wait)) {}

  /// Sends all requests at once, without retries. Returns the bodies of their replies.
  [[nodiscard]] std::vector<Result<Bytes>> ask(std::vector<Request> requests,
                                               std::chrono::milliseconds deadline);
  /// Like ask(), but returns at once. The requests leave during a later call.
  void tell(std::vector<Request> requests, std::chrono::milliseconds deadline);
  /// Returns the ring that the client knows, and asks for a newer one.
  [[nodiscard]] client::Ring ring();
  [[nodiscard]] Instant now();
  /// Lets the client's loop run for this time.
  void run_for(Duration time);

 private:
  void look(const std::function<void(client::ClientCore&)>& at);

  Wait wait_;
};

}  // namespace coterie::backup
