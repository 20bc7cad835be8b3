#include "node/service/parked_frames.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "storage/records/key.h"

namespace coterie {
namespace {

std::size_t part_of(ParkedFrames::Whose whose) {
  if (whose == ParkedFrames::Whose::clients) return limits::fetch_part_of_clients;
  return whose == ParkedFrames::Whose::background ? limits::fetch_part_of_background : 1;
}

/// Returns the bucket that a request reads for, and notes it in the first Wanted. A range names its
/// bucket itself, because it may begin in another one.
BucketId name_bucket(ParkedFrames::Request& request) {
  if (request.wanted.empty() || request.whose == ParkedFrames::Whose::background) return {};
  Wanted& first = request.wanted[0];
  if (first.records == 0 && first.space == Space::records) first.bucket = bucket_of_key(first.key);
  return first.bucket;
}

}  // namespace

Wanted page_of(PartitionId partition, std::uint32_t partitions, BytesView from, std::size_t records,
               std::size_t bytes, Detail detail) {
  if (partition.value >= partitions) return {};
  KeyRange range = range_of(partition, partitions);
  return {.key = Bytes(std::max<BytesView>(range.from, from)),
          .to = std::move(range.to),
          .records = records + 1,
          .bytes = bytes,
          .detail = detail};
}

Error ParkedFrames::no_room() {
  return {.code = ErrorCode::overloaded,
          .message = "too many requests wait for the disk; try again later",
          .retry_after_ms = 100};
}

ParkedFrames::~ParkedFrames() {
  for (const auto& [id, waiting] : waiting_) timers_.cancel(waiting.timer);
}

void ParkedFrames::when_at_hand(Wanted wanted, std::move_only_function<void()> then) {
  const BytesView key = wanted.records == 0 ? BytesView(wanted.key) : BytesView();
  if (store_.is_at_hand(wanted.space, key)) return then();
  fetch_or_go_on({std::move(wanted)}, std::move(then));
}

void ParkedFrames::when_ranges_at_hand(std::vector<Wanted> ranges,
                                       std::move_only_function<void()> then) {
  if (ranges.empty() || store_.is_at_hand(Space::records, {})) return then();
  fetch_or_go_on(std::move(ranges), std::move(then));
}

void ParkedFrames::fetch_or_go_on(std::vector<Wanted> wanted,
                                  std::move_only_function<void()> then) {
  const auto waiting = std::make_shared<std::move_only_function<void()>>(std::move(then));
  Request request{.wanted = std::move(wanted), .whose = Whose::background};
  if (!park(std::move(request), [waiting](bool) { (*waiting)(); })) (*waiting)();
}

/// Returns true if another request can be parked. Client requests, quorum requests and background
/// requests each have their own share of the capacity. A request may exceed its kind's byte limit
/// if no other request of that kind is parked.
bool ParkedFrames::has_room(Whose whose, std::size_t bytes) const {
  const auto& held = held_.at(static_cast<std::size_t>(whose));
  const std::size_t part = part_of(whose);
  if (waiting_.size() >= limits::fetches_a_shard) return false;
  if (held.requests >= limits::fetches_a_shard / part) return false;
  if (!waiting_.empty() && bytes_ + bytes > most_bytes_) return false;
  return held.requests == 0 || held.bytes + bytes <= most_bytes_ / part;
}

bool ParkedFrames::has_reserve(BucketId bucket, const Request& request) const {
  const auto found = by_bucket_.find(bucket);
  const Held held = found == by_bucket_.end() ? Held() : found->second;
  return request.whose != Whose::background && held.requests < limits::fetch_reserve_requests &&
         held.bytes + request.bytes <= limits::fetch_reserve_bytes &&
         waiting_.size() < limits::fetches_a_shard + limits::fetches_in_reserve;
}

bool ParkedFrames::park(Request request, Serve serve) {
  const std::uint64_t id = ++last_id_;
  auto done = lifeline_.guard([this, id] { this->serve(id, true); });
  const BucketId bucket = name_bucket(request);
  if ((!has_room(request.whose, request.bytes) && !has_reserve(bucket, request)) ||
      !store_.fetch(std::move(request.wanted), request.until, std::move(done))) {
    ++refused_;
    return false;
  }
  auto& waiting = waiting_[id];
  waiting.whose = request.whose;
  waiting.bucket = bucket;
  waiting.bytes = request.bytes;
  waiting.serve = std::move(serve);
  if (request.until != Instant::max()) {
    waiting.timer = timers_.start(request.until - clock_.now(), [this, id] {
      waiting_.at(id).timer = {};
      this->serve(id, false);
    });
  }
  for (Held* held : {&held_.at(static_cast<std::size_t>(request.whose)), &by_bucket_[bucket]}) {
    ++held->requests;
    held->bytes += request.bytes;
  }
  bytes_ += request.bytes;
  return true;
}

void ParkedFrames::serve(std::uint64_t id, bool is_in_time) {
  auto found = waiting_.extract(id);
  // The request may have timed out before its records were read from disk.
  if (found.empty()) return;
  Waiting& waiting = found.mapped();
  if (waiting.timer.value != 0) timers_.cancel(waiting.timer);
  Held& of_bucket = by_bucket_.at(waiting.bucket);
  for (Held* held : {&held_.at(static_cast<std::size_t>(waiting.whose)), &of_bucket}) {
    --held->requests;
    held->bytes -= waiting.bytes;
  }
  if (of_bucket.requests == 0) by_bucket_.erase(waiting.bucket);
  bytes_ -= waiting.bytes;
  waiting.serve(is_in_time);
}

}  // namespace coterie
