// What the nodes of a test cluster do with linearizable partition keys, and how they answer scans.

#include "node/replica/rules/register_votes.h"
#include "tests/unit/coordinator/cluster.h"

namespace coterie::test {

using coordinator::ClientHandle;
using coordinator::LocalMerged;
using coordinator::Tag;
using coordinator::Target;

Result<PromiseAnswer> Node::promise_here(const wire::ReplicaScope& scope, BytesView key,
                                         const wire::Attempt& attempt) {
  if (const auto ok = check_scope(&copy, scope, replica::Use::write); !ok) {
    return std::unexpected(ok.error());
  }
  const auto promise = replica::promise(copy, key, record(key),
                                        {.configuration = scope.configuration,
                                         .counter = attempt.counter,
                                         .coordinator = attempt.coordinator});
  if (!promise) return std::unexpected(promise.error());
  if (promise->is_granted) records[Bytes(key)] = promise->record;
  if (is_durable_at_once) durable_ = records;
  return PromiseAnswer{.is_granted = promise->is_granted,
                       .promised = promise->promised.counter,
                       .record = promise->record};
}

Result<void> Node::accept_here(const wire::ReplicaScope& scope, BytesView key, BytesView record) {
  if (const auto ok = check_scope(&copy, scope, replica::Use::write); !ok) return ok;
  const auto taken =
      replica::take_register(copy, key, this->record(key), record, replica::Source::proposal);
  if (!taken) return std::unexpected(taken.error());
  if (taken->outcome == replica::MergeOutcome::take_incoming) records[Bytes(key)] = record;
  if (taken->outcome == replica::MergeOutcome::take_merged) records[Bytes(key)] = taken->record;
  if (is_durable_at_once) durable_ = records;
  coordinator_->on_register_changed(key);
  return {};
}

Result<Node::Promised> Node::promise(const wire::RegisterPrepare& message, Tag tag) {
  if (local_error) return std::unexpected(*local_error);
  auto answer = promise_here(message.scope, message.key, message.attempt);
  if (!answer) return std::unexpected(answer.error());
  return Promised{.is_granted = answer->is_granted,
                  .promised = answer->promised,
                  .record = std::move(answer->record),
                  .is_durable = vote(Durability::commit, tag)};
}

Result<LocalMerged> Node::accept(const wire::ReplicaScope& scope, BytesView key, BytesView record,
                                 Tag tag) {
  if (local_error) return std::unexpected(*local_error);
  if (accept_error) return std::unexpected(*accept_error);
  if (const auto ok = accept_here(scope, key, record); !ok) return std::unexpected(ok.error());
  return LocalMerged{.is_durable = vote(Durability::commit, tag)};
}

std::uint32_t Node::send(std::span<const Target> targets, const wire::RegisterPrepare& message,
                         Instant deadline) {
  return send_to(
      targets, deadline,
      PrepareMessage{
          .scope = message.scope, .key = Bytes(message.key), .attempt = message.attempt});
}

void Node::reply(ClientHandle client, const wire::ApplyReply& reply) {
  ClientAnswer& answer = cluster_.answers[client.value];
  ++answer.times;
  answer.revision = reply.revision;
  answer.result = reply.result;
}

std::uint64_t Cluster::apply(std::size_t at, BytesView partition_key, const wire::Batch& steps,
                             const ApplyOptions& options) {
  const Bytes arguments = wire::encode(steps);
  return request(at, options.deadline, [&](auto& coordinator, const auto& request) {
    coordinator.apply(request, key(partition_key),
                      {.id = options.id,
                       .key = {.bucket = bucket.id, .partition_key = partition_key, .sort_key = {}},
                       .function = "batch",
                       .arguments = arguments,
                       .answered_through = options.answered_through,
                       .age_ms = options.age_ms,
                       .until_revision = options.until_revision},
                      now);
  });
}

void Node::reply(ClientHandle client, const wire::ScanReply& reply) {
  ClientAnswer& answer = cluster_.answers[client.value];
  ++answer.times;
  for (const wire::ScanEntry& entry : reply.entries) {
    ScanRow row{.partition_key = Bytes(entry.partition_key),
                .sort_key = Bytes(entry.sort_key),
                .context = Bytes(entry.context)};
    for (const wire::SiblingView& sibling : entry.siblings) {
      row.values.push_back(Bytes(sibling.value));
    }
    answer.rows.push_back(std::move(row));
  }
  answer.cursor = reply.cursor;
  answer.stand_ins = reply.stand_ins;
}

}  // namespace coterie::test
