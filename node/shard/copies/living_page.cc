#include "node/shard/copies/living_page.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "node/replica/read.h"
#include "storage/counts/shard_counts.h"
#include "storage/records/key.h"
#include "storage/records/record.h"
#include "storage/records/register.h"
#include "storage/walker.h"

namespace coterie {
namespace {

/// The minimum number of consecutive dead records that are remembered as a stretch.
constexpr std::size_t stretch_records_least = 16;
/// An expired record joins a stretch only after this delay, because the clocks of coordinators
/// differ. Otherwise a coordinator whose clock is behind could not use the stretch.
constexpr std::uint64_t stretch_margin_ms = 1000;
/// The scan decodes registers up to this size to see whether they are empty.
constexpr std::size_t empty_register_bytes_most = 4096;

constexpr std::size_t cold_scan_steps = 256;

/// What a record means to a client.
struct Life {
  enum class State : std::uint8_t {
    living,
    /// The record is probably invisible, but a merge with another owner's record may show it.
    hidden,
    dead,
  };
  State state = State::living;
  std::uint64_t dead_since_ms = 0;
  bool may_be_outline = false;
};

Life life_of(const Record& record, Resolver resolver, std::uint64_t now_ms) {
  const bool merges = resolver == Resolver::merge;
  Life out{.state = Life::State::dead};
  bool has_expired = false;
  for (const Sibling& sibling : record.siblings) {
    out.may_be_outline |= sibling.value.empty();
    // A counter's shares and cancels both have `is_delete`. Only the shares have a timestamp.
    if (sibling.is_delete && (!merges || sibling.timestamp == Timestamp{})) continue;
    const bool is_expired = sibling.expires_ms != 0 && sibling.expires_ms <= now_ms;
    has_expired |= is_expired;
    out.dead_since_ms = std::max(out.dead_since_ms, sibling.expires_ms);
    if (!is_expired) out.state = Life::State::living;
  }
  if (merges && has_expired) out.state = Life::State::hidden;
  return out;
}

Result<Life> life_of(const Bucket& bucket, BytesView key, BytesView value, std::uint64_t now_ms) {
  if (!is_register(value)) {
    const auto record = decode_record(key, value);
    if (!record) return std::unexpected(record.error());
    return life_of(*record, bucket.resolver, now_ms);
  }
  if (value.size() > empty_register_bytes_most) {
    const auto digest = replica::read_digest(key, value);
    return digest ? Result<Life>() : std::unexpected(digest.error());
  }
  const auto contents = decode_register(key, value);
  if (!contents) return std::unexpected(contents.error());
  const bool is_empty = records_in(*contents) == 0 && !contents->marks.lock;
  return Life{.state = is_empty ? Life::State::dead : Life::State::living};
}

/// Returns true if the scan needs nothing of dead records, and the store's counts show that the
/// bucket has no living records in the partition.
bool is_barren(Store& store, const wire::ReplicaScan& message) {
  const ShardCounts* counts = store.counts();
  const PartitionId partition = message.scope.partition;
  return message.dead_at_ms != 0 && !message.hashes_dead && counts != nullptr &&
         counts->is_counted(partition) &&
         std::ranges::count(counts->rows(partition), message.bucket, &ShardCounts::Row::bucket) ==
             0;
}

/// Returns true if the scan may use stretches. A stretch does not name its bucket, so all keys of
/// the scan's range must have the same token and bucket.
bool may_use_stretches(const wire::ReplicaScan& message) {
  const BytesView head = message.from.substr(0, key_overhead_bytes - sizeof(std::uint16_t));
  return message.dead_at_ms != 0 && message.from.size() > key_overhead_bytes &&
         message.to.starts_with(head);
}

/// Returns the stretch over which the scan may jump at `edge`, or null. A hash stands for a whole
/// stretch, so a scan that needs it cannot use a part of one.
const DeadStretches::Stretch* stretch_at(const DeadStretches& stretches, BytesView edge,
                                         const wire::ReplicaScan& message) {
  const auto* found = stretches.find(edge, message.descends, message.dead_at_ms);
  if (found == nullptr || !message.hashes_dead) return found;
  return found->from == edge && found->to <= message.to ? found : nullptr;
}

/// Returns how many records a copy looks at for a page of `records` living ones. A cold store takes
/// smaller steps, because it fetches them from the disk before it knows whether it needs them.
std::size_t scan_steps(std::size_t records, bool is_cold) {
  return is_cold ? std::max(records + 1, cold_scan_steps) : records + limits::range_scan_records;
}

/// Returns the key ranges that the scan must read. It can skip slices that lack its bucket.
std::vector<BucketSlices::Stretch> parts_to_read(const BucketSlices* slices,
                                                 const wire::ReplicaScan& message) {
  const KeyRange range{Bytes(message.from), Bytes(message.to)};
  const bool has_one_token = message.to.starts_with(message.from.substr(0, sizeof(Token))) &&
                             message.from.size() > sizeof(Token);
  if (slices == nullptr || message.descends || has_one_token) return {{range}};
  return slices->stretches(message.scope.partition, range,
                           [&message](BucketId bucket) { return bucket == message.bucket; });
}

/// The walk through the range. An *edge* is the bound between the read and the unread keys.
class LivingWalk {
 public:
  explicit LivingWalk(const LivingScan& scan)
      : scan_(scan),
        asked_(scan.message),
        wanted_(page_records(asked_.limit_records)),
        steps_(scan_steps(wanted_, !scan.store.is_at_hand(Space::records, {}))),
        edge_(asked_.descends ? asked_.to : asked_.from),
        part_{.entries = limits::range_scan_entries,
              .detail = Detail::outline,
              .descends = asked_.descends},
        run_{.begin = edge_},
        uses_stretches_(may_use_stretches(asked_)) {}

