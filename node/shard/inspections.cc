#include "node/shard/inspections.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/limits.h"
#include "storage/records/key.h"

namespace coterie {
namespace {

struct Question {
  std::vector<Inspection> answers;
  InspectionsDone done;
  std::size_t awaited = 0;
};

Result<LocalCopies::Inspected> found_in(const Result<wire::ReplicaInspectReply>& reply) {
  if (!reply) return std::unexpected(reply.error());
  return LocalCopies::Inspected{
      .record = Bytes(reply->record),
      .digest = reply->digest,
      .leaf = {.hash = reply->leaf_hash, .records = reply->leaf_records},
      .root = {.hash = reply->root_hash, .records = reply->partition_records},
      .generation = reply->generation};
}

}  // namespace

void inspect(PeerCalls& calls, const wire::ReplicaInspect& message, std::span<const NodeId> others,
             std::vector<Inspection> known, InspectionsDone done) {
  auto question = std::make_shared<Question>();
  question->answers = std::move(known);
  question->done = std::move(done);
  for (const auto node : others) {
    const auto answered = [question, node](const Result<wire::ReplicaInspectReply>& reply) {
      question->answers.push_back({node, found_in(reply)});
      if (--question->awaited == 0) question->done(std::move(question->answers));
    };
    if (calls.ask<wire::ReplicaInspectReply>(node, message, limits::inspection_patience,
                                             answered)) {
      ++question->awaited;
    } else {
      question->answers.push_back(
          {node, fail(ErrorCode::unavailable, "the node's peer port cannot be reached")});
    }
  }
  if (question->awaited == 0) question->done(std::move(question->answers));
}

void inspect_owners(BytesView key, const InspectionParts& parts, InspectionsDone done) {
  const auto decoded = decode_key(key);
  if (!decoded) return done({});
  const PartitionId partition = parts.epoch.partition(decoded->token);
  const wire::ReplicaInspect message{
      .scope = {.partition = partition, .configuration = parts.epoch.configuration(partition)},
      .key = key};
  const auto owners = parts.epoch.holders(partition);
  std::vector<NodeId> others;
  std::vector<Inspection> known;
  for (const auto node : owners) {
    if (node != parts.self) {
      others.push_back(node);
    } else {
      known.push_back({node, parts.copies.inspect(message)});
    }
  }
  const std::vector<NodeId> order(owners.begin(), owners.end());
  inspect(parts.calls, message, others, std::move(known),
          [order, done = std::move(done)](auto answers) mutable {
            std::ranges::sort(answers, {}, [&order](const Inspection& answer) {
              return std::ranges::find(order, answer.node) - order.begin();
            });
            done(std::move(answers));
          });
}

}  // namespace coterie
