#include "ring/epoch_codec.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"
#include "base/limits/index_limits.h"
#include "ring/bucket_kinds.h"
#include "ring/feeds.h"
#include "ring/indexes/definitions.h"
#include "ring/sites.h"

namespace coterie {
namespace {

// The format version for epochs with no change of owners in progress.
constexpr std::uint16_t format_settled = 1;
constexpr std::uint16_t format_changing = 2;
// The format version for epochs after a bucket's R or W was raised.
constexpr std::uint16_t format_raised = 3;
// The format version for epochs during a resize, or after a bucket was deleted or restored.
constexpr std::uint16_t format_deleted = 4;
// The format version for epochs in which a bucket has the settings of a database.
constexpr std::uint16_t format_databases = 5;
// The format version for epochs that allow transactions. It has the same fields as the last one.
constexpr std::uint16_t format_transactions = 6;
// The format version for epochs in which a bucket is compressed.
constexpr std::uint16_t format_packed = 7;
// The format version for epochs in which a bucket has a feed.
constexpr std::uint16_t format_feeds = 8;
// The format version for epochs that use sites.
constexpr std::uint16_t format_sites = 9;
// The format version for epochs that use the autopilot, or have been balanced.
constexpr std::uint16_t format_autopilot = 10;
// The format version for epochs that allow large changes, flushes and size limits.
constexpr std::uint16_t format_large_changes = 11;
// The format version for epochs in which a bucket has a rate limit.
constexpr std::uint16_t format_rates = 12;
// The format version for epochs in which a bucket has an index.
constexpr std::uint16_t format_indexes = 13;
// The format version for epochs with rates of streams or repairs.
constexpr std::uint16_t format_stream_rates = 14;
// The format version for epochs in which an index has exact entries, and maybe types.
constexpr std::uint16_t format = 15;
constexpr std::size_t checksum_bytes = 8;
constexpr std::size_t members_with_short_places = 256;

template <class Tag>
void write(ByteWriter& writer, const Id128<Tag>& id) {
  writer.u64(id.high);
  writer.u64(id.low);
}

void write(ByteWriter& writer, const Feed& feed) {
  writer.varint(static_cast<std::uint64_t>(feed.keep.count()));
  if (feed.keep.count() == 0) return;
  writer.varint(feed.since);
  writer.varint(feed.resized_in);
  writer.u8(static_cast<std::uint8_t>(feed.former_w));
}

void write(ByteWriter& writer, const std::vector<Site>& sites) {
  writer.varint(sites.size());
  for (const Site& site : sites) {
    writer.sized(site.name);
    writer.u8(static_cast<std::uint8_t>(site.copies));
  }
}

void write(ByteWriter& writer, const Member& member, std::uint16_t version) {
  write(writer, member.id);
  writer.sized(member.zone);
  writer.varint(member.weight);
  writer.sized(member.address);
  if (version < format_sites) return;
  writer.sized(member.site);
  writer.u8(member.is_witness ? 1 : 0);
  if (version >= format_autopilot) writer.varint(member.tilt);
}

void write(ByteWriter& writer, const autopilot::State& state) {
  const autopilot::Policy& policy = state.policy;
  for (const bool flag : {policy.joins, policy.balances, policy.is_dry_run})
    writer.u8(flag ? 1 : 0);
  writer.varint(static_cast<std::uint64_t>(policy.replace_after.count()));
  writer.varint(policy.percent_per_day);
  writer.varint(static_cast<std::uint64_t>(policy.patience.count()));
  writer.varint(state.actions.size());
  for (const autopilot::Action& action : state.actions) {
    writer.varint(action.epoch);
    writer.u64(static_cast<std::uint64_t>(action.at.time_since_epoch().count()));
    writer.u8(std::to_underlying(action.kind));
    writer.sized(action.why);
    writer.varint(action.bytes);
    writer.varint(action.millionths);
    for (const auto* partitions : {&action.moved, &action.reordered}) {
      writer.varint(partitions->size());
      for (const PartitionId partition : *partitions) writer.varint(partition.value);
    }
  }
}

std::uint16_t format_of(const EpochContents& contents) {
  if (has_exact_indexes(contents.buckets)) return format;
  if (contents.rates != Rates()) return format_stream_rates;
  if (has_indexes(contents.buckets)) return format_indexes;
  if (std::ranges::any_of(contents.buckets, &Bucket::has_max_rate)) return format_rates;
  if (contents.has_large_changes) return format_large_changes;
  if (contents.uses_autopilot()) return format_autopilot;
  if (uses_sites(contents)) return format_sites;
  if (has_feeds(contents.buckets)) return format_feeds;
  if (has_compression(contents.buckets)) return format_packed;
  if (contents.has_transactions) return format_transactions;
  if (has_database_settings(contents.buckets)) return format_databases;
  const bool is_resizing = contents.new_replicas() != contents.replicas;
  if (is_resizing || contents.highest_deleted_bucket != BucketId{}) return format_deleted;
  const bool is_restored = std::ranges::any_of(
      contents.buckets, [](const Bucket& bucket) { return bucket.revision_base != 0; });
  if (is_restored || contents.next_revision_base != 0) return format_deleted;
  const bool has_least = std::ranges::any_of(contents.buckets, [](const Bucket& bucket) {
    return bucket.least_r != 0 || bucket.least_w != 0;
  });
  if (has_least) return format_raised;
  return contents.changes.empty() ? format_settled : format_changing;
}

void write(ByteWriter& writer, const Index& index, std::uint16_t version) {
  writer.u64(index.id);
  writer.sized(index.name);
  writer.u8(std::to_underlying(index.form));
  writer.varint(index.fields.size());
  for (const std::string& field : index.fields) writer.sized(field);
  if (version < format) return;
  writer.u8(index.has_exact_entries ? 1 : 0);
  writer.varint(index.types.size());
  for (const FieldType type : index.types) writer.u8(std::to_underlying(type));
  writer.sized(index.same_element);
}

void write(ByteWriter& writer, const Bucket& bucket, std::uint16_t version) {
  writer.varint(bucket.id.value);
  writer.sized(bucket.name);
  writer.u8(std::to_underlying(bucket.kind));
  writer.u8(static_cast<std::uint8_t>(bucket.r));
  writer.u8(static_cast<std::uint8_t>(bucket.w));
  writer.u8(bucket.sloppy ? 1 : 0);
  writer.u8(std::to_underlying(bucket.durability));
  writer.u8(std::to_underlying(bucket.resolver));
  writer.varint(static_cast<std::uint64_t>(bucket.default_ttl.count()));
  if (version < format_raised) return;
  writer.u8(static_cast<std::uint8_t>(bucket.least_r));
  writer.u8(static_cast<std::uint8_t>(bucket.least_w));
  if (version >= format_deleted) writer.varint(bucket.revision_base);
  if (version < format_databases) return;
  writer.u8(std::to_underlying(bucket.key_layout));
  writer.varint(bucket.database_number ? *bucket.database_number + 1ULL : 0);
  if (version >= format_packed) writer.u8(std::to_underlying(bucket.compression));
  if (version >= format_feeds) write(writer, bucket.feed);
  if (version < format_sites) return;
  writer.u8(std::to_underlying(bucket.r_sites));
  writer.u8(std::to_underlying(bucket.w_sites));
  if (version < format_large_changes) return;
  writer.varint(bucket.max_bytes);
  writer.u8(std::to_underlying(bucket.eviction));
  writer.varint(bucket.flushes);
  writer.varint(bucket.flush_step);
  if (bucket.is_flushing()) write(writer, bucket.flusher);
  writer.varint(bucket.missed_flushes.size());
  for (const MissedFlush& missed : bucket.missed_flushes) {
    write(writer, missed.node);
    writer.varint(missed.flush);
  }
  if (version < format_rates) return;
  writer.varint(bucket.max_requests_per_second);
  writer.varint(bucket.max_bytes_per_second);
  if (version < format_indexes) return;
  writer.varint(bucket.indexes.size());
  for (const Index& index : bucket.indexes) write(writer, index, version);
}

/// Writes node ids in short form, as indexes in the list of members.
class PlaceWriter {
 public:
  PlaceWriter(ByteWriter& writer, const std::vector<Member>& members)
      : writer_(writer), members_(members) {}

