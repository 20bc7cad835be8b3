#include "node/ports/s3/server/store_opener.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace coterie::s3 {
namespace {

bool has_lagging_member(const RingView& view) {
  return std::ranges::any_of(view.peers, [&view](const PeerView& peer) {
    return peer.liveness == wire::Liveness::alive && view.epoch->member(peer.node) != nullptr &&
           peer.epoch < view.epoch->number();
  });
}

}  // namespace

StoreOpener::StoreOpener(const StoreParts& parts, std::function<const RingView&()> view,
                         Create create)
    : clock_(parts.clock),
      view_(std::move(view)),
      create_(std::move(create)),
      alarm_(parts.clock, parts.timers, [this] { look(); }) {}

void StoreOpener::open(BucketClient::Then<FileStore> then) {
  if (const auto known = ids(); known && waiting_.empty()) return then(*known);
  waiting_.push_back(std::move(then));
  if (waiting_.size() > 1) return;
  until_ = clock_.now() + limits::s3_creation_time;
  obstacle_ = "the voters do not answer";
  create_(lifeline_.guard([this](const Result<void>& done) {
    if (done) return;
    obstacle_ = done.error().message;
    until_ = std::min<Instant>(until_, clock_.now() + std::chrono::seconds(1));
  }));
  look();
}

void StoreOpener::look() {
  const auto known = ids();
  if (known) until_ = std::min<Instant>(until_, clock_.now() + limits::s3_spreading_time);
  // A member that does not know the store would tell anonymous clients that no bucket exists.
  if ((!known || has_lagging_member(view_())) && clock_.now() < until_)
    return alarm_.set(clock_.now() + std::chrono::milliseconds(10));
  for (auto& then : std::exchange(waiting_, {})) {
    then(known ? Outcome<FileStore>(*known)
               : refusal(Fault::service_unavailable,
                         "the file store cannot be created: " + obstacle_));
  }
}

}  // namespace coterie::s3
