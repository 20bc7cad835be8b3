#pragma once

#include <memory>

#include "node/admin/asker.h"
#include "node/admin/http/http_server.h"
#include "node/process/node_accounts.h"

namespace coterie::admin {

/// The admin door of a node. It answers HTTP requests at the address doors.admin, on threads of its
/// own. The node must outlive it.
class Admin {
 public:
  /// Opens the door. Returns `io` if it cannot listen on doors.admin. The message says what to do.
  /// `reading_port` is the index of make_reading_port() among the node's ports.
  [[nodiscard]] static Result<std::unique_ptr<Admin>> open(Node& node,
                                                           accounts::NodeAccounts& users,
                                                           std::size_t reading_port);

 private:
  Admin(Node& node, std::size_t reading_port) : asker_(node, reading_port) {}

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