  void write(NodeId node) {
    const auto found = std::ranges::lower_bound(members_, node, {}, &Member::id);
    check(found != members_.end() && found->id == node, "owners and voters are members");
    const auto place = static_cast<std::uint16_t>(found - members_.begin());
    if (members_.size() <= members_with_short_places) {
      writer_.u8(static_cast<std::uint8_t>(place));
    } else {
      writer_.u16(place);
    }
  }

 private:
  ByteWriter& writer_;
  const std::vector<Member>& members_;
};

void write(ByteWriter& writer, PlaceWriter& places, const Change& change) {
  writer.varint(change.id);
  writer.u8(std::to_underlying(change.stage));
  writer.u8(change.is_paused ? 1 : 0);
  writer.varint(change.removed.size());
  for (const NodeId node : change.removed) places.write(node);
  writer.varint(change.handovers.size());
  for (const Handover& handover : change.handovers) {
    writer.varint(handover.partition.value);
    for (const NodeId owner : handover.new_owners) places.write(owner);
  }
  writer.varint(change.leaving.size());
  for (const NodeId node : change.leaving) places.write(node);
}

Bytes encode_contents(const EpochContents& contents) {
  Bytes out;
  ByteWriter writer(out);
  const std::uint16_t version = format_of(contents);
  writer.u16(version);
  writer.u32(contents.number.lineage);
  writer.u64(contents.number.number);
  write(writer, contents.cluster);
  writer.u64(contents.hash_seed);
  writer.u32(contents.partitions);
  writer.u8(static_cast<std::uint8_t>(contents.replicas));
  if (version >= format_deleted) {
    writer.u8(static_cast<std::uint8_t>(contents.new_replicas()));
    writer.varint(contents.highest_deleted_bucket.value);
    writer.varint(contents.next_revision_base);
  }
  if (version >= format_packed) writer.u8(contents.has_transactions ? 1 : 0);
  if (version >= format_feeds) writer.varint(contents.departures);
  if (version >= format_rates) writer.u8(contents.has_large_changes ? 1 : 0);
  if (version >= format_sites) {
    write(writer, contents.sites);
    write(writer, contents.new_sites);
  }
  writer.varint(contents.members.size());
  for (const Member& member : contents.members) write(writer, member, version);
  PlaceWriter places(writer, contents.members);
  writer.varint(contents.voters.size());
  for (const NodeId voter : contents.voters) places.write(voter);
  writer.varint(contents.buckets.size());
  for (const Bucket& bucket : contents.buckets) write(writer, bucket, version);
  for (std::size_t partition = 0; partition < contents.partitions; ++partition) {
    writer.u8(std::to_underlying(contents.stages[partition]));
    writer.varint(contents.configurations[partition].value);
    for (std::size_t i = 0; i < contents.replicas; ++i) {
      places.write(contents.owners[partition * contents.replicas + i]);
    }
  }
  if (version == format_settled) return out;
  writer.varint(contents.changes.size());
  for (const Change& change : contents.changes) write(writer, places, change);
  if (version >= format_autopilot) write(writer, contents.autopilot);
  if (version < format_stream_rates) return out;
  writer.varint(contents.rates.stream_bytes);
  writer.varint(contents.rates.repair_bytes);
  return out;
}

std::unexpected<Error> corrupt(std::string_view what) {
  return fail(ErrorCode::corrupt, "the epoch is damaged: " + std::string(what));
}

std::unexpected<Error> newer(std::string_view what) {
  return fail(ErrorCode::unsupported_version,
              "the epoch has " + std::string(what) + " of a newer build; upgrade this node");
}

/// Decodes an epoch's contents section by section. Each element count is checked against its limit
/// before memory is allocated. Epoch::make validates the values.
class Decoder {
 public:
  explicit Decoder(BytesView bytes) : reader_(bytes) {}

