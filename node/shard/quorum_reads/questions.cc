#include "node/shard/quorum_reads/questions.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/limits.h"
#include "base/spare_buffers.h"
#include "base/wire/stretched.h"
#include "node/replica/register_votes.h"
#include "node/shard/quorum_reads/limits.h"

namespace coterie::quorum_reads {
namespace {

using Vote = registers::QuorumRead::Vote;

}  // namespace

Questions::Questions(const Parts& parts, Listener listener)
    : parts_(parts),
      listener_(std::move(listener)),
      own_(parts_.run, parts_.store, parts_.replicas) {
  parts_.calls.serve(wire::Kind::glance, std::bind_front(&Questions::answer_sibling, this));
}

void Questions::ask(const PeerLinks::Target& owner, const Ticket& ticket,
                    const wire::ReplicaRead& question) {
  if (owner.node == parts_.self && owner.shard == parts_.shard) return ask_self(ticket, question);
  auto open = std::ranges::find_if(unsent_, [&owner](const Message& each) {
    return each.to == owner && each.asked.size() < wire::Glance::questions_most;
  });
  if (open == unsent_.end()) open = unsent_.insert(open, {.to = owner, .heard = heard_[owner]});
  open->asked.push_back({ticket, !question.digest_only});
  open->glance.questions.push_back(question);
}

/// Votes from this shard's own copy. Another shard adds a log position to its vote, because its
/// copy may have changed after the quorum read began. This copy is read at the moment when the
/// quorum read begins, so its vote needs no position.
void Questions::ask_self(const Ticket& ticket, const wire::ReplicaRead& question) {
  auto copy = own_.read(question);
  if (!copy) return listener_.on_vote(ticket, nullptr);
  const LogPosition position = copy->rests.position;
  const bool is_durable = parts_.gate.is_durable(position, Durability::commit);
  if (copy->record.size() > limits::quorum_read_record_bytes &&
      (ticket.subject != 0 || !is_durable)) {
    const Vote large{.digest = copy->digest, .is_too_large = true};
    return listener_.on_vote(ticket, &large);
  }
  const auto vote = [this, ticket](const CopyRead& read) {
    const Vote own{.digest = read.digest,
                   .record = read.record,
                   .floor = replica::register_floor(read.rests.generation)};
    listener_.on_vote(ticket, &own);
  };
  if (is_durable) {
    vote(*copy);
    return give_back(std::move(copy->record));
  }
  parts_.gate.call(position, lifeline_.guard([this, vote, read = *std::move(copy)] {
    vote(read);
    listener_.after_votes();
  }));
}

void Questions::send() {
  for (Message& each : std::exchange(unsent_, {})) {
    Bytes frame = wire::encode(std::exchange(each.glance, {}), {});
    const auto message = std::make_shared<const Message>(std::move(each));
    if (transmit(message, std::move(frame))) continue;
    for (const Asked& asked : message->asked) listener_.on_vote(asked.ticket, nullptr);
  }
}

bool Questions::transmit(const std::shared_ptr<const Message>& message, Bytes frame) {
  const bool is_remote = message->to.node != parts_.self;
  if (is_remote && in_flight_ >= limits::quorum_read_messages) return false;
  auto done = [this, message, is_remote](const Result<BytesView>& body) {
    if (is_remote) --in_flight_;
    on_reply(*message, body);
  };
  const bool is_sent =
      parts_.calls.ask_frame(message->to, std::move(frame), stretched(limits::register_patience),
                             lifeline_.guard(std::move(done)));
  if (is_sent && is_remote) ++in_flight_;
  return is_sent;
}

/// Answers another shard of this node. The requests of other nodes go to PeerRequests.
void Questions::answer_sibling(BytesView body, ShardCalls::Reply reply) {
  const auto asked = wire::decode<wire::Glance>(body).value_or(wire::Glance());
  const OwnVotes::Reply votes = own_.answer(asked, {}, false);
  // The body gets a buffer of its own, which has the alignment that wire::decode() needs.
  parts_.gate.call(votes.rests_on, [send = std::move(reply),
                                    bytes = votes.frame.substr(wire::header_bytes)]() mutable {
    send({.bytes = std::move(bytes)});
  });
}

void Questions::on_reply(const Message& message, const Result<BytesView>& body) {
  wire::GlanceReply reply;
  if (body) reply = wire::decode<wire::GlanceReply>(*body).value_or(wire::GlanceReply());
  if (reply.votes.size() == message.asked.size()) {
    heard_[message.to] = registers::LogMark{reply.run, reply.position};
  } else {
    reply.votes.assign(message.asked.size(), {});
  }
  for (std::size_t i = 0; i < message.asked.size(); ++i) {
    const wire::GlanceReply::Vote& given = reply.votes[i];
    const bool has_record = message.asked[i].wants_record && !given.is_too_large;
    const Vote vote{.digest = given.digest,
                    .record = has_record ? std::optional(given.record) : std::nullopt,
                    .is_too_large = given.is_too_large,
                    .floor = replica::register_floor(given.generation),
                    .changed = {reply.run, given.changed},
                    .heard = message.heard};
    listener_.on_vote(message.asked[i].ticket, given.is_given ? &vote : nullptr);
  }
  listener_.after_votes();
}

}  // namespace coterie::quorum_reads
