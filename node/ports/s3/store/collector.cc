#include "node/ports/s3/store/collector.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "base/wire/file_index.h"
#include "node/ports/s3/store/erasure.h"

namespace coterie::s3 {
namespace {

std::uint64_t whole_ms(Duration duration) {
  return static_cast<std::uint64_t>(duration / std::chrono::milliseconds(1));
}

FileStatus::Bucket status_of(const std::string& name, const Head& head) {
  static constexpr std::array<std::string_view, 3> versionings = {"off", "enabled", "suspended"};
  FileStatus::Bucket out{
      .name = name,
      .is_deleted = !head.is_open,
      .objects = head.sizes.objects,
      .bytes = head.sizes.bytes,
      .unfinished_bytes = head.sizes.unfinished_bytes,
      .garbage_bytes = head.sizes.garbage_bytes,
      .old_versions = head.sizes.old_versions,
      .old_bytes = head.sizes.old_bytes,
      .max_bytes = head.features.max_bytes,
      .versioning = versionings[std::to_underlying(head.features.versioning) % versionings.size()],
      .has_lock = head.features.locking.has_value()};
  if (head.exposure().by_acl) out.public_by.emplace_back("acl");
  if (head.exposure().by_policy) out.public_by.emplace_back("policy");
  if (head.exposure().by_objects) out.public_by.emplace_back("objects");
  return out;
}

}  // namespace

Collector::Collector(const StoreParts& parts, NodeId self, std::function<const RingView&()> view,
                     Ledger& ledger, Log& log)
    : parts_(parts),
      self_(self),
      view_(std::move(view)),
      ledger_(ledger),
      log_(log),
      alarm_(parts.clock, parts.timers, [this] { begin_round(); }) {
  alarm_.set(parts_.clock.now() + limits::s3_collector_pause);
}

void Collector::note_trouble(const Failure& failure) {
  if (failure.fault != Fault::no_such_bucket) trouble_ = message_of(failure);
}

template <class Then>
auto Collector::step(Then then) {
  return lifeline_.guard([this, kept = std::move(then)](auto reply) mutable {
    if (reply) return kept(*std::move(reply));
    note_trouble(reply.error());
    next_bucket();
  });
}

void Collector::begin_round() {
  trouble_.clear();
  round_end_ = parts_.clock.now() + limits::s3_collector_pause;
  const auto ids = file_store_in(*view_().epoch);
  if (!ids) {
    ledger_.update([](FileStatus& status) { status.buckets = nullptr; });
    return end_round();
  }
  const BucketClient catalog(parts_, *ids, std::string(catalog_key));
  catalog.call(ReadCatalog{},
               step([this, catalog](Catalog read) { on_catalog(catalog, std::move(read)); }));
}

void Collector::on_catalog(const BucketClient& catalog, Catalog read) {
  auto shown = std::make_shared<std::vector<FileStatus::Bucket>>();
  std::map<std::string, Pass> passes;
  is_hurried_ = ledger_.update_hurry(parts_.clock.now());
  for (auto& [name, head] : read.buckets) {
    shown->push_back(status_of(name, head));
    shown->back().is_tended_here = is_ours(name);
    // The node that looks after a bucket may not know that a disk is full.
    if (!shown->back().is_tended_here && !is_hurried_) continue;
    passes.insert(passes_.extract(name));
    queue_.emplace_back(std::move(name), head);
  }
  passes_ = std::move(passes);
  ledger_.update([&](FileStatus& status) {
    status.buckets = shown;
    status.is_held = read.is_held;
  });
  // Each node reads the whole catalog, so large clusters and catalogs need longer pauses.
  const std::size_t factor = std::max(view_().epoch->members().size() / 10, shown->size() / 100);
  round_end_ =
      parts_.clock.now() + limits::s3_collector_pause * static_cast<std::int64_t>(factor + 1);
  bucket_ = catalog;
  next_bucket();
}

bool Collector::is_ours(const std::string& name) const {
  const RingView& view = view_();
  const Bucket* index = view.epoch->bucket(file_index_name);
  if (index == nullptr) return false;
  for (const NodeId owner :
       view.epoch->readers(view.epoch->partition(view.epoch->token(*index, name)))) {
    if (owner == self_) return true;
    const PeerView* peer = view.peer(owner);
    if (peer != nullptr && peer->liveness == wire::Liveness::alive) return false;
  }
  return false;
}

void Collector::next_bucket() {
  // By a clock that is ahead, garbage would go before its readers have ended.
  const RingView& view = view_();
  if (view.clock_trust == ClockTrust::unverified || (view.clock && view.clock->passed))
    queue_.clear();
  if (queue_.empty()) return end_round();
  bucket_ = bucket_->other(std::move(queue_.back().first));
  listed_ = queue_.back().second;
  queue_.pop_back();
  Duration wait = parts_.options.garbage_wait;
  if (is_hurried_) wait = std::min<Duration>(wait, limits::s3_garbage_wait_full);
  // Send our verified time, because the call may run on a node whose clock is ahead.
  const Asker asker{.confirmed_ms = whole_ms(parts_.clock.wall_now().time_since_epoch())};
  bucket_->call(Tend{whole_ms(parts_.options.upload_silence), whole_ms(wait)},
                step([this](Tended tended) {
                  if (tended.garbage.empty()) return report(tended.head);
                  // The hold is read after the garbage. A backup that begins later copies an index
                  // in which these uploads are garbage already.
                  bucket_->catalog().call(
                      ReadCatalog{.wants_buckets = false},
                      step([this, found = std::move(tended)](const Catalog& catalog) mutable {
                        catalog.is_held ? report(found.head) : erase_garbage(std::move(found));
                      }));
                }),
                asker);
}

/// Gives the current bucket another turn after the others, unless the time of this round is over.
void Collector::come_again() {
  const bool is_queued = !queue_.empty() && queue_.front().first == bucket_->name();
  if (!is_queued && parts_.clock.now() < round_end_) queue_.emplace_front(bucket_->name(), listed_);
}

void Collector::erase_garbage(Tended tended) {
  Forget forget;
  Extents all;
  for (auto& [key, extents] : tended.garbage) {
    forget.keys.push_back(std::move(key));
    all.insert(all.end(), extents.begin(), extents.end());
  }
  // Garbage that cannot be erased must not keep the status from showing the bucket as it is.
  const auto end = [this, head = tended.head](const auto& outcome) {
    if (outcome) come_again();
    if (!outcome) note_trouble(outcome.error());
    report(head);
  };
  erase_blocks(*bucket_, std::move(all),
               lifeline_.guard([this, forget, end](const Outcome<std::uint64_t>& blocks) {
                 if (!blocks) return end(blocks);
                 ledger_.update([&](FileStatus& status) { status.collected_blocks += *blocks; });
                 bucket_->call(forget, lifeline_.guard(end));
               }));
}

void Collector::report(const std::optional<Head>& head) {
  const auto go_on = [this, head](auto /*reply*/) { head ? expire(*head) : next_bucket(); };
  const bool is_gone = !head || (!head->is_open && head->sizes.garbage_bytes == 0);
  if (is_gone || head->is_open != listed_.is_open) {
    return bucket_->call(Publish{bucket_->name()}, step(go_on));
  }
  // On full disks, the next two calls may fail. The lifecycle rules must still make room.
  if (head->is_public != listed_.is_public || head->features != listed_.features) {
    return bucket_->call(Publish{bucket_->name()}, lifeline_.guard(go_on));
  }
  if (head->sizes == listed_.sizes) return go_on(Done{});
  bucket_->catalog().call(ReportSizes{bucket_->name(), head->sizes}, lifeline_.guard(go_on));
}

void Collector::expire(const Head& head) {
  if (head.rules_revision == 0) return next_bucket();
  Pass& pass = passes_[bucket_->name()];
  if (pass.rules_revision != head.rules_revision) pass = {head.rules_revision, {}, Instant::min()};
  if (parts_.clock.now() < pass.due) return next_bucket();
  bucket_->call(Expire{pass.next}, step([this, &pass](Bytes next) {
                  pass.next = std::move(next);
                  if (pass.next.empty()) {
                    pass.due = parts_.clock.now() + limits::s3_lifecycle_interval;
                  } else {
                    come_again();
                  }
                  next_bucket();
                }),
                Asker{.confirmed_ms = confirmed_ms(view_(), parts_.clock)});
}

void Collector::end_round() {
  bool is_new_trouble = false;
  ledger_.update([&](FileStatus& status) {
    is_new_trouble = std::exchange(status.trouble, trouble_).empty() && !trouble_.empty();
  });
  if (is_new_trouble) log_.warn("s3", "garbage cannot be collected now: " + trouble_);
  alarm_.set(round_end_);
}

}  // namespace coterie::s3
