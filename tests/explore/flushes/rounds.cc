#include "tests/explore/flushes/rounds.h"

#include <algorithm>
#include <utility>

#include "node/replica/register_votes.h"
#include "redis_formats/record_roles.h"
#include "storage/records/record.h"

namespace coterie::explore::flushes {
namespace {

using Ask = registers::Orders::Ask;
constexpr BytesView register_name = "A";
constexpr ConfigurationNumber configuration{1};

}  // namespace

Rounds::Rounds(const Scope& scope)
    : scope_(&scope),
      copy_(PartitionId{0}, ActorId{1}, configuration, Generation{0}),
      history_(scope.calls) {
  for (std::uint64_t i = 0; i < 3; ++i) {
    nodes_.push_back({.proposer = registers::Proposer(redis::record_roles, Bytes(register_name),
                                                      {Bytes(register_name), 1}),
                      .names = registers::BallotNames(RunId{i + 1}, 1)});
  }
  const Bytes key = list_key();
  const Register first{.accepted = {configuration, 1, nodes_[0].names.of(register_name)},
                       .revision = 1,
                       .entries = {{.sort_key = key, .revision = 1, .value = first_list}}};
  for (Node& node : nodes_) node.record = encode_register(register_name, first);
}

std::vector<Step> Rounds::actions() const {
  using enum Step::Kind;
  std::vector<Step> out;
  for (std::size_t i = 0; i < scope_->calls.size(); ++i) {
    if (!history_.has_begun(i)) out.push_back({submit, i, "a client sends " + scope_->calls[i]});
  }
  std::size_t confirmed = 0;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    const Node& node = nodes_[i];
    const std::string who = "node " + std::to_string(i);
    if (node.step % 2 == 0 && node.rounds < scope_->rounds && node.proposer.is_idle() &&
        node.proposer.has_work()) {
      out.push_back({round, i, who + " begins a round"});
    }
    if (node.step < step_) out.push_back({learn, i, who + " learns of the newest epoch"});
    if (node.step == 1) ++confirmed;
  }
  for (std::size_t i = 0; i < requests_.size(); ++i) {
    const Request& request = requests_[i];
    out.push_back({Step::Kind::deliver, i,
                   "node " + std::to_string(request.to) + " gets request " +
                       std::to_string(request.order) + " of node " + std::to_string(request.from)});
  }
  if (step_ == 0) out.push_back({prepare, 0, "the flush is prepared"});
  if (step_ == 1) out.push_back({give_up, 0, "the flush is given up"});
  if (step_ == 1 && confirmed >= scope_->confirmations) {
    out.push_back({Step::Kind::commit, 0, "the flush is committed"});
  }
  if (scope_->has_copy && !has_copied_) out.push_back({copy, 1, "node 1 copies from node 0"});
  return out;
}

void Rounds::perform(const Step& step) {
  const std::size_t which = step.which;
  if (step.kind == Step::Kind::submit) {
    history_.begin(which);
    nodes_[scope_->nodes[which]].proposer.add(history_.call(which));
  } else if (step.kind == Step::Kind::round) {
    begin_round(which);
  } else if (step.kind == Step::Kind::learn) {
    nodes_[which].step = step_;
    follow(which, nodes_[which].proposer.give_up());
  } else if (step.kind == Step::Kind::deliver) {
    const Request request = requests_[which];
    requests_.erase(requests_.begin() + static_cast<std::ptrdiff_t>(which));
    deliver(request);
  } else if (step.kind == Step::Kind::copy) {
    has_copied_ = true;
    const auto taken = replica::take_register(copy_, register_name, nodes_[1].record,
                                              nodes_[0].record, replica::Source::owner);
    if (taken && taken->outcome != replica::MergeOutcome::unchanged) {
      nodes_[1].record = taken->record.empty() ? nodes_[0].record : taken->record;
    }
  } else {
    if (step.kind == Step::Kind::prepare) history_.begin(history_.flush());
    if (step.kind == Step::Kind::commit) commit();
    ++step_;
  }
  // Only an accept matters after its coordinator has moved on. A late promise is like a lost round.
  std::erase_if(requests_, [this](const Request& request) {
    return request.order != nodes_[request.from].order && request.orders.ask != Ask::accept;
  });
}

