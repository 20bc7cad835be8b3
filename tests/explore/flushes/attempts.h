#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "node/registers/calls.h"
#include "tests/explore/flushes/history.h"
#include "tests/explore/flushes/step.h"

namespace coterie::explore::flushes {

/// The registers A and B, their coordinators and the RPCs between them. A round is one step, and
/// so is the flush, because `Rounds` shows that no round outlasts a flush. Once, a coordinator may
/// fail to learn that its change was chosen.
class Attempts {
 public:
  explicit Attempts(const std::vector<std::string>& calls);

  [[nodiscard]] std::vector<Step> actions() const;
  void perform(const Step& step);
  [[nodiscard]] Bytes fingerprint() const;
  /// If nothing more can happen, each call must have an answer.
  [[nodiscard]] std::string violation() const;

 private:
  struct Message {
    std::size_t from = 0;
    registers::Rpc rpc;
    registers::RequestNumber request = 0;  // 0 until the RPC arrives
    std::optional<Bytes> answer = {};
  };

  void run_round(std::size_t at, bool seems_lost);
  void collect_rpcs(std::size_t at);

  const std::vector<std::string>* calls_;
  std::array<Bytes, 2> records_;
  std::vector<registers::Calls> coordinators_;
  std::vector<Message> messages_;
  History history_;
  std::size_t answers_ = 0;
  bool has_lost_round_ = false;
};

}  // namespace coterie::explore::flushes
