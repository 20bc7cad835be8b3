#include "client/feed/reader.h"

#include <algorithm>

#include "client/feed/first_read.h"
#include "client/feed/note_polls.h"
#include "ring/feeds.h"

namespace coterie::client::feed {

using Phase = FeedCursor::Phase;

/// The state of a reader from its start or a gap until the next gap.
struct Reader::Pass {
  Pass(Reader& reader, const Bucket& bucket, FeedCursor from)
      : cursor(std::move(from)), work(*reader.cluster_, bucket, [&reader] { reader.wake({}); }) {}

  FeedCursor cursor;
  Work work;
  KeyReads reads{work};
  FirstRead first_read{work, reads, cursor};
  NotePolls polls{work, reads, cursor};
  std::string cause_of_gap;
  /// The first cursor of a pass gets a page without records. A program can thus keep it before any
  /// record, and learns of that record's delete even after a crash.
  bool owes_page = false;
  bool is_caught_up = false;
  std::optional<Instant> stuck_since;
  /// How often the reader has checked the ring since limits::feed_silence_patience ran out.
  std::uint32_t last_looks = 0;
};

Reader::Reader(std::unique_ptr<Cluster> cluster, FeedOptions options, Random random)
    : cluster_(std::move(cluster)), options_(std::move(options)), random_(random) {}

Reader::~Reader() = default;

void Reader::open(Callback<bool> done) {
  opened_ = std::move(done);
  until_ = cluster_->clock().now() + cluster_->deadline() + limits::feed_ring_patience;
  wake({});
}

void Reader::next(std::chrono::milliseconds at_most, Callback<FeedPage> done) {
  waiting_ = std::move(done);
  until_ = cluster_->clock().now() +
           std::min<std::chrono::milliseconds>(at_most, std::chrono::days(365));
  wake({});
}

void Reader::wake(Duration after) {
  alarm_.set(cluster_->clock().now() + after);
}

void Reader::look() {
  if (!opened_ && !waiting_) return;
  const auto advanced = advance();
  const Instant now = cluster_->clock().now();
  const bool has_ring = pass_ != nullptr && !doubts_ring_since_;
  if (opened_) {
    if (!advanced) return std::exchange(opened_, nullptr)(std::unexpected(advanced.error()));
    const bool has_start =
        has_ring && (pass_->cursor.phase != Phase::starting || pass_->cursor.follows_gap);
    if (has_start) return std::exchange(opened_, nullptr)(true);
    if (now >= until_) {
      return std::exchange(opened_, nullptr)(std::unexpected(trouble().value_or(
          Error{.code = ErrorCode::unavailable, .message = "too few nodes answered in time"})));
    }
  } else if (!advanced) {
    return std::exchange(waiting_, nullptr)(std::unexpected(advanced.error()));
  } else if (now >= until_ || pass_->work.has_events() || pass_->owes_page) {
    return std::exchange(waiting_, nullptr)(take_page());
  }
  wake(std::min<Duration>(limits::feed_look_pause, until_ - now));
}

Result<void> Reader::advance() {
  const auto bucket = find_bucket();
  if (!bucket) return std::unexpected(bucket.error());
  if (*bucket == nullptr) return {};
  if (pass_ == nullptr) {
    if (auto begun = begin(**bucket); !begun) return begun;
    return advance();  // the cursor may know a newer ring than the client
  }
  if (const auto& refusal = pass_->work.refusal()) return std::unexpected(*refusal);
  follow_ring(**bucket);
  run_phase();
  return {};
}

/// Returns null while the client's ring may be outdated.
Result<const Bucket*> Reader::find_bucket() {
  const Epoch& epoch = cluster_->epoch();
  const Bucket* bucket = epoch.bucket(options_.bucket);
  const bool is_old = pass_ != nullptr && pass_->cursor.cluster == epoch.cluster() &&
                      pass_->cursor.epoch > epoch.number();
  if (bucket != nullptr && bucket->has_feed() && !is_old) {
    doubts_ring_since_.reset();
    return bucket;
  }
  const Instant now = cluster_->clock().now();
  if (!doubts_ring_since_) doubts_ring_since_ = now;
  // A bucket or feed that is missing from a fresh ring is most likely a mistake, so say it soon.
  const Duration patience =
      is_old ? Duration(limits::feed_ring_patience) : Duration(limits::feed_ring_look_pause);
  if (now < *doubts_ring_since_ + patience) {
    cluster_->seek_ring(is_old ? pass_->cursor.epoch : epoch.number());
    return nullptr;
  }
  if (bucket == nullptr) {
    return fail(ErrorCode::unknown_bucket, "there is no bucket \"" + options_.bucket + '"');
  }
  if (!bucket->has_feed()) {
    return fail(ErrorCode::invalid_argument,
                "the bucket " + bucket->name + " has no feed; to turn it on, run: cluster-admin " +
                    "bucket set " + bucket->name + " --feed 24h");
  }
  doubts_ring_since_.reset();
  return bucket;
}

Result<void> Reader::begin(const Bucket& bucket) {
  const std::uint64_t all = cluster_->epoch().partitions();
  if (options_.part == 0 || options_.part > options_.parts || options_.parts > all) {
    return fail(ErrorCode::invalid_argument,
                "a reader's part is from 1 to the number of parts, and there are at most " +
                    std::to_string(all) + " parts");
  }
  const auto end_of = [&](std::uint32_t part) {
    return PartitionId{static_cast<std::uint32_t>(all * part / options_.parts)};
  };
  partitions_ = {end_of(options_.part - 1), end_of(options_.part)};
  if (options_.cursor.empty()) {
    start_anew(bucket, {});
    return {};
  }
  auto cursor = wire::decode_feed_cursor(options_.cursor);
  if (!cursor) return std::unexpected(cursor.error());
  if (cursor->bucket != bucket.name) {
    return fail(ErrorCode::invalid_argument,
                "the cursor belongs to the bucket " + cursor->bucket + ", not to " + bucket.name);
  }
  const bool has_other_part = cursor->first_partition != partitions_.first.value ||
                              cursor->end_partition != partitions_.second.value;
  if (has_other_part && cursor->cluster == cluster_->epoch().cluster()) {
    return fail(ErrorCode::invalid_argument,
                "the cursor belongs to another part of the bucket; a reader keeps its part for as "
                "long as it keeps its cursor");
  }
  if (cursor->phase == Phase::starting) {
    start_anew(bucket, "the reader was stopped at the beginning of a gap");
    return {};
  }
  pass_ = std::make_unique<Pass>(*this, bucket, *std::move(cursor));
  return {};
}

void Reader::start_anew(const Bucket& bucket, const std::string& cause_of_gap) {
  const Epoch& epoch = cluster_->epoch();
  FeedCursor cursor{.bucket = bucket.name,
                    .cluster = epoch.cluster(),
                    .bucket_id = bucket.id,
                    .since = bucket.feed.since,
                    .has_key_events = has_key_events(bucket),
                    .first_partition = partitions_.first.value,
                    .end_partition = partitions_.second.value,
                    .next_partition = partitions_.first.value,
                    .follows_gap = !cause_of_gap.empty(),
                    .pass = random_.next() >> 1 | 1,
                    .epoch = epoch.number()};
  settle(cursor, epoch);
  // The events that still wait are dropped, because all records follow again.
  pass_ = std::make_unique<Pass>(*this, bucket, std::move(cursor));
  next_ring_look_ = {};
  pass_->cause_of_gap = cause_of_gap;
}

void Reader::follow_ring(const Bucket& bucket) {
  const Epoch& epoch = cluster_->epoch();
  const Instant now = cluster_->clock().now();
  const bool is_new_epoch = pass_->cursor.epoch != epoch.number();
  if (!pass_->polls.take_news_of_loss() && !is_new_epoch && now < next_ring_look_) return;

  const auto follow = [&] {
    follow_members(pass_->cursor, epoch, [this](NodeId id) { return cluster_->shards_of(id); });
  };
  std::string cause = cause_of_other_feed(pass_->cursor, epoch, bucket);
  if (cause.empty() && pass_->cursor.epoch > epoch.number()) {
    cause = "the cluster was set back to an earlier state";
  }
  if (cause.empty() && pass_->cursor.phase == Phase::starting) {
    settle(pass_->cursor, epoch);  // what happened before the start does not count
  }
  if (cause.empty()) {
    follow();
    cause = gap_in(pass_->cursor, epoch).value_or("");
  }
  if (!cause.empty() || pass_->cursor.phase != Phase::following || !pass_->polls.is_stuck()) {
    pass_->stuck_since.reset();
    pass_->last_looks = 0;
  } else if (!pass_->stuck_since) {
    pass_->stuck_since = now;
  } else if (now >= next_ring_look_ && now - *pass_->stuck_since > limits::feed_silence_patience) {
    ++pass_->last_looks;
  }
  if (pass_->last_looks >= limits::feed_last_looks) {
    cause = "a node does not answer, and another one has lost changes or has left the cluster";
  }
  if (!cause.empty()) {
    start_anew(bucket, cause);
    follow();
  }
  if (is_new_epoch) pass_->polls.begin_round();
  pass_->work.set_bucket(bucket);
  if (now >= next_ring_look_) next_ring_look_ = now + limits::feed_ring_look_pause;
}

void Reader::run_phase() {
  Pass& pass = *pass_;
  FeedCursor& cursor = pass.cursor;
  if (pass.owes_page) return;
  pass.reads.advance();
  if (cursor.phase == Phase::starting && pass.polls.take_stock()) {
    cursor.phase = options_.from_now && !cursor.follows_gap ? Phase::following : Phase::reading;
    if (cursor.follows_gap) {
      pass.work.deliver({.kind = FeedEvent::Kind::gap, .cause = pass.cause_of_gap});
    }
    pass.owes_page = true;
    return;
  }
  if (cursor.phase == Phase::reading) {
    pass.first_read.advance();
    if (!pass.first_read.is_done()) return;
    pass.work.deliver({.kind = FeedEvent::Kind::complete, .ends_gap = cursor.follows_gap});
    cursor.phase = Phase::following;
  }
  if (cursor.phase == Phase::following && pass.polls.take_stock()) {
    pass.owes_page = !std::exchange(pass.is_caught_up, true);
  }
  if (pass.work.has_room()) pass.polls.poll();
}

std::optional<Error> Reader::trouble() const {
  if (pass_ == nullptr || doubts_ring_since_) return std::nullopt;
  auto out =
      pass_->cursor.phase == Phase::reading ? pass_->first_read.trouble() : pass_->polls.trouble();
  if (out && pass_->stuck_since) {
    out->message += ". After " + std::to_string(limits::feed_silence_patience.count()) +
                    " s of waiting, the reader reads all records again from the other nodes";
  }
  return out;
}

FeedPage Reader::take_page() {
  pass_->owes_page = false;
  return {.events = pass_->work.take_events(),
          .cursor = wire::encode(pass_->cursor),
          .pass = pass_->cursor.pass,
          .is_caught_up = pass_->is_caught_up,
          .trouble = trouble()};
}

}  // namespace coterie::client::feed
