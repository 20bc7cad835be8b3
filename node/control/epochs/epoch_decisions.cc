#include "node/control/epochs/epoch_decisions.h"

#include <utility>

#include "base/limits.h"
#include "ring/feeds.h"
#include "ring/succession.h"

namespace coterie {

void EpochDecisions::propose(std::shared_ptr<const Epoch> next, Decided done) {
  const auto& newest = seams_.members.epoch();
  if (newest == nullptr) {
    done(fail(ErrorCode::unavailable,
              "this node does not belong to a cluster yet; try again later"));
    return;
  }
  if (!seams_.restore.is_compared() || seams_.restore.restored()) {
    done(fail(ErrorCode::unavailable, "this node is still starting; try again later"));
    return;
  }
  if (has_feeds(newest->buckets()) || has_feeds(next->buckets())) {
    EpochContents contents = next->contents();
    carry_feeds(newest->contents(), contents);
    auto completed = Epoch::make(std::move(contents));
    if (!completed) return done(std::unexpected(std::move(completed).error()));
    next = std::make_shared<const Epoch>(*std::move(completed));
  }
  if (auto fine = check_succession(*newest, *next); !fine) {
    done(std::move(fine));
    return;
  }
  if (is_busy()) {
    done(fail(
        ErrorCode::refused,
        "this node is already proposing another change of the ring; try again when it has ended"));
    return;
  }
  decide(std::move(next), std::move(done));
}

void EpochDecisions::decide(std::shared_ptr<const Epoch> next, Decided done) {
  auto ended = [this, done = std::move(done)](Proposal::Outcome outcome) mutable {
    if (outcome.decided != nullptr) seams_.learn(outcome.decided);
    finish_later();
    done(std::move(outcome.result));
  };
  proposal_ = std::make_shared<Proposal>(
      Proposal::Environment{
          .timers = seams_.timers, .calls = seams_.calls, .voting = seams_.voting},
      Proposal::Options{
          .self = seams_.members.self(),
          .base = seams_.members.epoch(),
          .own = std::move(next),
          .address_of = [this](NodeId node) { return seams_.members.address_of(node); }},
      random_.fork(), std::move(ended));
  proposal_->start();
}

void EpochDecisions::finish_later() {
  if (finish_timer_ != TimerId{} || !seams_.voting.is_undecided()) return;
  const Duration least = limits::epoch_finish_after;
  const auto more = random_.below(static_cast<std::uint64_t>(least.count()));
  finish_timer_ = seams_.timers.start(least + Duration{more}, [this] {
    finish_timer_ = {};
    if (!seams_.voting.is_undecided()) return;
    if (!seams_.restore.is_compared() || is_busy()) {
      finish_later();
      return;
    }
    decide(nullptr, [this](const Result<void>& result) {
      if (!result) seams_.log.warn("epochs", result.error().message);
    });
  });
}

}  // namespace coterie
