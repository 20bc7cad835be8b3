#include "node/transfer/anti_entropy/damaged_records.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/limits.h"
#include "storage/records/record.h"
#include "storage/records/register.h"
#include "storage/records/versions.h"

namespace coterie::transfer {

bool RefillQuorum::is_reached(const std::set<NodeId>& full,
                              const std::set<NodeId>& definite) const {
  if (groups.empty() || groups.front().others.empty()) return false;
  return std::ranges::all_of(groups, [&](const Group& group) {
    const auto count = [&group](const std::set<NodeId>& nodes) {
      return static_cast<std::size_t>(std::ranges::count_if(
          group.others, [&nodes](NodeId node) { return nodes.contains(node); }));
    };
    return count(full) >= group.needed || count(definite) == group.others.size();
  });
}

void DamagedRecords::add(PartitionId partition, BytesView key) {
  if (keys_.size() >= limits::damaged_keys_a_shard) return;
  keys_.emplace(partition, Bytes(key));
}

bool DamagedRecords::step(Instant now) {
  if (gathered_ != nullptr || keys_.empty() || now < retry_at_) return false;
  auto next = keys_.upper_bound(last_);
  if (next == keys_.end()) {
    // The repair of every remaining key has failed. After a pause, begin again with the first key.
    last_ = {};
    retry_at_ = now + limits::damaged_retry;
    return false;
  }
  last_ = *next;
  gathered_ = std::make_unique<Gathered>(Gathered{.key = *next});
  const auto* copy = env_.copies.copy(next->first);
  if (copy != nullptr) {
    gathered_->configuration = copy->configuration();
    gathered_->generation = copy->generation();
    gathered_->quorum = env_.quorum(next->first);
    const wire::ReplicaRecords message{.scope = env_.copies.scope_of(next->first),
                                       .wanted = {{.key = gathered_->key.second}}};
    for (const auto node : env_.owners(next->first)) {
      const bool is_asked = env_.others.ask(
          node, message, lifeline_.guard([this, node](Result<wire::ReplicaRecordsReply> reply) {
            if (reply) take(node, *reply);
            if (--gathered_->unanswered == 0) conclude();
          }));
      if (is_asked) ++gathered_->unanswered;
    }
  }
  if (gathered_->unanswered == 0) conclude();
  return true;
}

Result<std::size_t> DamagedRecords::give_up(PartitionId partition) {
  std::size_t dropped = 0;
  for (auto at = keys_.lower_bound({partition, {}}); at != keys_.end() && at->first == partition;) {
    if (const auto done = env_.copies.drop_damaged(partition, at->second); !done) {
      return std::unexpected(done.error());
    }
    at = keys_.erase(at);
    ++dropped;
  }
  return dropped;
}

std::vector<PartitionId> DamagedRecords::partitions() const {
  std::vector<PartitionId> out;
  for (const auto& [partition, key] : keys_) {
    if (out.empty() || out.back() != partition) out.push_back(partition);
  }
  return out;
}

void DamagedRecords::take(NodeId from, const wire::ReplicaRecordsReply& reply) {
  if (reply.answers.size() != 1) return;
  const auto& answer = reply.answers.front();
  if (answer.state == wire::RecordState::damaged) return;
  // An owner that is behind a finished purge was restored from an old state.
  const auto* copy = env_.copies.copy(gathered_->key.first);
  if (copy != nullptr && reply.generation < copy->purged()) return;
  gathered_->definite.insert(from);
  if (!reply.is_unsure) gathered_->full.insert(from);
  gathered_->generation = std::min(gathered_->generation, reply.generation);
  gathered_->highest = std::max(gathered_->highest, reply.generation);
  if (answer.state == wire::RecordState::differing) gathered_->records.emplace_back(answer.record);
}

void DamagedRecords::conclude() {
  const auto* copy = env_.copies.copy(gathered_->key.first);
  // Answers from an earlier configuration may lack a change that was chosen in it afterwards.
  const bool is_current = copy != nullptr && copy->configuration() == gathered_->configuration;
  // No purge levels the generations during a change. So for a filling copy, the highest generation
  // counts if all answers are equal.
  if (is_current && copy->state() == replica::CopyState::filling && are_answers_equal()) {
    gathered_->generation = std::min(copy->generation(), gathered_->highest);
  }
  if (is_current && gathered_->quorum.is_reached(gathered_->full, gathered_->definite) &&
      replace()) {
    keys_.erase(gathered_->key);
    ++refilled_;
  } else if (copy == nullptr) {
    keys_.erase(gathered_->key);
  }
  gathered_.reset();
}

bool DamagedRecords::are_answers_equal() const {
  const auto& records = gathered_->records;
  if (records.empty()) return true;
  // A digest leaves out the ballot that a register has promised.
  const auto digest_of = [this](const Bytes& record) {
    return peek_digest(gathered_->key.second, record).value_or(0);
  };
  const auto equal = std::ranges::count(records, digest_of(records.front()), digest_of);
  return std::cmp_equal(equal, gathered_->definite.size());
}

bool DamagedRecords::replace() {
  const PartitionId partition = gathered_->key.first;
  const Bytes& key = gathered_->key.second;
  const auto& records = gathered_->records;
  if (!records.empty() && is_register(records.front())) {
    const auto accepted = [&key](const Bytes& record) {
      const auto read = decode_register(key, record);
      return read ? read->accepted : Ballot{};
    };
    return env_.copies
        .keep(partition, gathered_->generation, key,
              *std::ranges::max_element(records, {}, accepted), true)
        .has_value();
  }
  std::optional<Record> merged;
  for (const auto& bytes : gathered_->records) {
    const auto record = decode_record(key, bytes);
    if (!record || (merged && !admits_sync(*merged, *record))) return false;
    merged = merged ? sync(*merged, *record, env_.copies.resolver_of(key)) : *record;
  }
  if (!merged) return env_.copies.drop_damaged(partition, key).has_value();
  return env_.copies.keep(partition, gathered_->generation, key, encode_record(key, *merged), true)
      .has_value();
}

}  // namespace coterie::transfer
