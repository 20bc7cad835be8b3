#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/env/alarm.h"
#include "base/env/timers.h"
#include "base/error.h"
#include "base/log.h"
#include "base/wire/codec.h"
#include "node/common/file_jobs.h"
#include "node/control/epochs/birth.h"
#include "node/control/epochs/epoch_log.h"
#include "node/control/members/calls.h"
#include "node/control/members/tcp_probes.h"

namespace coterie {

/// The file that holds the text of Founding::mistake().
inline constexpr const char* mistake_path = "founded-twice";

/// Forms a new cluster by agreeing with the other nodes on its first epoch. The class Birth makes
/// the decisions. This class does the I/O: it exchanges the messages and stores the proposed epoch.
///
/// An empty node cannot tell whether it is new or has lost its disk. Only the members of its old
/// cluster can tell it (AddressClaims). So it listens for a moment before it founds a cluster. If
/// it hears of the old cluster only afterwards, it stops serving.
class Founding {
 public:
  struct Seams {
    Timers& timers;
    FileJobs& files;
    Log& log;
    Calls& calls;
    const EpochLog& epochs;
    const TcpProbes& questions;
    /// Returns true if this node may become one of the first members of a new cluster.
    std::function<bool()> is_empty;
    /// Stores an epoch and makes it the newest one.
    EpochLog::Adopt adopt;
    /// Called before each round of requests to the other initial members.
    std::function<void()> on_round;
    /// Called with an epoch without this node that was shown to it while it has no epoch.
    std::function<void(const std::shared_ptr<const Epoch>&)> on_foreign;
    /// Called when mistake() has been set.
    std::function<void()> on_mistake;
  };
  Founding(Seams seams, Birth birth) : seams_(std::move(seams)), birth_(std::move(birth)) {}

  /// Loads the proposed first epoch or the mistake(), if one was stored before a restart. Errors:
  /// those of decode_epoch(), io.
  [[nodiscard]] Result<void> open();
  /// Starts forming the cluster. Keeps contacting the other initial members until the first epoch
  /// exists.
  void begin();
  /// Explains to operators why the cluster has not formed yet, with one line per member.
  [[nodiscard]] std::vector<std::string> blockers() const;

  /// Notes a sign that some cluster expects a member at this address. The node then listens longer.
  void note_contact() { has_contact_ = true; }
  /// Notes the epoch of a cluster to which this node does not belong.
  void note_foreign(const Epoch& epoch);
  /// Returns true if this node founds no cluster, because an older one has a member at its address.
  [[nodiscard]] bool is_held() const { return is_held_; }
  /// If this node's cluster was founded at the addresses of an older one, returns what the operator
  /// must do. The node must not serve then.
  [[nodiscard]] const std::optional<std::string>& mistake() const { return mistake_; }

  /// Answers a BirthInfo request. The proposer of the first epoch sends this request to learn this
  /// node's id, address and settings, and whether this node may become a member of a new cluster.
  [[nodiscard]] Bytes answer_info(const wire::Envelope& envelope) const;
  /// Stores the first epoch that the proposing node has sent, and sends the acknowledgement. The
  /// epoch of another cluster is refused, but this node takes note of it.
  void accept(BytesView body, const wire::Envelope& envelope,
              std::function<void(Result<Bytes>)> send);

 private:
  [[nodiscard]] bool is_listening() const;
  void note_mistake(const Epoch& older);
  void ask(const Birth::Question& question);
  void ask_info(const Address& to);
  void ask_to_accept(const Address& to);
  [[nodiscard]] Result<void> check_first(const std::shared_ptr<const Epoch>& epoch);

  Seams seams_;
  Birth birth_;
  Alarm alarm_{seams_.timers, [this] {
                 ++rounds_;
                 begin();
               }};
  unsigned rounds_ = 0;
  bool has_contact_ = false;
  bool is_held_ = false;
  bool is_keeping_proposal_ = false;
  std::optional<std::string> mistake_;
};

}  // namespace coterie
