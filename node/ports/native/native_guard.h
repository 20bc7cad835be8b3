#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>

#include "base/env/alarm.h"
#include "base/env/mailbox.h"
#include "base/env/timers.h"
#include "node/accounts/visitor.h"
#include "node/peers/client_guard.h"
#include "node/peers/connections.h"
#include "node/registers/functions.h"
#include "ring/epoch.h"

namespace coterie {

/// Handles logins and authorizes requests for one shard's native-protocol clients. Frame types that
/// this class does not recognize require the `admin` role.
class NativeGuard : public ClientGuard {
 public:
  struct Parts {
    accounts::Accounts& accounts;
    Timers& timers;
    std::shared_ptr<Mailbox> mailbox;
    Connections& connections;
    std::function<const Epoch&()> epoch;
    std::span<const registers::Function> functions;  ///< as in coordinator::Options
  };

  explicit NativeGuard(Parts parts);

  void on_open(ConnectionId id) override;
  void on_closed(ConnectionId id) override {
    clients_.erase(id);
    without_user_.erase(id);
  }
  [[nodiscard]] bool lets_pass(ConnectionId id, const wire::FrameHeader& header,
                               BytesView body) override;

 private:
  struct Client {
    accounts::Visitor visitor;
    bool has_sent_password = false;
    bool has_small_frames = false;
  };

  void log_in(ConnectionId id, std::uint64_t request_id, BytesView body);
  void on_checked(ConnectionId id, std::uint64_t request_id, const Result<accounts::Proof>& proof);
  /// Rechecks a connection after the client's login or rights have changed. If the client may not
  /// stay connected, closes the connection and returns false. Otherwise updates its frame size
  /// limit, which is small while the client has yet to log in.
  bool survives(ConnectionId id, Client& client, accounts::Visitor::Loss loss);
  void refuse(ConnectionId id, std::uint64_t request_id, const Error& why);
  void review_all();

  Parts parts_;
  std::map<ConnectionId, std::shared_ptr<Client>> clients_;
  std::set<ConnectionId> without_user_;  // clients that have yet to log in, oldest first
  Alarm alarm_{parts_.timers, [this] { review_all(); }};
};

}  // namespace coterie
