#include "node/process/node_user_store.h"

#include <chrono>
#include <utility>

#include "node/common/secret_files.h"
#include "node/process/node.h"
#include "node/process/private_files.h"
#include "node/shard/shard.h"
#include "ring/file_store.h"

namespace coterie::accounts {

Result<void> NodeUserStore::keep_copy(BytesView table) {
  auto kept = replace_private_file(files_, users_file,
                                   encrypt_secrets(node_.config().storage.keys, users_file, table));
  // Remove the outdated file. Otherwise a restart would load it and restore revoked rights.
  if (!kept) (void)files_.remove(users_file);
  return kept;
}

Result<Bytes> NodeUserStore::apply(const wire::Batch& batch) {
  const auto lacks_bucket = [](const Result<Bytes>& answer) {
    return !answer && answer.error().code == ErrorCode::unknown_bucket;
  };
  auto reply = send(batch);
  if (!lacks_bucket(reply) || batch.only_reads()) return reply;
  const auto created = create_bucket();
  // Send the write again even if creating the system bucket failed, because another node may have
  // created that bucket.
  reply = send(batch);
  return lacks_bucket(reply) && !created ? created : reply;
}

Result<Bytes> NodeUserStore::send(const wire::Batch& batch) {
  Promise promise;
  auto answer = promise.get_future();
  service::LocalClient::Call request{.partition_key = "users",
                                     .function = "batch",
                                     .arguments = wire::encode(batch),
                                     .only_reads = batch.only_reads()};
  (void)node_.post_to(PartitionId{0}, [this, call = std::move(request),
                                       waiting = std::move(promise)](const Shard& shard) mutable {
    const Epoch& epoch = *shard.view().epoch;
    replicas_ = epoch.replicas();
    has_file_store_ = file_store_in(epoch).has_value();
    note_members(shard.view());
    const Bucket* bucket = epoch.bucket(system_bucket_name);
    if (bucket == nullptr) return waiting.set_value(fail(ErrorCode::unknown_bucket, ""));
    call.bucket = bucket->id;
    requests_->apply(std::move(call), [told = std::move(waiting)](
                                          const Result<wire::ApplyReply>& reply) mutable {
      told.set_value(reply ? Result<Bytes>(reply->result) : std::unexpected(reply.error()));
    });
  });
  return wait_for(std::move(answer),
                  batch.only_reads() ? ErrorCode::unavailable : ErrorCode::unknown_outcome);
}

std::vector<UserStore::Member> NodeUserStore::members() const {
  const std::scoped_lock lock(mutex_);
  return members_;
}

void NodeUserStore::note_members(const RingView& view) {
  const std::scoped_lock lock(mutex_);
  members_.clear();
  for (const auto& member : view.epoch->members()) {
    const PeerView* peer = view.peer(member.id);
    members_.push_back({.id = member.id,
                        .is_self = member.id == node_.id(),
                        .is_alive = peer != nullptr && peer->liveness == wire::Liveness::alive});
  }
}

Result<Bytes> NodeUserStore::create_bucket() {
  const std::uint32_t majority = replicas_ / 2 + 1;
  const Bucket bucket{.name = std::string(system_bucket_name),
                      .kind = BucketKind::linearizable,
                      .r = majority,
                      .w = majority};
  return give_order(topology::CreateBucket{bucket});
}

// A cluster with a file store has only members that know access keys, and admits no others.
Result<void> NodeUserStore::allow_access_keys() {
  if (has_file_store_) return {};
  const auto created = give_order(topology::CreateFileStore{});
  if (created) return {};
  // Another node may have created it. A read shows the newest epoch.
  (void)send({.steps = {{.sort_key = "none"}}});
  return has_file_store_ ? Result<void>() : std::unexpected(created.error());
}

Result<Bytes> NodeUserStore::give_order(topology::Order order) {
  Promise promise;
  auto answer = promise.get_future();
  (void)node_.order(std::move(order),
                    [told = std::move(promise)](const Result<topology::Answer>& done) mutable {
                      told.set_value(done ? Result<Bytes>() : std::unexpected(done.error()));
                    });
  return wait_for(std::move(answer), ErrorCode::unavailable);
}

Result<Bytes> NodeUserStore::wait_for(std::future<Result<Bytes>> answer,
                                      ErrorCode otherwise) const {
  while (answer.wait_for(std::chrono::milliseconds(20)) != std::future_status::ready) {
    if (is_interrupted_) return fail(otherwise, "the node is stopping");
  }
  try {
    return answer.get();
  } catch (const std::future_error&) {
    return fail(otherwise, "the node is starting, is overloaded, or is not a member of a cluster");
  }
}

}  // namespace coterie::accounts
