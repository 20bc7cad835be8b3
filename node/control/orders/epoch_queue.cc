#include "node/control/orders/epoch_queue.h"

#include <chrono>
#include <memory>
#include <utility>

#include "base/limits.h"
#include "ring/transition/entries.h"

namespace coterie {
namespace {

constexpr auto step_pause = std::chrono::milliseconds(100);

}  // namespace

void EpochQueue::when_free(std::move_only_function<void()> then) {
  waiting_.push_back(
      {.until = seams_.clock.now() + limits::epoch_decision_most, .then = std::move(then)});
  if (waiting_.size() == 1) serve();
}

void EpochQueue::serve() {
  while (!waiting_.empty()) {
    if (seams_.decisions.is_busy() && seams_.clock.now() < waiting_.front().until)
      return alarm_.start(step_pause);
    // The order stays in the queue while it runs, so that other orders wait for it.
    waiting_.front().then();
    waiting_.pop_front();
  }
}

void EpochQueue::propose(MakeEntry make, Decided done) {
  when_free([this, make = std::move(make), done = std::move(done)]() mutable {
    const auto& newest = seams_.members.epoch();
    EpochContents next = transition::following(*newest);
    if (auto fine = make(next); !fine) return done(std::move(fine));
    auto made = Epoch::make(std::move(next));
    if (!made) return done(std::unexpected(std::move(made.error())));
    const auto base = newest->number();
    seams_.decisions.propose(
        std::make_shared<const Epoch>(*std::move(made)),
        [this, base, make = std::move(make), done = std::move(done)](Result<void> result) mutable {
          const bool was_late = !result && result.error().code == ErrorCode::refused &&
                                seams_.members.epoch()->number() > base;
          if (was_late) return propose(std::move(make), std::move(done));
          done(std::move(result));
        });
  });
}

}  // namespace coterie
