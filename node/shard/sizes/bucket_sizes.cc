#include "node/shard/sizes/bucket_sizes.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/text/byte_sizes.h"
#include "base/wire/error_texts.h"
#include "base/wire/merging.h"
#include "node/index/term_reader.h"
#include "node/shard/sizes/limits.h"
#include "storage/merging/draft.h"
#include "storage/records/record.h"

namespace coterie::sizes {
namespace {

std::uint64_t distance_between(std::uint64_t one, std::uint64_t other) {
  return std::max(one, other) - std::min(one, other);
}

Error refusal_of(const Bucket& bucket) {
  std::string text = bucket.name + " has reached its limit of " + size_text(bucket.max_bytes) +
                     " (" + std::to_string(bucket.max_bytes) + " bytes)";
  if (bucket.eviction == Eviction::expiring) text += ", and too few of its keys expire";
  if (!bucket.indexes.empty()) text += "; its indexes count, too";
  text += "; delete data, or run `cluster-admin bucket set " + bucket.name +
          "` with a higher --max-size or with --evict lru";
  return wire::error_with(ErrorReason::bucket_full, text);
}

/// Returns true if the operation adds a value to the record, or makes one longer.
bool adds_data(const merging::Operation& operation, merging::Draft& draft) {
  using merging::Scope;
  using merging::Verb;
  const auto grows = [&](const merging::Slot& slot) {
    return std::ranges::none_of(draft.cell(slot), [&](const merging::Element& element) {
      return element.is_value() && element.body.size() >= operation.text.size();
    });
  };
  switch (operation.verb) {
    case Verb::set_text:
    case Verb::add:
      return grows({});
    case Verb::add_member:
      return grows({.scope = Scope::set, .name = operation.name});
    case Verb::set_field:
    case Verb::add_to_field:
      return grows({.scope = Scope::map, .name = operation.name});
    default:
      return false;
  }
}

/// Returns true if a text and its index entries need more space than the stored values and theirs.
bool outgrows(BytesView text, const Record& stored, const Bucket& bucket) {
  if (bucket.indexes.empty()) return false;
  index::TermReader terms;
  std::size_t bytes = terms.entry_bytes(stored, bucket);
  for (const Sibling& sibling : stored.siblings) {
    bytes += bucket.is_merging() ? merging::element_of(sibling).body.size() : sibling.value.size();
  }
  return text.size() + terms.entry_bytes(text, bucket) > bytes;
}

bool adds_data(const wire::Put& put, const Record& stored, const Bucket& bucket) {
  if (put.is_change) {
    const auto change = merging::decode_change(put.value);
    if (!change) return false;
    merging::Draft draft(stored);
    std::optional<BytesView> text;
    for (const merging::Operation& operation : change->operations) {
      if (adds_data(operation, draft)) return true;
      if (operation.verb == merging::Verb::set_text) text = operation.text;
    }
    return text && outgrows(*text, stored, bucket);
  }
  if (bucket.resolver == Resolver::siblings && put.context.empty()) return true;
  std::size_t bytes = 0;
  for (const Sibling& sibling : stored.siblings) bytes += sibling.value.size();
  return put.value.size() > bytes || std::ranges::all_of(stored.siblings, &Sibling::is_delete) ||
         outgrows(put.value, stored, bucket);
}

}  // namespace

BucketSizes::BucketSizes(const Surveys::Parts& parts)
    : clock_(parts.clock),
      store_(parts.store),
      held_(parts.held),
      surveys_(parts, [this] { on_alert(); }),
      alarm_(parts.clock, parts.timers, [this] { begin_survey(); }) {}

void BucketSizes::set_view(const std::shared_ptr<const RingView>& view) {
  surveys_.set_view(view);
  shards_ = static_cast<std::int64_t>(surveys_.shards_in_cluster());
  if (view->epoch == epoch_) return;
  epoch_ = view->epoch;
  auto former = std::exchange(limited_, {});
  for (const Bucket& bucket : epoch_->buckets()) {
    if (bucket.max_bytes == 0 || bucket.is_staging()) continue;
    Limited& limited = limited_[bucket.id];
    if (former[bucket.id].flushes == bucket.flushes) limited = former[bucket.id];
    limited.bucket = &bucket;
    limited.flushes = bucket.flushes;
  }
  if (!limited_.empty()) survey_after(shards_ * limits::survey_hurried_pause_a_shard);
}

std::uint64_t BucketSizes::own_bytes(const Limited& limited) const {
  const ShardCounts* counts = store_.counts();
  return counts == nullptr ? 0 : counts->total(limited.bucket->id, limited.flushes).bytes;
}

std::uint64_t BucketSizes::estimate(const Limited& limited) const {
  // Other owners may have shown the survey a write that reached this shard later. So growth counts
  // only as far as the own copies exceed what the survey has found in their partitions.
  const std::uint64_t own = own_bytes(limited);
  const std::uint64_t known = std::max(limited.own_bytes, std::min(own, limited.held_bytes));
  const std::uint64_t sum = limited.surveyed_bytes + own;
  return sum - std::min(sum, known);
}

bool BucketSizes::is_full(const Limited& limited) const {
  const Bucket& bucket = *limited.bucket;
  if (bucket.eviction == Eviction::lru) return false;
  const bool can_evict = bucket.eviction == Eviction::expiring && limited.has_expiring;
  const std::uint64_t excess = bucket.max_bytes / 100 * limits::volatile_excess_percent;
  return estimate(limited) >= bucket.max_bytes + (can_evict ? excess : 0);
}

std::optional<std::uint64_t> BucketSizes::bytes_of(BucketId bucket) {
  const auto found = limited_.find(bucket);
  if (found == limited_.end()) return std::nullopt;
  const Limited& limited = found->second;
  const std::uint64_t bytes = estimate(limited);
  const std::uint64_t most = limited.bucket->max_bytes;
  // If the writes are spread over all partitions, this shard sees only a part of them.
  const std::uint64_t change = distance_between(own_bytes(limited), limited.own_bytes) *
                               epoch_->partitions() / std::max<std::size_t>(held_.copies(), 1);
  if (change >= std::max(distance_between(most, limited.surveyed_bytes) / 4, most / 128)) {
    survey_after(shards_ * limits::survey_hurried_pause_a_shard);
  }
  return bytes;
}

std::optional<Error> BucketSizes::refusal(BucketId bucket) {
  const auto found = limited_.find(bucket);
  if (found == limited_.end() || found->second.bucket->eviction == Eviction::lru) return {};
  (void)bytes_of(bucket);
  if (!is_full(found->second)) return {};
  alert_once(found->second);
  // Deletes on other shards may have made room.
  survey_after(std::max<Duration>(limits::survey_refusing_pause,
                                  shards_ * limits::survey_hurried_pause_a_shard));
  return refusal_of(*found->second.bucket);
}

Result<void> BucketSizes::check_put(BytesView key, const wire::Put& put) {
  auto refused = put.is_delete ? std::nullopt : refusal(put.key.bucket);
  if (!refused) return {};
  const auto stored = store_.read(Space::records, key);
  Record record;
  if (stored && stored->value) record = decode_record(key, *stored->value).value_or(Record());
  if (!adds_data(put, record, *epoch_->bucket(put.key.bucket))) return {};
  return std::unexpected(*std::move(refused));
}

std::vector<BucketId> BucketSizes::full_buckets() const {
  std::vector<BucketId> out;
  for (const auto& [id, limited] : limited_) {
    if (is_full(limited)) out.push_back(id);
  }
  return out;
}

void BucketSizes::alert_once(Limited& limited) {
  // A queue may be full and have room again many times in a second.
  if (limited.has_alerted || clock_.now() < limited.next_alert) return;
  limited.has_alerted = true;
  limited.next_alert = clock_.now() + limits::survey_pause;
  surveys_.alert();
}

void BucketSizes::on_alert() {
  if (limited_.empty()) return;
  owed_surveys_ = limits::surveys_an_alert;
  survey_after(shards_ * limits::survey_hurried_pause_a_shard);
}

void BucketSizes::survey_after(Duration pause) {
  if (!is_surveying_) alarm_.set(surveyed_at_ + pause);
}

void BucketSizes::begin_survey() {
  if (limited_.empty() || std::exchange(is_surveying_, true)) return;
  if (owed_surveys_ > 0) --owed_surveys_;
  std::vector<BucketId> buckets;
  for (auto& [id, limited] : limited_) {
    buckets.push_back(id);
    limited.next_own_bytes = own_bytes(limited);
  }
  surveys_.ask(buckets, [this](const std::vector<BucketCount>& counts) { on_survey(counts); });
}

void BucketSizes::on_survey(const std::vector<BucketCount>& counts) {
  is_surveying_ = false;
  surveyed_at_ = clock_.now();
  Duration pause = limits::survey_pause;
  std::size_t updated = 0;
  for (const BucketCount& count : counts) {
    const auto found = limited_.find(count.bucket);
    if (found == limited_.end() || found->second.flushes != count.flushes) continue;
    Limited& limited = found->second;
    ++updated;
    // A partition whose owners are all away still holds its data.
    limited.surveyed_bytes = std::max(count.bytes, count.is_complete ? 0 : limited.surveyed_bytes);
    limited.own_bytes = limited.next_own_bytes;
    limited.held_bytes = count.held_bytes;
    limited.has_expiring = count.expiring != 0;
    if (is_full(limited)) pause = limits::survey_full_pause;
    if (!is_full(limited)) limited.has_alerted = false;
  }
  if (updated < limited_.size()) pause = limits::survey_refusing_pause;
  survey_after(std::max<Duration>(pause, shards_ * limits::survey_pause_a_shard));
  if (owed_surveys_ > 0) survey_after(shards_ * limits::survey_hurried_pause_a_shard);
  for (const auto& [id, limited] : limited_) {
    if (limited.bucket->eviction != Eviction::lru) (void)bytes_of(id);
  }
}

}  // namespace coterie::sizes