  Result<CopyPage> read() {
    (void)jump();
    for (const BucketSlices::Stretch& part : parts_to_read(scan_.slices, asked_)) {
      if (!asked_.descends) edge_ = std::max(edge_, part.keys.from);
      if (auto read = read_until(part.keys.to); !read) return std::unexpected(read.error());
      if (damage_) return scan_.on_damage(edge_, *damage_);
      if (page_.is_truncated) break;
    }
    end_run();
    return fill_values();
  }

 private:
  Result<void> read_until(BytesView end) {
    do {
      has_jumped_ = false;
      part_.key = asked_.descends ? asked_.from : edge_;
      part_.to = asked_.descends ? edge_ : end;
      if (!part_.to.empty() && part_.key >= part_.to) break;
      const auto unread = scan_.store.skim_some(part_, std::bind_front(&LivingWalk::visit, this));
      if (!unread) return std::unexpected(unread.error());
      if (!unread->empty()) return end_with(*unread);
    } while (has_jumped_);
    return {};
  }

  /// Makes `key` the last key of the page. The key may be erased.
  Result<void> end_with(const Bytes& key) {
    steps_ = 1;
    auto read = scan_.store.skim(Detail::outline, Space::records, key, key + '\0',
                                 std::bind_front(&LivingWalk::visit, this));
    if (!std::exchange(page_.is_truncated, true)) page_.reach = key;
    return read;
  }

  /// The consecutive dead records that the walk has just skipped.
  struct Run {
    Bytes begin;
    Bytes end = {};
    std::size_t records = 0;
    std::uint64_t dead_since_ms = 0;
    std::uint64_t hash = 0;
  };

  bool visit(BytesView key, BytesView value) {
    const auto parts = decode_key(key);
    const bool is_own = parts && parts->bucket == scan_.bucket.id;
    if (is_own && scan_.bucket.is_linearizable() && !parts->sort_key.empty()) {
      // Skip the B-tree pages of a register: there may be millions, and no scan needs them.
      edge_ = range_of(parts->token, parts->bucket, parts->partition_key).to;
      has_jumped_ = true;
      return false;
    }
    if (is_own && is_full(key.size() + value.size())) {
      page_.is_truncated = true;
      return false;
    }
    edge_ = key;
    const auto life = is_own ? life_of(scan_.bucket, key, value, asked_.dead_at_ms) : Life();
    if (!life) {
      damage_ = life.error();
      return false;
    }
    if (!asked_.descends) edge_ += '\0';
    if (is_own) take(key, value, *life);
    passed_bytes_ += value.size();
    if (--steps_ > 0 && passed_bytes_ < limits::range_scan_bytes) return !jump();
    page_.is_truncated = true;
    page_.reach = key;
    return false;
  }

  [[nodiscard]] bool is_full(std::size_t next_bytes) const {
    return wanted_ == 0 || page_.entries.size() == limits::scan_page_records ||
           (!page_.entries.empty() && bytes_ + next_bytes > limits::scan_page_bytes);
  }

  void take(BytesView key, BytesView value, const Life& life) {
    const bool is_passed = life.state == Life::State::dead && asked_.dead_at_ms != 0;
    page_.lacks_dead |= is_passed;
    const std::uint64_t hash =
        is_passed && asked_.hashes_dead ? leaf_hash(key, digest_of_encoded(value)) : 0;
    page_.dead_hash ^= hash;
    if (is_passed && life.dead_since_ms + stretch_margin_ms <= asked_.dead_at_ms) {
      return extend_run(1, life.dead_since_ms, hash);
    }
    end_run();
    if (is_passed) return;
    if (life.state == Life::State::living) --wanted_;
    const bool is_cut = asked_.wants_outlines && !scan_.bucket.is_merging() && !is_register(value);
    page_.entries.push_back({Bytes(key), is_cut ? outline_of(key, value) : Bytes(value)});
    lacks_values_.push_back(life.may_be_outline && !is_cut);
    bytes_ += key.size() + page_.entries.back().record.size();
  }

  /// Moves the edge over a known stretch. Returns false if there is none.
  bool jump() {
    const auto* stretch = uses_stretches_ ? stretch_at(scan_.stretches, edge_, asked_) : nullptr;
    if (stretch == nullptr) return false;
    edge_ = asked_.descends ? stretch->from : stretch->to;
    page_.dead_hash ^= stretch->hash.value_or(0);
    extend_run(stretch_records_least, stretch->dead_since_ms, stretch->hash.value_or(0));
    return has_jumped_ = page_.lacks_dead = true;
  }

