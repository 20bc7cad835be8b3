#pragma once

#include <map>

#include "base/env/hello.h"
#include "base/env/timers.h"
#include "base/env/transport.h"
#include "client/core/core.h"
#include "client/options.h"

namespace coterie::client {

/// Sits between a transport and its handler, and logs in on each new connection. It reports a
/// connection as open only after the log-in. It reports a refused log-in as a failed connection.
/// Apart from the seeds, only the nodes of the known ring get the password.
class LogIns final : public TransportHandler {
 public:
  LogIns(Account account, Timers& timers, ClientCore& handler);
  LogIns(const LogIns&) = delete;
  LogIns& operator=(const LogIns&) = delete;
  ~LogIns() override { stop(); }

  void attach(Transport& transport) { transport_ = &transport; }
  /// Abandons the log-ins in progress and cancels their timers. Call this before the transport is
  /// destroyed.
  void stop();

  void on_open(ConnectionId connection, const wire::Hello& theirs) override;
  void on_frame(ConnectionId connection, const wire::FrameHeader& header, BytesView body) override;
  void on_closed(ConnectionId connection, const Error& why) override;

 private:
  struct Waiting {
    OwnedHello theirs;
    TimerId timer;
  };

  /// Checks that the other side of a new connection may get the password. Error: refused.
  [[nodiscard]] Result<void> check_trust(ConnectionId connection, const wire::Hello& theirs) const;
  void give_up(ConnectionId connection, const Error& why);

  Account account_;
  Timers& timers_;
  ClientCore& handler_;
  Transport* transport_ = nullptr;
  bool was_accepted_ = false;  // true if a log-in has ever succeeded
  std::map<ConnectionId, Waiting> waiting_;
};

}  // namespace coterie::client
