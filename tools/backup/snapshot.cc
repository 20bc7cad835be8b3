#include "tools/backup/snapshot.h"

#include <algorithm>
#include <utility>

#include "base/env/posix/system.h"
#include "base/wire/feature_bits.h"

namespace coterie::backup {
namespace {

using Action = wire::SnapshotAction;

std::string failure_of(NodeId node, const std::string& why) {
  return "node " + to_hex(node).substr(0, 8) + ": " + why;
}

/// Returns true if no other shard would answer differently.
bool is_final(const Error& error) {
  using enum ErrorCode;
  return error.code == forbidden || error.code == unknown_bucket || error.code == too_large;
}

}  // namespace

Result<std::unique_ptr<Snapshot>> Snapshot::take(ClientShards& shards, Options options) {
  if (options.id == 0) options.id = random_bits();
  std::ranges::sort(options.buckets);
  const bool has_sites = shards.ring().epoch->sites().size() > 1;
  if (!options.pause)
    options.pause = has_sites ? limits::snapshot_pause_with_sites : limits::snapshot_pause;
  for (const Instant until = shards.now() + options.patience;; ++options.id) {
    std::unique_ptr<Snapshot> snapshot(new Snapshot(shards, options));
    const auto epoch = snapshot->greet();
    auto done = epoch ? snapshot->pause(*epoch) : std::unexpected(epoch.error());
    if (done) done = snapshot->open();
    if (done) done = snapshot->wait_for_checkpoints();
    if (done) return snapshot;
    if (done.error().code != ErrorCode::unavailable || shards.now() >= until) {
      return std::unexpected(done.error());
    }
    snapshot.reset();
    shards.run_for(limits::snapshot_rest * std::max(*options.pause, limits::snapshot_pause));
  }
}

Snapshot::~Snapshot() {
  (void)shards_.ask(to_all({.action = Action::drop}), limits::snapshot_step_wait);
}

std::vector<Bucket> Snapshot::buckets() const {
  std::vector<Bucket> out;
  for (const BucketId id : options_.buckets) out.push_back(*epoch_->bucket(id));
  return out;
}

/// Opens the connections, so that the pause waits neither for that nor for a node that hangs.
/// Returns the epoch that most shards have.
Result<EpochNumber> Snapshot::greet() {
  const client::Ring ring = shards_.ring();
  epoch_ = ring.epoch;
  for (const BucketId id : options_.buckets) {
    if (epoch_->bucket(id) == nullptr)
      return fail(ErrorCode::unavailable, "a bucket is new or deleted");
  }
  for (const client::Ring::Node& node : ring.nodes) {
    if (node.liveness > wire::Liveness::suspect || !node.target({})) continue;
    if ((node.features & wire::snapshots_feature) == 0) {
      members_.clear();
      return fail(ErrorCode::unsupported_version, "some nodes run a release without snapshots");
    }
    const Member* member = epoch_->member(node.id);
    if (member != nullptr && member->is_witness) continue;
    for (std::uint16_t shard = 0; shard < node.shards; ++shard)
      members_[{node.id, ShardIndex{shard}}];
  }
  std::map<EpochNumber, std::size_t> counts;
  EpochNumber usual;
  const auto count = [&](const Target& /*from*/, const wire::SnapshotStepReply& reply) {
    const std::size_t shards = ++counts[reply.epoch];
    if (shards >= counts[usual]) usual = reply.epoch;
  };
  const auto done = step({.action = Action::greet}, limits::snapshot_step_wait, count);
  if (!done) return std::unexpected(done.error());
  return usual;
}

/// Sends `pause`, and then `resume`. The snapshot's moment lies between these two steps. Each shard
/// that confirms both was paused at that moment.
Result<void> Snapshot::pause(EpochNumber epoch) {
  const std::chrono::milliseconds time = *options_.pause;
  wire::SnapshotStep message{.action = Action::pause,
                             .epoch = epoch,
                             .pause_ms = static_cast<std::uint32_t>(time.count())};
  for (const BucketId id : options_.buckets) message.buckets.push_back({id});
  const Instant began = shards_.now();
  if (auto done = step(message, time - time / 2); !done) return done;
  const auto note = [this](const Target& from, const wire::SnapshotStepReply& reply) {
    for (const auto& [node, partition] : wire::read_copies(reply.copies)) {
      if (node == from.node && partition.value < epoch_->partitions())
        members_[from].push_back(partition);
    }
  };
  auto done = step({.action = Action::resume}, limits::snapshot_step_wait, note);
  pause_time_ = shards_.now() - began;
  return done;
}

/// Tells each shard which copies count. A shard refuses if one of its partitions has too few, so
/// that partition ends without holders.
Result<void> Snapshot::open() {
  for (std::size_t asked = SIZE_MAX; asked != members_.size();) {
    asked = members_.size();
    if (auto found = find_holders(); !found) return found;
    if (auto done = step({.action = Action::open}, limits::snapshot_step_wait); !done) return done;
  }
  return {};
}

/// Leaves out the shards whose checkpoints take too long.
Result<void> Snapshot::wait_for_checkpoints() {
  const Instant until = shards_.now() + options_.read_patience;
  for (;; shards_.run_for(limits::snapshot_poll)) {
    renewed_ = shards_.now();
    std::vector<Target> busy;
    const auto note = [&busy](const Target& from, const wire::SnapshotStepReply& reply) {
      if (!reply.is_ready) busy.push_back(from);
    };
    if (auto done = step({.action = Action::renew}, limits::snapshot_step_wait, note); !done)
      return done;
    if (!busy.empty() && renewed_ < until) continue;
    for (const Target& each : busy) leave_out(each, Action::renew, "its disk is too slow");
    return open();
  }
}

void Snapshot::leave_out(const Target& shard, Action failed, const std::string& why) {
  failures_.emplace(failed, failure_of(shard.node, why));
  members_.erase(shard);
  if (failed == Action::greet) return;
  const wire::SnapshotStep drop{options_.id, Action::drop};
  shards_.tell({{shard, wire::encode(drop, {})}}, limits::snapshot_step_wait);
}

Result<void> Snapshot::find_holders() {
  holders_.assign(epoch_->partitions(), {});
  for (const auto& [target, partitions] : members_) {
    for (const PartitionId partition : partitions) holders_[partition.value].push_back(target);
  }
  for (std::size_t partition = 0; partition < holders_.size(); ++partition) {
    auto& holders = holders_[partition];
    if (holders.empty()) {
      std::string why = "too few owners took part";
      for (const auto& [action, failure] : failures_) why += "; " + failure;
      return fail(ErrorCode::unavailable, why);
    }
    // read() asks the first holder first. Vary it by partition, so that all nodes share the reads.
    std::swap(holders.front(), holders[partition % holders.size()]);
  }
  return {};
}

/// Sends the message to all members, and leaves out those that fail.
Result<void> Snapshot::step(const wire::SnapshotStep& message, std::chrono::milliseconds deadline,
                            const Take& take) {
  Result<void> outcome;
  auto member = members_.begin();
  for (const Result<Bytes>& body : shards_.ask(to_all(message), deadline)) {
    const Target from = (member++)->first;
    auto reply =
        body ? wire::decode<wire::SnapshotStepReply>(*body) : std::unexpected(body.error());
    if (reply && take) take(from, *reply);
    if (reply) continue;
    Error& error = reply.error();
    const bool is_timed = message.action == Action::pause || message.action == Action::resume;
    if (is_timed && error.code == ErrorCode::expired) {
      error.message = "it is too busy or too far from this machine for a pause of " +
                      std::to_string(options_.pause->count()) + " ms, which --max-pause can raise";
    }
    if (is_final(error)) outcome = std::unexpected(error);
    leave_out(from, message.action, error.message);
  }
  return outcome;
}

std::vector<ClientShards::Request> Snapshot::to_all(wire::SnapshotStep message) const {
  message.snapshot = options_.id;
  std::vector<ClientShards::Request> out;
  for (const auto& [target, partitions] : members_) {
    Bytes copies;
    for (std::size_t i = 0; message.action == Action::open && i < partitions.size(); ++i) {
      for (const Target& holder : holders_[partitions[i].value]) {
        wire::append_copy(copies, {holder.node, partitions[i]});
      }
    }
    message.copies = copies;
    out.push_back({target, wire::encode(message, {})});
  }
  return out;
}

Result<Bytes> Snapshot::read(wire::SnapshotRead request) {
  request.snapshot = options_.id;
  const Bytes frame = wire::encode(request, {});
  std::vector<Target>& holders = holders_.at(request.partition.value);
  std::string why;
  std::optional<Instant> until;
  for (; !holders.empty() && (!until || shards_.now() < *until);
       shards_.run_for(4 * limits::snapshot_poll)) {
    std::vector<Target> order = holders;
    std::ranges::stable_sort(order, {}, [this](const Target& to) { return away_.count(to.node); });
    for (const Target& to : order) {
      if (shards_.now() >= renewed_ + limits::snapshot_renewal) {
        renewed_ = shards_.now();
        shards_.tell(to_all({.action = Action::renew}), limits::snapshot_renewal);
      }
      auto body = std::move(shards_.ask({{to, frame}}, limits::snapshot_read_wait).front());
      away_.erase(to.node);
      if (body || is_final(body.error())) return body;
      away_.insert(to.node);
      why = failure_of(to.node, body.error().message);
      if (body.error().code == ErrorCode::refused) return lost_snapshot(why);
      if (body.error().code == ErrorCode::not_found) std::erase(holders, to);
    }
    if (!until) until = shards_.now() + options_.read_patience;
  }
  return lost_snapshot(why);
}

}  // namespace coterie::backup