  void extend_run(std::size_t records, std::uint64_t dead_since_ms, std::uint64_t hash) {
    run_.end = edge_;
    run_.hash ^= hash;
    run_.records += records;
    run_.dead_since_ms = std::max(run_.dead_since_ms, dead_since_ms);
  }

  void end_run() {
    if (!uses_stretches_) return;
    if (run_.records >= stretch_records_least) {
      const auto [from, to] = std::minmax(run_.begin, run_.end);
      const auto hash = asked_.hashes_dead ? std::optional(run_.hash) : std::nullopt;
      scan_.stretches.note({from, to, run_.dead_since_ms, hash}, asked_.dead_at_ms);
    }
    run_ = {.begin = edge_};
  }

  /// Reads the large values that the walk has left out, as far as they fit into the page.
  Result<CopyPage> fill_values() {
    std::size_t bytes = 0;
    for (std::size_t i = 0; i < page_.entries.size(); ++i) {
      auto& [key, record] = page_.entries[i];
      if (lacks_values_[i]) {
        const auto stored = scan_.store.read(Space::records, key);
        if (!stored) return std::unexpected(stored.error());
        if (auto sound = replica::read_digest(key, stored->value); !sound) {
          return scan_.on_damage(key, sound.error());
        }
        check(stored->value.has_value(), "a record that a scan has just found is there");
        record = stored->take();
      }
      bytes += key.size() + record.size();
      if (i == 0 || bytes <= limits::scan_page_bytes) continue;
      page_.entries.resize(i);
      page_.is_truncated = true;
      page_.reach.clear();
    }
    return std::move(page_);
  }

  const LivingScan& scan_;
  const wire::ReplicaScan& asked_;
  std::size_t wanted_;  // the living records that the page may still take
  std::size_t steps_;   // the records that the walk may still look at
  Bytes edge_;
  Wanted part_;  // the range that the store reads next, and the entries that it may still pass
  Run run_;
  bool uses_stretches_;
  bool has_jumped_ = false;
  CopyPage page_;
  std::vector<bool> lacks_values_;  // for each entry: true if its values may be missing
  std::size_t bytes_ = 0;
  std::size_t passed_bytes_ = 0;
  std::optional<Error> damage_;  // the error of the damaged record at `edge_`
};

/// Describes as many of the parts as a cold walk for `page` will probably read.
std::vector<Wanted> wanted_in(const Store& store, const std::vector<BucketSlices::Stretch>& parts,
                              Wanted page, PartitionId partition) {
  const PartitionTree* tree = store.tree(partition);
  const auto records = static_cast<double>(tree == nullptr ? 0 : tree->root().records);
  std::vector<Wanted> out;
  std::size_t left = scan_steps(page.records, true);
  for (const auto& [keys, share] : parts) {
    page.key = keys.from;
    page.to = keys.to;
    // For more records than this, the table also reads pages beyond the range.
    constexpr std::size_t few = limits::stream_batch_records;
    const auto expected = static_cast<std::size_t>(share * records);
    page.records = expected < few / 2 ? few : left;
    out.push_back(page);
    left -= std::min(left, expected);
    if (left == 0) break;
  }
  return out;
}

}  // namespace

Result<CopyPage> read_living_page(const LivingScan& scan) {
  if (is_barren(scan.store, scan.message)) return CopyPage{.lacks_dead = true};
  return LivingWalk(scan).read();
}

std::vector<Wanted> wanted_for_page(Store& store, const DeadStretches& stretches,
                                    const BucketSlices& slices, const wire::ReplicaScan& message,
                                    bool is_merging) {
  if (message.stands_in || is_barren(store, message)) return {};
  const std::size_t records = page_records(message.limit_records);
  // One more record shows whether there is a next page.
  Wanted page{.key = Bytes(message.from),
              .to = Bytes(message.to),
              .records = records + 1,
              .bytes = limits::scan_page_bytes,
              .entries = message.takes_reach ? limits::range_scan_entries : SIZE_MAX,
              .detail = message.wants_outlines && !is_merging ? Detail::outline : Detail::whole,
              .descends = message.descends,
              .bucket = message.bucket};
  Bytes& edge = page.descends ? page.to : page.key;
  const auto* dead = may_use_stretches(message) ? stretch_at(stretches, edge, message) : nullptr;
  if (dead != nullptr) edge = page.descends ? dead->from : dead->to;
  if (!page.to.empty() && page.key >= page.to) return {};
  const auto parts = parts_to_read(message.takes_reach ? &slices : nullptr, message);
  if (parts.empty()) return {};
  if (parts.size() > 1) return wanted_in(store, parts, page, message.scope.partition);
  if (parts.front().share < 1) {
    page.key = parts.front().keys.from;
    page.to = parts.front().keys.to;
  }
  Wanted passed = page;
  passed.records = scan_steps(records, true);
  passed.detail = Detail::outline;
  if (!message.takes_reach || passed.records == page.records) return {page};
  return {page, passed};
}

}  // namespace coterie
