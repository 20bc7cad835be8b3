#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "node/registers/ballot_names.h"
#include "node/registers/proposer.h"
#include "node/replica/partition_copy.h"
#include "tests/explore/flushes/history.h"
#include "tests/explore/flushes/step.h"

namespace coterie::explore::flushes {

/// The three owners of register A, which learn of the two epochs of a flush at any time. Each also
/// coordinates, and node 0 has changed the register last. A request may arrive at any time or
/// never, and its answer arrives at once. Proposers and votes are the production code.
class Rounds {
 public:
  struct Scope {
    std::vector<std::string> calls;  ///< see History
    std::vector<std::size_t> nodes;  ///< the coordinator of each call
    std::size_t rounds = 2;          ///< of each coordinator
    std::size_t confirmations = 2;   ///< how many nodes must confirm the flush
    bool has_copy = false;           ///< node 1 may once take the register of node 0
  };
  explicit Rounds(const Scope& scope);

  [[nodiscard]] std::vector<Step> actions() const;
  void perform(const Step& step);
  [[nodiscard]] Bytes fingerprint() const;
  [[nodiscard]] std::string violation() const { return history_.violation() + needless_doubt_; }

 private:
  struct Node {
    Bytes record;
    registers::Proposer proposer;
    registers::BallotNames names;
    std::uint64_t step = 0;
    std::size_t rounds = 0;
    std::size_t order = 0;  // counts the proposer's requests, so that old answers are dropped
  };
  struct Request {
    std::size_t from = 0;
    std::size_t to = 0;
    std::size_t order = 0;
    std::uint64_t step = 0;
    registers::Orders orders;
  };

  void begin_round(std::size_t at);
  void follow(std::size_t at, const registers::Orders& orders);
  void deliver(const Request& request);
  void commit();

  const Scope* scope_;
  replica::PartitionCopy copy_;
  std::vector<Node> nodes_;
  std::vector<Request> requests_;
  History history_;
  std::uint64_t step_ = 0;  // of the newest epoch
  std::uint64_t flushes_ = 0;
  unsigned missed_ = 0;  // a bit for each node that has missed the flush
  bool has_copied_ = false;
  std::string needless_doubt_;
};

}  // namespace coterie::explore::flushes
