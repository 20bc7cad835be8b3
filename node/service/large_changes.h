#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>

#include "base/env/alarm.h"
#include "base/env/worker.h"
#include "base/lifeline.h"
#include "base/random.h"
#include "node/registers/transactions/large_change.h"
#include "node/service/local_client.h"

namespace coterie::service {

/// Runs the calls of one register function that are too large for a round, one after the other. It
/// performs what registers::LargeChange decides. Used by one shard's thread.
class LargeChanges final : public LocalClient::Fallback {
 public:
  struct Parts {
    const RecordRoles& roles;
    const Clock& clock;
    Timers& timers;
    LocalClient& requests;
    const registers::Function& function;                   ///< runs on the worker's thread
    std::function<std::unique_ptr<Worker>()> make_worker;  ///< called at the first change
    std::uint64_t seed = 0;
    /// The sizes for each change. The other fields are ignored.
    registers::LargeChange::Options sizes = {};
  };
  explicit LargeChanges(Parts parts);

  void apply(LocalClient::Call call, LocalClient::Then<wire::ApplyReply> then) override;

 private:
  struct Waiting {
    LocalClient::Call call;
    LocalClient::Then<wire::ApplyReply> then;
    Instant until;  // it does not begin after this time
  };

  void begin_next();
  void follow();
  [[nodiscard]] LocalClient::Call call_of(registers::Rpc& rpc) const;
  void send_chores();
  void notice_pause();
  void renew();
  void finish();

  Parts parts_;
  Random random_;
  std::deque<Waiting> waiting_;  // the first one is running, if there is a change
  std::unique_ptr<registers::LargeChange> change_;
  std::deque<LocalClient::Call> chores_;  // renewals and unlocks, whose answers do not matter
  std::size_t chores_in_flight_ = 0;
  Instant awake_at_;  // the last event of the waiting changes
  Alarm next_;
  Alarm renewal_;
  std::unique_ptr<Worker> worker_;  // ends before the change that it may be running
  Lifeline lifeline_;
};

}  // namespace coterie::service
