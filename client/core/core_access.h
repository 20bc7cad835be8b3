#pragma once

#include <functional>

#include "client/callback.h"

namespace coterie::client {

class Client;
class ClientCore;

/// Lets other parts of the SDK use the inside of a client.
struct CoreAccess {
  using Start = std::move_only_function<void(ClientCore& core, Callback<bool> done)>;
  /// Runs `start` on the client's loop, and blocks until `done` is called. Like any blocking call,
  /// it is `refused` within a callback.
  [[nodiscard]] static Result<bool> wait(Client& client, Start start);
};

}  // namespace coterie::client
