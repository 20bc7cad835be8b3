#pragma once

#include <memory>

#include "node/ports/admin/asker.h"
#include "node/ports/admin/http/http_server.h"
#include "node/process/node_accounts.h"

namespace coterie::admin {

/// The admin door of a node. It answers HTTP requests at the address doors.admin, on threads of its
/// own. The node must outlive it.
class Admin {
 public:
  /// Opens the door. Returns `io` if it cannot listen on doors.admin. The message says what to do.
  /// Call this before the node runs. `records` makes the server behind the console's page Records.
  [[nodiscard]] static Result<std::unique_ptr<Admin>> open(Node& node,
                                                           accounts::NodeAccounts& users,
                                                           const Port& records);

 private:
  explicit Admin(Node& node) : asker_(node) {}

  struct StopAsking {
    Asker& asker;
    ~StopAsking() { asker.stop(); }
  };

  Asker asker_;
  std::unique_ptr<HttpServer> door_;
  // This member is destroyed before `door_`. Its destructor cancels the requests in progress, so
  // that the door does not have to wait for them.
  StopAsking stop_{asker_};
};

}  // namespace coterie::admin
