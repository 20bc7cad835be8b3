#include "node/control/control_requests.h"

#include <algorithm>
#include <array>
#include <utility>

#include "node/control/epochs/vote_messages.h"

namespace coterie {

/// One row of the dispatch table: how to handle frames of one kind.
struct ControlRequests::Row {
  wire::Kind kind;
  void (*take)(ControlRequests& self, const Frame& frame);
};

struct ControlRequests::Table {
  /// Handles the reply to a request that this node sent. Calls::on_frame() matches it to the
  /// request.
  static void reply(ControlRequests& self, const Frame& frame) {
    self.parts_.calls.on_frame(frame.connection, frame.header, frame.body);
  }
  static void push_pull(ControlRequests& self, const Frame& frame) {
    self.answer(frame, self.parts_.gossip.answer(frame.body, frame.envelope()));
  }
  static void gossip_keys(ControlRequests& self, const Frame& frame) {
    const Remote asker = self.transport_->remote(frame.connection);
    self.answer_when_stored(frame, self.parts_.keys.answer(asker, frame.body, frame.envelope()));
  }
  static void birth_info(ControlRequests& self, const Frame& frame) {
    self.answer(frame, self.parts_.founding.answer_info(frame.envelope()));
  }
  static void birth_accept(ControlRequests& self, const Frame& frame) {
    self.parts_.founding.accept(frame.body, frame.envelope(), self.later_answer(frame));
  }
  static void epoch_fetch(ControlRequests& self, const Frame& frame) {
    self.answer(frame, self.parts_.fetcher.answer(frame.body, frame.envelope()));
  }
  static void epoch_push(ControlRequests& self, const Frame& frame) {
    self.parts_.pushes.answer(frame.body, frame.envelope(), self.later_answer(frame));
  }
  static void epoch_vote(ControlRequests& self, const Frame& frame) { self.vote(frame); }
  static void change_evidence(ControlRequests& self, const Frame& frame) {
    self.answer(frame, self.parts_.changes.answer(frame.body, frame.envelope()));
  }
  static void life_mark(ControlRequests& self, const Frame& frame) {
    self.answer_when_stored(frame, self.take_mark(frame));
  }
  static void node_facts(ControlRequests& self, const Frame& frame) {
    self.parts_.survey.answer(frame.body, frame.envelope(), self.later_answer(frame));
  }

  static constexpr std::array rows = {
      Row{wire::Kind::push_pull, push_pull},
      Row{wire::Kind::gossip_keys, gossip_keys},
      Row{wire::Kind::birth_info, birth_info},
      Row{wire::Kind::birth_accept, birth_accept},
      Row{wire::Kind::epoch_fetch, epoch_fetch},
      Row{wire::Kind::epoch_push, epoch_push},
      Row{wire::Kind::epoch_prepare, epoch_vote},
      Row{wire::Kind::epoch_accept, epoch_vote},
      Row{wire::Kind::change_evidence, change_evidence},
      Row{wire::Kind::node_facts, node_facts},
      Row{wire::Kind::life_mark, life_mark},
      Row{wire::Kind::error, reply},
      Row{wire::Kind::push_pull_reply, reply},
      Row{wire::Kind::gossip_keys_reply, reply},
      Row{wire::Kind::birth_info_reply, reply},
      Row{wire::Kind::epoch_reply, reply},
      Row{wire::Kind::epoch_push_reply, reply},
      Row{wire::Kind::epoch_vote, reply},
      Row{wire::Kind::change_evidence_reply, reply},
      Row{wire::Kind::node_facts_reply, reply},
      Row{wire::Kind::life_mark_reply, reply},
  };
};

void ControlRequests::on_frame(ConnectionId connection, const wire::FrameHeader& header,
                               BytesView body) {
  const Frame frame{.connection = connection, .header = header, .body = body};
  const auto* const row = std::ranges::find(Table::rows, header.kind, &Row::kind);
  if (row != Table::rows.end()) return row->take(*this, frame);
  answer(frame,
         fail(ErrorCode::invalid_argument, "the gossip port does not accept this kind of request"));
}

void ControlRequests::answer(const Frame& request, Result<Bytes> answer) {
  if (!answer) answer = wire::encode(wire::to_reply(answer.error()), request.envelope());
  // A failure to send is ignored, because the other node asks again if it gets no answer.
  (void)transport_->send(request.connection, *std::move(answer));
}

std::function<void(Result<Bytes>)> ControlRequests::later_answer(const Frame& request) {
  return [this, connection = request.connection, header = request.header](Result<Bytes> reply) {
    answer({.connection = connection, .header = header, .body = {}}, std::move(reply));
  };
}

/// Other nodes also have the keys and marks, so the answer is sent even if the write fails.
void ControlRequests::answer_when_stored(const Frame& request, Result<Bytes> answer) {
  parts_.files.wait([send = later_answer(request), reply = std::move(answer)](
                        const Result<void>&) mutable { send(std::move(reply)); });
}

void ControlRequests::vote(const Frame& request) {
  // If this node's disk was restored from an old snapshot, the node may have forgotten Paxos
  // promises that it made as a voter. So it does not vote until it has checked for such a restore.
  if (!parts_.restore.is_compared()) {
    return answer(request,
                  fail(ErrorCode::unavailable, "this node is still starting; try again later"));
  }
  auto voted = [this, send = later_answer(request),
                envelope = request.envelope()](const Result<paxos::Vote>& cast) {
    parts_.decisions.finish_later();
    parts_.restore.tell_keepers();
    if (!cast) return send(std::unexpected(cast.error()));
    send(encode_vote(*cast, envelope));
  };
  if (request.header.kind == wire::Kind::epoch_prepare) {
    const auto message = decode_prepare(request.body);
    if (!message) return answer(request, std::unexpected(message.error()));
    return parts_.voting.on_prepare(*message, std::move(voted));
  }
  const auto message = decode_accept(request.body);
  if (!message) return answer(request, std::unexpected(message.error()));
  parts_.voting.on_accept(*message, std::move(voted));
}

Result<Bytes> ControlRequests::take_mark(const Frame& request) {
  const auto told = wire::decode<wire::LifeMark>(request.body);
  if (!told) return std::unexpected(told.error());
  const auto& epoch = parts_.epochs.newest();
  wire::LifeMarkReply reply{
      .known = std::nullopt,
      .epoch = epoch == nullptr ? EpochNumber{} : epoch->number(),
      .has_accepted = parts_.voting.is_undecided(),
      .may_vote = parts_.restore.is_compared() && parts_.voting.may_vote().has_value()};
  const bool is_member = epoch != nullptr && epoch->member(told->node) != nullptr;
  if (is_member) reply.known = parts_.keeper.take(*told);
  return wire::encode(reply, request.envelope());
}

}  // namespace coterie
