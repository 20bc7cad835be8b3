#include "node/control/members/address_correction.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <utility>

#include "base/backoff.h"
#include "ring/transition/entries.h"

namespace coterie {
namespace {

constexpr Backoff correction_backoff{std::chrono::seconds(3), std::chrono::seconds(96)};

}  // namespace

void AddressCorrection::start() {
  not_before_ = seams_.clock.now() + correction_backoff.least;
}

void AddressCorrection::look() {
  const Instant now = seams_.clock.now();
  if (now < not_before_) return;
  if (seams_.members.epoch()->member(seams_.members.self())->address == address_) return;
  // Several nodes may get new addresses at once. A random pause keeps them from proposing their
  // epochs at the same time.
  const Duration pause = correction_backoff.doubled(failures_);
  not_before_ = now + pause + Duration(random_.below(static_cast<std::uint64_t>(pause.count())));
  propose();
}

void AddressCorrection::propose() {
  EpochContents next = transition::following(*seams_.members.epoch());
  std::ranges::find(next.members, seams_.members.self(), &Member::id)->address = address_;
  auto made = Epoch::make(std::move(next));
  if (!made) return seams_.log.warn("cluster", made.error().message);
  const bool is_first = failures_ == 0;
  if (is_first) {
    seams_.log.info("cluster", "this node tells the cluster its new address, " + address_);
  }
  const auto done = [this, is_first](const Result<void>& decided) {
    failures_ = decided ? 0 : failures_ + 1;
    if (decided || !is_first) return;
    seams_.log.info(
        "cluster",
        "the cluster has not stored this node's new address yet, and the node tries again: " +
            decided.error().message);
  };
  seams_.decisions.propose(std::make_shared<const Epoch>(*std::move(made)), done);
}

}  // namespace coterie