  Result<EpochContents> decode() {
    read_head();
    for (const auto part : {&Decoder::read_sites, &Decoder::read_members, &Decoder::read_voters,
                            &Decoder::read_buckets, &Decoder::read_partitions,
                            &Decoder::read_changes, &Decoder::read_autopilot}) {
      if (auto fine = (this->*part)(); !fine) return std::unexpected(std::move(fine.error()));
    }
    if (format_ >= format_stream_rates) {
      out_.rates = {.stream_bytes = reader_.varint(), .repair_bytes = reader_.varint()};
    }
    if (!reader_.finished()) return corrupt("it is truncated or too long");
    return std::move(out_);
  }

 private:
  template <class Id>
  Id read_id() {
    const std::uint64_t high = reader_.u64();
    return Id{.high = high, .low = reader_.u64()};
  }

  /// Reads a member's index and returns the member's id. If the index is too high, it returns the
  /// zero id, which Epoch::make refuses.
  NodeId read_place() {
    const std::size_t place =
        out_.members.size() <= members_with_short_places ? reader_.u8() : reader_.u16();
    return place < out_.members.size() ? out_.members[place].id : NodeId{};
  }

  void read_head() {
    format_ = reader_.u16();
    out_.has_transactions = format_ == format_transactions;
    out_.has_large_changes = format_ == format_large_changes;
    out_.number.lineage = reader_.u32();
    out_.number.number = reader_.u64();
    out_.cluster = read_id<ClusterId>();
    out_.hash_seed = reader_.u64();
    out_.partitions = reader_.u32();
    out_.replicas = reader_.u8();
    new_replicas_ = out_.replicas;
    if (format_ < format_deleted) return;
    new_replicas_ = reader_.u8();
    out_.highest_deleted_bucket = BucketId{static_cast<std::uint32_t>(reader_.varint())};
    out_.next_revision_base = reader_.varint();
    if (format_ >= format_packed) out_.has_transactions = reader_.u8() != 0;
    if (format_ >= format_feeds) out_.departures = reader_.varint();
    if (format_ >= format_rates) out_.has_large_changes = reader_.u8() != 0;
  }