void Rounds::commit() {
  flushes_ = 1;
  for (std::size_t i = 0; i < nodes_.size(); ++i) missed_ |= nodes_[i].step == 1 ? 0U : 1U << i;
  history_.end(history_.flush(), Bytes());
}

void Rounds::begin_round(std::size_t at) {
  Node& node = nodes_[at];
  ++node.rounds;
  if (node.proposer.is_in_doubt()) node.names.retire(register_name);
  FlushState flush{.step = node.step};
  if (node.step == 2) {
    flush.flushes = flushes_;
    flush.missed_by_any = missed_ != 0 ? 1 : 0;
    flush.missed_here = missed_ >> at & 1;
  }
  follow(at, node.proposer.begin({.configuration = configuration,
                                  .groups = {.old_owners = 0b111},
                                  .local = node.record,
                                  .name = node.names.of(register_name),
                                  .flush = flush}));
}

void Rounds::follow(std::size_t at, const registers::Orders& orders) {
  for (const registers::Answer& answer : orders.answers) {
    history_.end(answer.request - 1, answer.result);
    const bool is_alone =
        std::cmp_equal(std::ranges::count(scope_->nodes, at), scope_->nodes.size());
    if (!answer.result && (missed_ == 0 || (is_alone && (missed_ >> at & 1) == 0))) {
      needless_doubt_ = "a call has failed at a node that has confirmed the flush";
    }
  }
  Node& node = nodes_[at];
  if (orders.ask != Ask::nothing || node.proposer.is_idle()) ++node.order;
  if (orders.ask == Ask::nothing || orders.ask == Ask::rest) return;
  Request request{.from = at, .order = node.order, .step = node.step, .orders = orders};
  for (request.to = 0; request.to < nodes_.size(); ++request.to) {
    if (request.to != at) requests_.push_back(request);
  }
  request.to = at;
  deliver(request);
}

void Rounds::deliver(const Request& request) {
  Bytes& record = nodes_[request.to].record;
  registers::Proposer unheard{redis::record_roles, Bytes(register_name)};
  Node& from = nodes_[request.from];
  const bool is_awaited = request.order == from.order;
  registers::Proposer& proposer = is_awaited ? from.proposer : unheard;
  registers::Orders next;
  // NOLINTNEXTLINE(bugprone-branch-clone): the first and the last refusal have different reasons
  if (!replica::check_flush_step(nodes_[request.to].step, request.step)) {
    next = proposer.on_refused(request.to);
  } else if (request.orders.ask == Ask::read) {
    next = proposer.on_read(request.to, digest_of_encoded(record));
  } else if (request.orders.ask == Ask::prepare) {
    const auto promise =
        replica::promise(copy_, register_name, record, request.orders.ballot).value();
    if (promise.is_granted) record = promise.record;
    next = promise.is_granted ? proposer.on_promise(request.to, record)
                              : proposer.on_refused(request.to, promise.promised);
  } else if (const auto taken = replica::take_register(
                 copy_, register_name, record, request.orders.record, replica::Source::proposal)) {
    if (taken->outcome != replica::MergeOutcome::unchanged) {
      record = taken->record.empty() ? request.orders.record : taken->record;
    }
    if (request.to == request.from) proposer.on_kept();
    next = proposer.on_accepted(request.to);
  } else {
    next = proposer.on_refused(request.to);
  }
  if (is_awaited) follow(request.from, next);
}

Bytes Rounds::fingerprint() const {
  Bytes out;
  ByteWriter writer(out);
  for (const Node& node : nodes_) {
    writer.sized(node.record);
    writer.sized(node.proposer.fingerprint());
    writer.varint(node.names.of(register_name).value);
    writer.varint(node.step);
    writer.varint(node.rounds);
  }
  std::vector<Bytes> requests;
  for (const Request& request : requests_) {
    ByteWriter each(requests.emplace_back());
    for (const std::uint64_t number :
         {std::uint64_t{request.from}, std::uint64_t{request.to}, request.step}) {
      each.varint(number);
    }
    each.u8(request.order == nodes_[request.from].order ? 1 : 0);
    each.sized(request.orders.record);
  }
  std::ranges::sort(requests);
  for (const Bytes& each : requests) writer.sized(each);
  history_.describe(writer);
  for (const std::uint64_t number : {step_, flushes_, std::uint64_t{missed_}})
    writer.varint(number);
  writer.u8(has_copied_ ? 1 : 0);
  return out;
}

}  // namespace coterie::explore::flushes
