#include "node/control/epochs/epoch_decisions.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/backoff.h"
#include "base/limits.h"
#include "node/control/epochs/vote_messages.h"
#include "ring/feeds.h"
#include "ring/succession.h"

namespace coterie {
namespace {

std::string text(EpochNumber number) {
  return std::to_string(number.lineage) + "." + std::to_string(number.number);
}

}  // namespace

Proposal::Proposal(Environment environment, Options options, Random random, Done done)
    : env_(environment),
      options_(std::move(options)),
      random_(random),
      done_(std::move(done)),
      proposer_({.self = options_.self, .base = options_.base, .own = options_.own}),
      silent_(proposer_.voters().begin(), proposer_.voters().end()),
      pause_(env_.timers,
             [this] {
               if (!is_over() && proposer_.phase() == paxos::Proposer::Phase::idle) begin_round();
             }),
      deadline_(env_.timers,
                [this] { end({.decided = nullptr, .result = std::unexpected(why_undecided())}); }) {
}

void Proposal::start() {
  deadline_.start(limits::epoch_decision_most);
  begin_round();
}

void Proposal::begin_round() {
  const paxos::Prepare message = proposer_.begin();
  const auto ballot = message.ballot;
  for (const NodeId voter : proposer_.voters()) {
    if (voter == options_.self) continue;
    const auto make = [&message](std::uint64_t id) {
      return encode_prepare(message, {.request_id = id});
    };
    ask(voter, make, [this, voter, ballot](Result<paxos::Vote> vote) {
      on_promise(voter, ballot, std::move(vote));
    });
  }
  // This node votes last, because its vote may end the proposal at once.
  if (std::ranges::binary_search(proposer_.voters(), options_.self)) {
    env_.voting.on_prepare(message, own_vote(ballot, &Proposal::on_promise));
  }
}

void Proposal::ask_acceptances(const paxos::Accept& message) {
  const auto ballot = message.ballot;
  for (const NodeId voter : proposer_.voters()) {
    if (voter == options_.self) continue;
    const auto make = [&message](std::uint64_t id) {
      return encode_accept(message, {.request_id = id});
    };
    ask(voter, make, [this, voter, ballot](Result<paxos::Vote> vote) {
      on_accepted(voter, ballot, std::move(vote));
    });
  }
  if (std::ranges::binary_search(proposer_.voters(), options_.self)) {
    env_.voting.on_accept(message, own_vote(ballot, &Proposal::on_accepted));
  }
}

Voting::Voted Proposal::own_vote(const paxos::Ballot& ballot, TakeVote take) {
  return [weak = weak_from_this(), ballot, take](Result<paxos::Vote> vote) {
    const auto alive = weak.lock();
    if (alive == nullptr || alive->is_over()) return;
    ((*alive).*take)(alive->options_.self, ballot, std::move(vote));
  };
}

void Proposal::ask(NodeId voter, const Calls::MakeFrame& make,
                   std::move_only_function<void(Result<paxos::Vote>)> then) {
  const auto address = options_.address_of(voter);
  if (!address) {
    then(fail(ErrorCode::unavailable, "its address is unknown"));
    return;
  }
  env_.calls.call(*address, make, limits::epoch_vote_patience,
                  [weak = weak_from_this(), voter, then = std::move(then)](auto reply) mutable {
                    const auto alive = weak.lock();
                    if (alive == nullptr || alive->is_over()) return;
                    if (reply && reply->from != voter) {
                      reply = fail(ErrorCode::unavailable, "another node runs at its address");
                    }
                    then(reply ? decode_vote(reply->body)
                               : Result<paxos::Vote>(std::unexpected(std::move(reply.error()))));
                  });
}

void Proposal::note(NodeId voter, const Result<paxos::Vote>& vote) {
  if (vote) {
    silent_.erase(voter);
  } else {
    silent_.insert(voter);
    // Keep one voter's error to report if the proposal fails. Prefer a refusal, which is more
    // informative than a timeout.
    const bool is_said = vote.error().code == ErrorCode::refused;
    if (!is_said && has_refused_) return;
    has_refused_ = is_said;
    last_refusal_ = short_name(voter) + ": " + vote.error().message;
  }
}

void Proposal::on_promise(NodeId voter, const paxos::Ballot& ballot, Result<paxos::Vote> vote) {
  note(voter, vote);
  if (!vote) {
    proposer_.on_failed(voter, ballot);
  } else if (const auto accept = proposer_.on_promise(voter, ballot, *vote)) {
    ask_acceptances(*accept);
    return;
  }
  further();
}

void Proposal::on_accepted(NodeId voter, const paxos::Ballot& ballot, Result<paxos::Vote> vote) {
  note(voter, vote);
  if (vote) {
    proposer_.on_accepted(voter, ballot, *vote);
  } else {
    proposer_.on_failed(voter, ballot);
  }
  further();
}

void Proposal::further() {
  if (is_over()) return;
  switch (proposer_.phase()) {
    case paxos::Proposer::Phase::decided: {
      const auto decided = proposer_.decided();
      end({.decided = decided, .result = judge(*decided)});
      break;
    }
    case paxos::Proposer::Phase::nothing:
      end({.decided = nullptr, .result = {}});
      break;
    case paxos::Proposer::Phase::idle:
      pause();
      break;
    case paxos::Proposer::Phase::preparing:
    case paxos::Proposer::Phase::accepting:
      break;
  }
}

/// Waits a random time before the next voting round. With a fixed delay, two proposers could keep
/// interrupting each other forever.
void Proposal::pause() {
  if (pause_.is_running()) return;
  constexpr Backoff backoff{limits::epoch_round_pause_least, limits::epoch_round_pause_most};
  const Duration longest = backoff.doubled(lost_rounds_++);
  const auto wait = Duration{1 + random_.below(static_cast<std::uint64_t>(longest.count()))};
  pause_.start(wait);
}

void Proposal::end(Outcome outcome) {
  if (is_over()) return;
  pause_.cancel();
  deadline_.cancel();
  std::exchange(done_, nullptr)(std::move(outcome));
}

Result<void> Proposal::judge(const Epoch& decided) const {
  if (options_.own == nullptr || decided == *options_.own) return {};
  if (decided.number() == proposer_.slot().number) {
    return fail(ErrorCode::refused, "epoch " + text(decided.number()) +
                                        " was decided with another change, so this change was not "
                                        "made; check the ring and run `plan` again");
  }
  const std::string moved_on = "the ring has changed to epoch " + text(decided.number());
  if (!proposer_.may_win()) {
    return fail(ErrorCode::refused, moved_on + ", and this change was not made; run `plan` again");
  }
  return fail(ErrorCode::unknown_outcome,
              moved_on + "; check whether it contains this change before you run `plan` again");
}

Error Proposal::why_undecided() const {
  const auto voters = proposer_.voters().size();
  std::string words;
  if (voters - silent_.size() <= voters / 2) {
    words = std::to_string(silent_.size()) + " of the " + std::to_string(voters) +
            " voters do not answer (";
    for (const NodeId voter : silent_) {
      words += (voter == *silent_.begin() ? "" : ", ") + short_name(voter);
    }
    words +=
        "), and the ring cannot be changed without a majority of them; start them again, then try "
        "again";
    if (!last_refusal_.empty()) words += "; the last answer was: " + last_refusal_;
  } else {
    words =
        "other nodes try to change the ring at the same time, and no change was decided; try again";
  }
  if (!proposer_.may_win()) return {.code = ErrorCode::unavailable, .message = std::move(words)};
  return {
      .code = ErrorCode::unknown_outcome,
      .message = "the change may still be made, so check the ring before you try again; " + words};
}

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

bool EpochDecisions::is_busy() const {
  return proposal_ != nullptr &&
         (!proposal_->is_over() || storing_ > seams_.members.epoch()->number());
}

void EpochDecisions::decide(std::shared_ptr<const Epoch> next, Decided done) {
  auto ended = [this, done = std::move(done)](Proposal::Outcome outcome) mutable {
    const EpochNumber number =
        outcome.decided != nullptr ? outcome.decided->number() : EpochNumber{};
    auto answer = [this, number, then = std::move(done),
                   result = std::move(outcome.result)]() mutable {
      if (storing_ == number) storing_ = {};
      finish_later();
      then(std::move(result));
    };
    if (outcome.decided == nullptr) return answer();
    storing_ = number;
    seams_.learn(outcome.decided, std::move(answer));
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
  if (finish_alarm_.is_running() || !seams_.voting.is_undecided()) return;
  const Duration least = limits::epoch_finish_after;
  const auto more = random_.below(static_cast<std::uint64_t>(least.count()));
  finish_alarm_.start(least + Duration{more});
}

void EpochDecisions::finish() {
  if (!seams_.voting.is_undecided()) return;
  if (!seams_.restore.is_compared() || is_busy()) return finish_later();
  decide(nullptr, [this](const Result<void>& result) {
    if (!result) seams_.log.warn("epochs", result.error().message);
  });
}

}  // namespace coterie
