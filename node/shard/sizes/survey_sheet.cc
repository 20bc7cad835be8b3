#include "node/shard/sizes/survey_sheet.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/limits.h"

namespace coterie::sizes {
namespace {

/// One bucket of a question.
struct AskedBucket {
  BucketId id;
  std::uint64_t flushes = 0;
  bool counts_redis_keys = false;
  std::size_t index = 0;
};

Doubt doubt_of(const Weight& living, std::uint64_t now_ms) {
  if (living.locks != 0) return Doubt::passing;
  const bool has_expired = living.first_expiry_ms != 0 && living.first_expiry_ms <= now_ms;
  return has_expired || living.estimates != 0 ? Doubt::lasting : Doubt::none;
}

/// Writes a row for each asked bucket that has data in the partition, and then a 0.
void write_rows(ByteWriter& writer, PartitionId partition, std::span<const AskedBucket> asked,
                const ShardCounts& counts, std::uint64_t now_ms) {
  BucketId last;
  const auto rows = counts.rows(partition);
  const BucketId first = asked.empty() ? BucketId() : asked.front().id;
  for (auto at = std::ranges::lower_bound(rows, first, {}, &ShardCounts::Row::bucket);
       at != rows.end(); ++at) {
    const ShardCounts::Row& row = *at;
    if (std::exchange(last, row.bucket) == row.bucket) continue;
    const auto bucket = std::ranges::lower_bound(asked, row.bucket, {}, &AskedBucket::id);
    if (bucket == asked.end()) break;
    if (bucket->id != row.bucket) continue;
    const Weight living = counts.of(partition, row.bucket, bucket->flushes).living;
    const RecordCounts& sum = living.counts;
    writer.varint(bucket->index + 1);
    writer.u64(living.hash);
    writer.varint(bucket->counts_redis_keys ? sum.heads : sum.records);
    writer.varint(bucket->counts_redis_keys ? sum.expiring_heads : sum.expiring_records);
    writer.varint(sum.bytes);
    writer.u8(std::to_underlying(doubt_of(living, now_ms)));
  }
  writer.varint(0);
}

/// Returns how many copies must agree, so that one of them has each acknowledged write.
std::size_t agreement_for(const Bucket& bucket, std::size_t copies) {
  if (bucket.is_local() || bucket.sloppy) return copies;
  return std::min(copies, std::max<std::size_t>(bucket.r, copies / 2 + 1));
}

}  // namespace

std::optional<Bytes> answer_survey(BytesView question, const Epoch& epoch,
                                   std::span<const SurveyedCopy> copies, const ShardCounts& counts,
                                   std::uint64_t now_ms) {
  Bytes out;
  ByteWriter writer(out);
  std::vector<AskedBucket> asked;
  for (ByteReader reader(question); reader.left() > 0;) {
    AskedBucket each{.id = BucketId{reader.u32()},
                     .flushes = reader.varint(),
                     .counts_redis_keys = reader.u8() != 0,
                     .index = asked.size()};
    const bool ascends = asked.empty() || asked.back().id < each.id;
    if (!reader.ok() || !ascends || asked.size() == limits::buckets) return std::nullopt;
    const Bucket* own = epoch.bucket(each.id);
    const bool is_current = own != nullptr && own->flushes >= each.flushes;
    if (is_current) each.flushes = own->flushes;
    writer.varint(each.flushes);
    writer.u8(is_current && own->is_flushing() ? 1 : 0);
    asked.push_back(each);
  }
  for (const SurveyedCopy& copy : copies) {
    writer.varint(copy.partition.value);
    writer.varint(epoch.configuration(copy.partition).value);
    writer.u8(copy.is_complete && counts.is_counted(copy.partition) ? 1 : 0);
    writer.varint(copy.stored_records);
    write_rows(writer, copy.partition, asked, counts, now_ms);
  }
  return out;
}

SurveySheet::SurveySheet(std::shared_ptr<const Epoch> epoch, std::span<const BucketId> buckets)
    : epoch_(std::move(epoch)), copies_(epoch_->partitions()), lacking_(copies_.size()) {
  for (const Bucket& bucket : epoch_->buckets()) {
    if (std::ranges::find(buckets, bucket.id) == buckets.end()) continue;
    buckets_.push_back(&bucket);
    quorum_ = std::max(quorum_, agreement_for(bucket, epoch_->replicas()));
  }
}

Bytes SurveySheet::question() const {
  Bytes out;
  ByteWriter writer(out);
  for (const Bucket* bucket : buckets_) {
    writer.u32(bucket->id.value);
    writer.varint(bucket->flushes);
    writer.u8(bucket->has_database_settings() ? 1 : 0);
  }
  return out;
}

bool SurveySheet::add(NodeId node, BytesView answer) {
  ByteReader reader(answer);
  std::vector<Flushes> flushes(buckets_.size());
  for (Flushes& each : flushes) each = {.number = reader.varint(), .is_prepared = reader.u8() != 0};
  if (!reader.ok()) return false;
  flushes_.push_back(std::move(flushes));
  while (reader.left() > 0) {
    const std::uint64_t number = reader.varint();
    const ConfigurationNumber configuration{reader.varint()};
    Copy copy{.answer = flushes_.size() - 1,
              .is_sure = reader.u8() != 0,
              .stored_records = reader.varint(),
              .first_row = rows_.size()};
    for (std::uint64_t index = reader.varint(); reader.ok() && index != 0;
         index = reader.varint()) {
      rows_.push_back({.bucket = index - 1,
                       .hash = reader.u64(),
                       .keys = reader.varint(),
                       .expiring = reader.varint(),
                       .bytes = reader.varint(),
                       .doubt = std::min(static_cast<Doubt>(reader.u8()), Doubt::passing)});
    }
    if (!reader.ok() || number >= copies_.size()) return false;
    const PartitionId partition{static_cast<std::uint32_t>(number)};
    if (std::ranges::count(epoch_->readers(partition), node) == 0) continue;
    copy.rows = rows_.size() - copy.first_row;
    copy.is_sure = copy.is_sure && configuration == epoch_->configuration(partition);
    copies_[number].push_back(copy);
    const auto sure = std::ranges::count_if(copies_[number], &Copy::is_sure);
    if (copy.is_sure && std::cmp_equal(sure, quorum_)) --lacking_;
  }
  return true;
}

SurveySheet::Row SurveySheet::row_of(const Copy& copy, std::size_t bucket) const {
  const auto rows = std::span(rows_).subspan(copy.first_row, copy.rows);
  const auto at = std::ranges::partition_point(
      rows, [bucket](const Row& each) { return each.bucket < bucket; });
  return at != rows.end() && at->bucket == bucket ? *at : Row();
}

/// Returns the counts on which most copies agree. Among equals, the earliest answer wins.
SurveySheet::Row SurveySheet::choose(PartitionId partition, std::size_t bucket,
                                     std::uint64_t flushes) const {
  const auto flushes_of = [&](const Copy& copy) { return flushes_[copy.answer][bucket]; };
  const auto votes = [&](const Copy& copy) {
    return copy.is_sure && flushes_of(copy).number == flushes && !flushes_of(copy).is_prepared;
  };
  const std::vector<Copy>& copies = copies_[partition.value];
  Row best{.doubt = Doubt::unknown};
  std::size_t best_votes = 0;
  std::size_t voters = 0;
  for (const Copy& copy : copies) {
    const Row row = row_of(copy, bucket);
    if (!votes(copy)) {
      if (best_votes > 0) continue;
      const Doubt doubt = std::min(best.doubt, copy.is_sure ? Doubt::flush : Doubt::unknown);
      if (flushes_of(copy).number == flushes && row.bytes >= best.bytes) best = row;
      best.doubt = doubt;
      continue;
    }
    ++voters;
    const auto equal =
        static_cast<std::size_t>(std::ranges::count_if(copies, [&](const Copy& other) {
          return votes(other) && row_of(other, bucket).hash == row.hash;
        }));
    if (equal <= best_votes) continue;
    best = row;
    best_votes = equal;
  }
  const std::size_t needed = agreement_for(*buckets_[bucket], epoch_->readers(partition).size());
  if (voters == 0 || best_votes >= needed) return best;
  const bool awaits_flush = std::cmp_less(voters, std::ranges::count_if(copies, &Copy::is_sure));
  const bool will_pass = best.doubt == Doubt::passing || best_votes < voters || awaits_flush;
  best.doubt = will_pass ? Doubt::passing : Doubt::lasting;
  return best;
}

std::vector<BucketCount> SurveySheet::result() const {
  std::vector<BucketCount> out;
  for (std::size_t bucket = 0; bucket < buckets_.size(); ++bucket) {
    BucketCount& count = out.emplace_back(BucketCount{.bucket = buckets_[bucket]->id});
    for (const auto& each : flushes_) count.flushes = std::max(count.flushes, each[bucket].number);
    for (std::uint32_t number = 0; number < copies_.size(); ++number) {
      const Row row = choose(PartitionId{number}, bucket, count.flushes);
      count.keys += row.keys;
      count.expiring += row.expiring;
      count.bytes += row.bytes;
      count.is_complete = count.is_complete && row.doubt != Doubt::unknown;
      count.is_changing =
          count.is_changing || row.doubt == Doubt::passing || row.doubt == Doubt::flush;
      const auto& copies = copies_[number];
      if (!copies.empty() && copies[0].answer == 0) count.held_bytes += row.bytes;
      count.partitions.push_back({.keys = row.keys,
                                  .stored_records = copies.empty() ? 0 : copies[0].stored_records,
                                  .doubt = row.doubt});
    }
    if (buckets_.size() > 1 && !count.is_changing)
      std::vector<PartitionCount>().swap(count.partitions);
  }
  return out;
}

}  // namespace coterie::sizes
