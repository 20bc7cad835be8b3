#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/lifeline.h"
#include "node/peers/shard_calls.h"
#include "node/registers/quorum_read.h"
#include "node/shard/copies/durable_gate.h"
#include "node/shard/quorum_reads/own_votes.h"

namespace coterie::quorum_reads {

/// Takes the questions of one shard's quorum reads to the owners, and brings back their votes. All
/// questions of a turn to one shard share a message, which the protocol calls a Glance. Used by the
/// shard's thread.
class Questions {
 public:
  /// Says for which quorum read, register and owner a vote is meant.
  struct Ticket {
    std::uint64_t quorum_read = 0;
    std::size_t subject = 0;
    std::size_t place = 0;
    NodeId node;
  };
  struct Parts {
    NodeId self;
    RunId run;
    ShardIndex shard;
    const Store& store;
    LocalReplicas& replicas;
    DurableGate& gate;
    ShardCalls& calls;
  };
  struct Listener {
    /// The vote is null if the owner has refused, or cannot be asked. A vote may also never come.
    std::function<void(const Ticket&, const registers::QuorumRead::Vote*)> on_vote;
    /// Called after on_vote has got all votes of a reply, or a vote that waited for the disk. It is
    /// not called for the votes that ask() and send() deliver themselves.
    std::function<void()> after_votes;
  };

  Questions(const Parts& parts, Listener listener);

  /// The question's key must stay valid until send(). This shard's own copy is read at once.
  void ask(const PeerLinks::Target& owner, const Ticket& ticket, const wire::ReplicaRead& question);
  void send();
  void forget_positions() { heard_.clear(); }
  [[nodiscard]] OwnVotes& own_votes() { return own_; }

 private:
  struct Asked {
    Ticket ticket;
    bool wants_record = false;
  };
  struct Message {
    PeerLinks::Target to;
    wire::Glance glance = {};
    std::vector<Asked> asked = {};
    registers::LogMark heard = {};
  };

  void ask_self(const Ticket& ticket, const wire::ReplicaRead& question);
  [[nodiscard]] bool transmit(const std::shared_ptr<const Message>& message, Bytes frame);
  void answer_sibling(BytesView body, ShardCalls::Reply reply);
  void on_reply(const Message& message, const Result<BytesView>& body);

  Parts parts_;
  Listener listener_;
  OwnVotes own_;
  std::vector<Message> unsent_;
  std::map<PeerLinks::Target, registers::LogMark> heard_;  // from each shard's last reply
  std::size_t in_flight_ = 0;                              // the messages to other nodes
  Lifeline lifeline_;
};

}  // namespace coterie::quorum_reads
