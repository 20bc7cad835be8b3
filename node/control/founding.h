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
#include "node/control/birth.h"
#include "node/control/calls.h"
#include "node/control/door_questions.h"
#include "node/control/epoch_log.h"

namespace coterie {

/// Makes the first epoch of a new cluster together with the other nodes. It does the I/O for the
/// class Birth: it sends the questions, stores the proposal and answers the other nodes.
class Founding {
 public:
  struct Seams {
    Timers& timers;
    FileSystem& files;
    Log& log;
    Calls& calls;
    const EpochLog& epochs;
    const DoorQuestions& questions;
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

  /// Reads the proposal for the first epoch that an earlier run stored. Errors: those of
  /// decode_epoch(), io.
  [[nodiscard]] Result<void> open();
  /// Starts to form the cluster. Repeats the requests to the other initial members until there is
  /// an epoch.
  void begin();
  /// Returns a text for operators that says why the cluster has not formed yet, with one line for
  /// each member.
  [[nodiscard]] std::vector<std::string> blockers() const { return birth_.blockers(); }

  /// Answers a BirthInfo request. The node that proposes the first epoch sends it to learn this
  /// node's id, address and settings, and whether it is empty.
  [[nodiscard]] Bytes answer_info(const wire::Envelope& envelope) const;
  /// Takes the first epoch from the proposer, and answers that it is stored.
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