  Result<void> read_sites() {
    if (format_ < format_sites) return {};
    for (std::vector<Site>* sites : {&out_.sites, &out_.new_sites}) {
      const std::uint64_t count = reader_.varint();
      if (!reader_.ok() || count > limits::sites_most) return corrupt("too many sites");
      for (std::uint64_t i = 0; i < count; ++i) {
        sites->push_back({.name = std::string(reader_.sized()), .copies = reader_.u8()});
      }
    }
    return {};
  }

  Result<void> read_members() {
    const std::uint64_t count = reader_.varint();
    if (!reader_.ok() || count > limits::nodes) return corrupt("too many members");
    for (std::uint64_t i = 0; i < count && reader_.ok(); ++i) {
      Member& member = out_.members.emplace_back();
      member.id = read_id<NodeId>();
      member.zone = reader_.sized();
      const std::uint64_t weight = reader_.varint();
      member.weight = weight <= limits::weight_most ? static_cast<std::uint32_t>(weight) : 0;
      member.address = reader_.sized();
      if (format_ < format_sites) continue;
      member.site = reader_.sized();
      member.is_witness = reader_.u8() != 0;
      if (format_ >= format_autopilot) member.tilt = static_cast<std::uint32_t>(reader_.varint());
    }
    return {};
  }

  Result<void> read_voters() {
    const std::uint64_t count = reader_.varint();
    if (!reader_.ok() || count > limits::voters_most) return corrupt("too many voters");
    for (std::uint64_t i = 0; i < count; ++i) out_.voters.push_back(read_place());
    return {};
  }

