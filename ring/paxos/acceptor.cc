#include "ring/paxos/acceptor.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/planted.h"
#include "ring/succession.h"

namespace coterie::paxos {

Acceptor::Acceptor(NodeId self, Value newest, AcceptorState kept)
    : self_(self), newest_(std::move(newest)), state_(std::move(kept)) {
  check(newest_ != nullptr, "an acceptor knows an epoch");
  const auto open = slot_after(*newest_).number;
  if (state_.slot != open) state_ = {.slot = open};
}

Result<Vote> Acceptor::judge(const Slot& slot) const {
  if (slot.number <= newest_->number()) {
    return Vote{.verdict = Verdict::decided, .epoch = newest_};
  }
  const Slot open = slot_after(*newest_);
  if (slot.number != open.number) return Vote{.verdict = Verdict::behind};
  if (slot.base_hash != open.base_hash) {
    return fail(ErrorCode::refused,
                "this node and the proposer have different epochs with the same number, so they do "
                "not belong to the same cluster history");
  }
  if (!std::ranges::binary_search(newest_->voters(), self_)) {
    return fail(ErrorCode::refused, "this node is not a voter in the newest epoch");
  }
  return Vote{.verdict = Verdict::granted};
}

Result<Acceptor::Answer> Acceptor::on_prepare(const Prepare& message) {
  auto vote = judge(message.slot);
  if (!vote) return std::unexpected(std::move(vote.error()));
  if (vote->verdict != Verdict::granted) return Answer{.vote = *std::move(vote)};
  const bool is_higher = message.ballot > state_.promised ||
                         (is_planted("promise twice") && message.ballot == state_.promised);
  if (!is_higher) {
    return Answer{.vote = {.verdict = Verdict::outbid, .promised = state_.promised}};
  }
  state_.promised = message.ballot;
  return Answer{.vote = {.verdict = Verdict::granted,
                         .promised = state_.promised,
                         .accepted = state_.accepted,
                         .epoch = state_.value},
                .must_keep = !is_planted("forgetful acceptor")};
}

Result<Acceptor::Answer> Acceptor::on_accept(const Accept& message) {
  check(message.value != nullptr, "what is to be accepted is there");
  auto vote = judge(message.slot);
  if (!vote) return std::unexpected(std::move(vote.error()));
  if (vote->verdict != Verdict::granted) return Answer{.vote = *std::move(vote)};
  if (message.ballot < state_.promised) {
    return Answer{.vote = {.verdict = Verdict::outbid, .promised = state_.promised}};
  }
  if (auto fine = check_succession(*newest_, *message.value); !fine) {
    return std::unexpected(std::move(fine.error()));
  }
  const bool is_new = state_.accepted != message.ballot;
  state_.promised = message.ballot;
  if (is_new) {
    state_.accepted = message.ballot;
    state_.value = message.value;
  }
  // If this ballot was accepted before, the acceptance is already on disk and need not be saved
  // again.
  return Answer{.vote = {.verdict = Verdict::granted, .promised = state_.promised},
                .must_keep = is_new && !is_planted("forgotten acceptance")};
}

void Acceptor::on_decided(Value epoch) {
  check(epoch != nullptr, "what was decided is there");
  if (epoch->number() <= newest_->number()) return;
  newest_ = std::move(epoch);
  state_ = {.slot = slot_after(*newest_).number};
}

}  // namespace coterie::paxos
