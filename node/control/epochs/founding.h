#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/env/file.h"
#include "base/env/timers.h"
#include "base/error.h"
#include "base/log.h"
#include "base/wire/codec.h"
#include "node/control/epochs/birth.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/members/calls.h"
#include "node/control/members/tcp_probes.h"

namespace coterie {

/// Forms a new cluster by agreeing with the other nodes on its first epoch. The class Birth makes
/// the decisions. This class does the I/O: it exchanges the messages and stores the proposed epoch.
class Founding {
 public:
  struct Seams {
    Timers& timers;
    FileSystem& files;
    Log& log;
    Calls& calls;
    const EpochLog& epochs;
    const TcpProbes& questions;
    /// Returns true if this node may become one of the first members of a new cluster.
    std::function<bool()> is_empty;
    /// Stores an epoch and makes it the newest one.
    std::function<void(const std::shared_ptr<const Epoch>&)> adopt;
    /// Called before each round of requests to the other initial members.
    std::function<void()> on_round;
  };
  Founding(Seams seams, Birth birth) : seams_(std::move(seams)), birth_(std::move(birth)) {}
  Founding(const Founding&) = delete;
  Founding& operator=(const Founding&) = delete;
  ~Founding() { seams_.timers.cancel(timer_); }

  /// Loads the proposed first epoch, if one was stored before a restart. Errors: those of
  /// decode_epoch(), io.
  [[nodiscard]] Result<void> open();
  /// Starts forming the cluster. Keeps contacting the other initial members until the first epoch
  /// exists.
  void begin();
  /// Explains to operators why the cluster has not formed yet, with one line per member.
  [[nodiscard]] std::vector<std::string> blockers() const { return birth_.blockers(); }

  /// Answers a BirthInfo request. The proposer of the first epoch sends this request to learn this
  /// node's id, address and settings, and whether this node may become a member of a new cluster.
  [[nodiscard]] Bytes answer_info(const wire::Envelope& envelope) const;
  /// Stores the first epoch that the proposing node has sent, and returns the acknowledgement.
  [[nodiscard]] Result<Bytes> accept(BytesView body, const wire::Envelope& envelope);

 private:
  void ask(const Birth::Question& question);
  void ask_info(const Address& to);
  void ask_to_accept(const Address& to);
  [[nodiscard]] Result<void> take_first(Epoch epoch);

  Seams seams_;
  Birth birth_;
  TimerId timer_;
};

}  // namespace coterie