  Result<void> read_buckets() {
    const std::uint64_t count = reader_.varint();
    if (!reader_.ok() || count > limits::buckets) return corrupt("too many buckets");
    for (std::uint64_t i = 0; i < count; ++i) {
      if (auto fine = read_bucket(); !fine) return fine;
    }
    return {};
  }

  Result<void> read_bucket() {
    Bucket& bucket = out_.buckets.emplace_back();
    const std::uint64_t id = reader_.varint();
    bucket.id = BucketId{static_cast<std::uint32_t>(id)};
    bucket.name = reader_.sized();
    const std::uint8_t kind = reader_.u8();
    bucket.r = reader_.u8();
    bucket.w = reader_.u8();
    const std::uint8_t sloppy = reader_.u8();
    const std::uint8_t durability = reader_.u8();
    const std::uint8_t resolver = reader_.u8();
    const std::uint64_t ttl_ms = reader_.varint();
    if (format_ >= format_raised) {
      bucket.least_r = reader_.u8();
      bucket.least_w = reader_.u8();
    }
    if (format_ >= format_deleted) bucket.revision_base = reader_.varint();
    if (!reader_.ok() || id != bucket.id.value || sloppy > 1) return corrupt("a malformed bucket");
    if (ttl_ms > static_cast<std::uint64_t>(limits::time_to_live_most.count())) {
      return corrupt("a bucket's time to live");
    }
    if (kind > std::to_underlying(BucketKind::linearizable) ||
        durability > std::to_underlying(Durability::interval) ||
        resolver > std::to_underlying(Resolver::merge)) {
      return newer("a bucket's property");
    }
    bucket.kind = static_cast<BucketKind>(kind);
    bucket.sloppy = sloppy == 1;
    bucket.durability = static_cast<Durability>(durability);
    bucket.resolver = static_cast<Resolver>(resolver);
    bucket.default_ttl = std::chrono::milliseconds(ttl_ms);
    return format_ >= format_databases ? read_later_settings(bucket) : Result<void>();
  }

  Feed read_feed() {
    const std::chrono::seconds keep(static_cast<std::int64_t>(reader_.varint()));
    if (keep.count() == 0) return {};
    return {.keep = keep,
            .since = reader_.varint(),
            .resized_in = reader_.varint(),
            .former_w = reader_.u8()};
  }

  Result<void> read_later_settings(Bucket& bucket) {
    const std::uint8_t layout = reader_.u8();
    const std::uint64_t database = reader_.varint();
    const std::uint8_t compression = format_ >= format_packed ? reader_.u8() : std::uint8_t{0};
    if (format_ >= format_feeds) bucket.feed = read_feed();
    if (format_ >= format_sites) {
      bucket.r_sites = static_cast<SiteQuorum>(reader_.u8());
      bucket.w_sites = static_cast<SiteQuorum>(reader_.u8());
    }
    if (format_ >= format_large_changes) {
      bucket.max_bytes = reader_.varint();
      bucket.eviction = static_cast<Eviction>(reader_.u8());
      bucket.flushes = reader_.varint();
      bucket.flush_step = reader_.varint();
      if (bucket.is_flushing()) bucket.flusher = read_id<NodeId>();
      for (std::uint64_t left = reader_.varint(); left > 0 && reader_.ok(); --left) {
        bucket.missed_flushes.push_back({.node = read_id<NodeId>(), .flush = reader_.varint()});
      }
    }
    if (format_ >= format_rates) {
      bucket.max_requests_per_second = reader_.varint();
      bucket.max_bytes_per_second = reader_.varint();
    }
    if (!reader_.ok() || database > limits::buckets) return corrupt("a malformed bucket");
    if (layout > std::to_underlying(KeyLayout::atomic) ||
        compression > std::to_underlying(Compression::zstd) ||
        bucket.eviction > Eviction::expiring ||
        std::max(bucket.r_sites, bucket.w_sites) > SiteQuorum::each) {
      return newer("a bucket's property");
    }
    bucket.compression = static_cast<Compression>(compression);
    bucket.key_layout = static_cast<KeyLayout>(layout);
    if (database != 0) bucket.database_number = static_cast<std::uint32_t>(database - 1);
    return format_ >= format_indexes ? read_indexes(bucket) : Result<void>();
  }

