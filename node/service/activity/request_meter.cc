#include "node/service/activity/request_meter.h"

#include <algorithm>
#include <utility>

namespace coterie::activity {

void RequestMeter::add_protocol(Caller caller) {
  protocols_.push_back(caller);
  make_room();
}

void RequestMeter::set_epoch(std::shared_ptr<const Epoch> epoch) {
  if (epoch == epoch_) return;
  epoch_ = std::move(epoch);
  hot_keys_.set_partitions(epoch_->partitions());
  by_partition_.resize(epoch_->partitions());
  std::vector<OfBucket> next;
  for (const Bucket& bucket : epoch_->buckets()) {
    if (bucket.is_system()) continue;
    OfBucket* known = find(bucket.id);
    next.push_back(known != nullptr ? std::move(*known) : OfBucket{.id = bucket.id});
  }
  buckets_ = std::move(next);
  last_found_ = nullptr;
  make_room();
}

void RequestMeter::make_room() {
  for (OfBucket& bucket : buckets_) {
    bucket.latencies.resize(protocols_.size() * operation_names.size());
  }
}

RequestMeter::OfBucket* RequestMeter::find(BucketId id) {
  const auto at = std::ranges::lower_bound(buckets_, id, {}, &OfBucket::id);
  return at != buckets_.end() && at->id == id ? &*at : nullptr;
}

void RequestMeter::count(const Timing& request, std::size_t protocol, Duration total, Instant now) {
  if (protocols_[protocol].is_background) return;
  const BucketId bucket = request.subject.bucket;
  if (last_found_ == nullptr || last_found_->id != bucket) last_found_ = find(bucket);
  if (last_found_ == nullptr) return;
  if (!request.is_from_node) {
    const auto operation = static_cast<std::size_t>(request.operation);
    last_found_->latencies[protocol * operation_names.size() + operation].add(total);
  }
  if (request.route != Route::here) return;
  ++coordinated_;
  Coordinated& counts = by_partition_[request.subject.partition.value];
  ++(request.is_led ? counts.led : counts.free);
  if (request.is_write()) ++counts.writes;
  hot_keys_.note(request.subject, now);
}

void RequestMeter::note_slow(const Timing& request, const SlowEnd& end, Instant now,
                             WallTime wall) {
  if (find(request.subject.bucket) == nullptr || protocols_[end.protocol].is_background) return;
  SlowRequest slow{.subject = request.subject,
                   .ended = wall,
                   .operation = request.operation,
                   .protocol = protocols_[end.protocol].name,
                   .total = end.total,
                   .disk = request.parked};
  if (end.error != nullptr) slow.error = end.error->code;
  if (request.route == Route::other_node) {
    slow.is_forwarded = true;
    slow.owners = now - request.admitted - slow.disk;
    slow.owner = end.forwarded_to;
  } else if (end.waits != nullptr) {
    // A retried put inherits the wait times of its first attempt. They can exceed the retry's own
    // duration, so they are capped.
    slow.disk = std::min(slow.disk + end.waits->disk, slow.total);
    slow.owners = std::min(end.waits->owners, slow.total - slow.disk);
    slow.owner = end.waits->slowest;
  }
  if (slow.owners == Duration{0}) slow.owner = {};
  slow_log_.add(slow, epoch_->bucket(request.subject.bucket)->name, now);
}

Report RequestMeter::report(Instant now, WallTime wall) const {
  Report out;
  out.coordinated = coordinated_;
  for (const OfBucket& bucket : buckets_) {
    for (std::size_t i = 0; i < bucket.latencies.size(); ++i) {
      if (bucket.latencies[i].count() == 0) continue;
      out.series.push_back({.bucket = bucket.id,
                            .protocol = protocols_[i / operation_names.size()].name,
                            .operation = static_cast<Operation>(i % operation_names.size()),
                            .latencies = bucket.latencies[i]});
    }
  }
  hot_keys_.report(now, out);
  sibling_keys_.report(now, wall, out);
  slow_log_.report(out);
  out.trim();
  return out;
}

}  // namespace coterie::activity
