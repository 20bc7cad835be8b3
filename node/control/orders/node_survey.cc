#include "node/control/orders/node_survey.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include "base/limits.h"
#include "base/limits/activity_limits.h"

namespace coterie {

const NodeFacts* answer_from(const FactsByAddress& answers, NodeId node) {
  for (const auto& [address, facts] : answers) {
    if (facts && facts->node == node) return &*facts;
  }
  return nullptr;
}

RingView versions_in(const FactsByAddress& answers) {
  RingView out;
  for (const auto& [address, facts] : answers) {
    if (!facts) continue;
    const MemberMeta meta{.build = facts->build, .features = facts->features};
    out.peers.push_back({.node = facts->node, .meta = meta});
  }
  std::ranges::sort(out.peers, {}, &PeerView::node);
  return out;
}

void NodeSurvey::own_facts(const wire::NodeFacts& question,
                           std::function<void(NodeFacts)> done) const {
  NodeFacts facts = self_;
  facts.standing = seams_.standing();
  if (const auto& epoch = seams_.epochs.newest(); epoch != nullptr) {
    facts.cluster = epoch->cluster();
    facts.epoch = epoch->number();
  }
  auto finish = [this, question, facts = std::move(facts),
                 done = std::move(done)](NodeSizes sizes) {
    NodeFacts whole = facts;
    whole.sizes = std::move(sizes);
    if (question.with_partitions) seams_.complete(whole, question.with_lasting_load);
    done(std::move(whole));
  };
  if (seams_.sizes != nullptr) return seams_.sizes(question.with_partitions, std::move(finish));
  NodeSizes sizes;
  sizes.free_bytes = seams_.files.free_bytes().value_or(0);
  finish(std::move(sizes));
}

void NodeSurvey::answer(BytesView body, const wire::Envelope& envelope,
                        std::function<void(Bytes)> send) const {
  const auto question = wire::decode<wire::NodeFacts>(body);
  if (!question) return send(wire::encode(wire::to_reply(question.error()), envelope));
  if (question->with_activity) {
    return own_activity([this, envelope, send = std::move(send)](const auto& report) {
      wire::NodeFactsReply reply = reply_of(self_);
      reply.standing = seams_.standing();
      if (report) reply.activity = *report;
      send(wire::encode(reply, envelope));
    });
  }
  auto send_facts = [envelope, names = seams_.names.told(question->with_names),
                     send = std::move(send)](const NodeFacts& facts) {
    wire::NodeFactsReply reply = reply_of(facts);
    reply.names = names;
    send(wire::encode(reply, envelope));
  };
  if (question->with_names) return send_facts(self_);
  own_facts(*question, std::move(send_facts));
}

void NodeSurvey::ask(const std::vector<Address>& whom, bool with_partitions,
                     std::function<void(FactsByAddress)> done) const {
  ask(whom, wire::NodeFacts{.with_partitions = with_partitions}, std::move(done));
}

void NodeSurvey::ask_lasting(const std::vector<Address>& whom,
                             std::function<void(FactsByAddress)> done) const {
  ask(whom, wire::NodeFacts{.with_partitions = true, .with_lasting_load = true}, std::move(done));
}

void NodeSurvey::ask(const std::vector<Address>& whom, const wire::NodeFacts& question,
                     std::function<void(FactsByAddress)> done) const {
  struct Asking {
    FactsByAddress facts;
    std::function<void(FactsByAddress)> done;
    std::size_t awaited = 0;

    void settle(const std::string& address, Result<NodeFacts> answer) {
      facts.insert_or_assign(address, std::move(answer));
      if (--awaited == 0) std::exchange(done, nullptr)(std::move(facts));
    }
  };
  // All reply callbacks share this object. The last one to run calls `done`.
  auto all = std::make_shared<Asking>();
  all->done = std::move(done);
  all->awaited = whom.size() + 1;
  const auto make = [question](std::uint64_t id) {
    return wire::encode(question, {.request_id = id});
  };
  const std::string& own = self_.gossip_address;
  for (const Address& address : whom) {
    if (address.text() == own) {
      --all->awaited;
      continue;
    }
    seams_.calls.call(address, make, limits::facts_patience, [this, all, address](auto reply) {
      auto answer = reply ? wire::decode<wire::NodeFactsReply>(reply->body)
                          : Result<wire::NodeFactsReply>(std::unexpected(reply.error()));
      if (answer) {
        seams_.names.take(answer->node, answer->names);
        all->settle(address.text(), facts_of(*std::move(answer), reply->features));
      } else {
        all->settle(address.text(), std::unexpected(std::move(answer.error())));
      }
    });
  }
  own_facts(question, [all, own](NodeFacts facts) { all->settle(own, std::move(facts)); });
}

void NodeSurvey::own_activity(OnActivity done) const {
  if (activity_ != nullptr) return activity_(std::move(done));
  done(fail(ErrorCode::unsupported_version, "this node does not report its activity"));
}

void NodeSurvey::ask_activity(NodeId node, const Address& door, OnActivity done) const {
  const auto make = [](std::uint64_t id) {
    return wire::encode(wire::NodeFacts{.with_activity = true}, {.request_id = id});
  };
  auto take = [node, done = std::move(done)](const Result<Calls::Reply>& reply) {
    if (!reply) return done(std::unexpected(reply.error()));
    const auto facts = wire::decode<wire::NodeFactsReply>(reply->body);
    if (!facts) return done(std::unexpected(facts.error()));
    if (facts->node != node) {
      return done(fail(ErrorCode::unavailable, "another node answers at its address"));
    }
    if (!facts->activity.empty()) return done(std::string(facts->activity));
    done(fail(ErrorCode::unsupported_version,
              "the node runs an older version, which does not report its activity"));
  };
  seams_.calls.call(door, make, limits::activity_patience, std::move(take));
}

void NodeSurvey::ask_newcomer(const Address& door, std::optional<Address> old,
                              std::function<void(FactsByAddress)> done) const {
  std::vector<Address> whom = {door};
  if (old && *old != door) whom.push_back(*std::move(old));
  const auto check = [this, door, whom, done = std::move(done)](std::optional<Silence> why) {
    ask(whom, false, [door, why, done](FactsByAddress facts) {
      auto& answer = facts.at(door.text());
      if (why == Silence::other_key && answer) {
        answer = fail(ErrorCode::refused, words(*why, {door.text()}));
      }
      done(std::move(facts));
    });
  };
  seams_.questions.check_seal(door, limits::facts_patience, check);
}

}  // namespace coterie