  Result<void> read_indexes(Bucket& bucket) {
    const std::uint64_t count = reader_.varint();
    if (!reader_.ok() || count > limits::indexes_a_bucket) return corrupt("too many indexes");
    for (std::uint64_t i = 0; i < count; ++i) {
      Index& index = bucket.indexes.emplace_back();
      index.id = reader_.u64();
      index.name = reader_.sized();
      index.form = static_cast<TermForm>(reader_.u8());
      const std::uint64_t fields = reader_.varint();
      if (!reader_.ok() || fields > limits::index_fields) return corrupt("a malformed index");
      if (index.form > TermForm::hashed) return newer("an index");
      while (index.fields.size() < fields) index.fields.emplace_back(reader_.sized());
      if (format_ < format) continue;
      index.has_exact_entries = reader_.u8() != 0;
      const std::uint64_t types = reader_.varint();
      if (types > fields) return corrupt("a malformed index");
      while (index.types.size() < types) {
        if (index.types.emplace_back(FieldType{reader_.u8()}) > FieldType::nocase)
          return newer("an index");
      }
      index.same_element = reader_.sized();
    }
    return {};
  }

  Result<void> read_partitions() {
    if (!reader_.ok() || out_.partitions > limits::partitions_most ||
        std::max(out_.replicas, new_replicas_) > limits::copies_most) {
      return corrupt("too many partitions or replicas");
    }
    out_.owners.reserve(std::size_t{out_.partitions} * out_.replicas);
    out_.configurations.reserve(out_.partitions);
    out_.stages.reserve(out_.partitions);
    for (std::uint32_t partition = 0; partition < out_.partitions && reader_.ok(); ++partition) {
      const std::uint8_t stage = reader_.u8();
      if (!is_stage(stage)) return newer("a stage");
      out_.stages.push_back(static_cast<Stage>(stage));
      out_.configurations.push_back(ConfigurationNumber{reader_.varint()});
      for (std::uint32_t i = 0; i < out_.replicas; ++i) out_.owners.push_back(read_place());
    }
    return {};
  }

  static bool is_stage(std::uint8_t stage) {
    return stage <= std::to_underlying(Stage::cut_over) ||
           stage == std::to_underlying(Stage::aborting);
  }

  Result<void> read_changes() {
    if (format_ == format_settled) return {};
    const std::uint64_t count = reader_.varint();
    if (!reader_.ok() || count > out_.partitions) return corrupt("too many changes");
    for (std::uint64_t i = 0; i < count && reader_.ok(); ++i) {
      if (auto fine = read_change(); !fine) return fine;
    }
    return {};
  }

  Result<void> read_change() {
    Change& change = out_.changes.emplace_back();
    change.id = reader_.varint();
    const std::uint8_t stage = reader_.u8();
    const std::uint8_t paused = reader_.u8();
    const std::uint64_t removed = reader_.varint();
    if (!reader_.ok() || paused > 1 || removed > out_.members.size()) {
      return corrupt("a malformed change");
    }
    if (!is_stage(stage)) return newer("a stage");
    change.stage = static_cast<Stage>(stage);
    change.is_paused = paused == 1;
    for (std::uint64_t i = 0; i < removed; ++i) change.removed.push_back(read_place());
    const std::uint64_t handovers = reader_.varint();
    if (!reader_.ok() || handovers > out_.partitions) return corrupt("a malformed change");
    for (std::uint64_t i = 0; i < handovers && reader_.ok(); ++i) {
      Handover& handover = change.handovers.emplace_back();
      const std::uint64_t partition = reader_.varint();
      if (partition >= out_.partitions)
        return corrupt("a change names a partition that does not exist");
      handover.partition = PartitionId{static_cast<std::uint32_t>(partition)};
      for (std::uint32_t n = 0; n < new_replicas_; ++n) handover.new_owners.push_back(read_place());
    }
    const std::uint64_t leaving = reader_.varint();
    if (!reader_.ok() || leaving > out_.members.size()) return corrupt("a malformed change");
    for (std::uint64_t i = 0; i < leaving; ++i) change.leaving.push_back(read_place());
    return {};
  }

  Result<void> read_autopilot() {
    if (format_ < format_autopilot) return {};
    autopilot::Policy& policy = out_.autopilot.policy;
    for (bool* flag : {&policy.joins, &policy.balances, &policy.is_dry_run}) {
      *flag = reader_.u8() != 0;
    }
    policy.replace_after = std::chrono::seconds(static_cast<std::int64_t>(reader_.varint()));
    policy.percent_per_day = static_cast<std::uint32_t>(reader_.varint());
    policy.patience = std::chrono::seconds(static_cast<std::int64_t>(reader_.varint()));
    const std::uint64_t count = reader_.varint();
    if (!reader_.ok() || count > limits::autopilot_actions) return corrupt("too many actions");
    for (std::uint64_t i = 0; i < count; ++i) {
      if (auto fine = read_action(); !fine) return fine;
    }
    return {};
  }

  Result<void> read_action() {
    autopilot::Action& action = out_.autopilot.actions.emplace_back();
    action.epoch = reader_.varint();
    action.at = WallTime(std::chrono::milliseconds(static_cast<std::int64_t>(reader_.u64())));
    action.kind = static_cast<autopilot::ActionKind>(reader_.u8());
    if (action.kind > autopilot::ActionKind::stop) return newer("an action");
    action.why = reader_.sized();
    action.bytes = reader_.varint();
    action.millionths = static_cast<std::uint32_t>(reader_.varint());
    for (auto* partitions : {&action.moved, &action.reordered}) {
      const std::uint64_t count = reader_.varint();
      if (!reader_.ok() || count > limits::balanced_partitions)
        return corrupt("a malformed action");
      for (std::uint64_t i = 0; i < count; ++i) {
        partitions->push_back(PartitionId{static_cast<std::uint32_t>(reader_.varint())});
      }
    }
    return {};
  }

  ByteReader reader_;
  std::uint16_t format_ = 0;
  std::uint32_t new_replicas_ = 0;
  EpochContents out_;
};

}  // namespace

Bytes encode_epoch(const Epoch& epoch) {
  Bytes out = encode_contents(epoch.contents());
  ByteWriter(out).u64(epoch.hash());
  return out;
}

std::uint64_t content_hash(const EpochContents& contents) {
  return hash64(encode_contents(contents));
}

Result<Epoch> decode_epoch(BytesView bytes) {
  const std::uint16_t version = ByteReader(bytes).u16();
  if (version > format) return newer("a format");
  if (version == 0 || bytes.size() <= checksum_bytes) return corrupt("truncated");
  const BytesView body = bytes.substr(0, bytes.size() - checksum_bytes);
  const std::uint64_t checksum = ByteReader(bytes.substr(body.size())).u64();
  if (hash64(body) != checksum) return corrupt("the checksum is wrong");
  auto contents = Decoder(body).decode();
  if (!contents) return std::unexpected(std::move(contents.error()));
  auto epoch = Epoch::make(std::move(*contents));
  if (!epoch) {
    if (epoch.error().code == ErrorCode::invalid_argument) return corrupt(epoch.error().message);
    return epoch;
  }
  // Accept only the exact bytes that encode_epoch() would write, so that equal epochs always have
  // equal hashes. hash() is the checksum of those bytes.
  if (epoch->hash() != checksum) return corrupt("it is not in the canonical encoding");
  return epoch;
}

}  // namespace coterie
