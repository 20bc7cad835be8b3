#include "ring/bucket_entries.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/limits/backup_limits.h"
#include "base/text/byte_sizes.h"
#include "ring/bucket_kinds.h"
#include "ring/epoch_check.h"
#include "ring/file_store.h"
#include "ring/indexes/definitions.h"
#include "ring/transition/entries.h"

namespace coterie {
namespace {

/// The range of a bucket's size limit. A smaller one would be less than a few writes in flight.
constexpr std::uint64_t bucket_bytes_least = 64'000;
constexpr std::uint64_t bucket_bytes_most = 1'000'000'000'000'000;

auto find_bucket(EpochContents& contents, std::string_view name) {
  return std::ranges::find(contents.buckets, name, &Bucket::name);
}

/// Returns the Bucket::revision_base for a bucket that replaces `former`. It is high enough that no
/// key's revision goes backwards.
///
/// A key's revisions start at the base plus revisions_a_generation for each purge generation of its
/// partition. The key has the same partition in both buckets, so adding revisions_a_generation once
/// would almost do. It is added twice because one owner may be a generation behind another.
std::uint64_t revision_base_after(const Bucket& former) {
  return former.is_linearizable() ? former.revision_base + 2 * limits::revisions_a_generation : 0;
}

std::uint64_t revision_base_of(const Bucket& created, const EpochContents& next) {
  if (!created.is_linearizable()) return 0;
  std::uint64_t base = std::max(created.revision_base, next.next_revision_base);
  if (!created.is_staging()) return base;
  // A restore may replace any existing bucket with this staging bucket. So its revisions must begin
  // above those of all other buckets.
  for (const Bucket& other : next.buckets) base = std::max(base, revision_base_after(other));
  return base;
}

/// Returns the bucket with the given R and W. Also updates the lowest R and W that the bucket has
/// ever had.
Bucket with_numbers(const Bucket& before, std::uint32_t r, std::uint32_t w) {
  Bucket out = before;
  out.r = r;
  out.w = w;
  const std::uint32_t least_r = std::min(before.lowest_r(), r);
  const std::uint32_t least_w = std::min(before.lowest_w(), w);
  out.least_r = least_r < r ? least_r : 0;
  out.least_w = least_w < w ? least_w : 0;
  return out;
}

/// Checks that every read quorum shares an owner with every write quorum. This must hold for every
/// R and W that the bucket has ever had, because requests from older epochs may still be in flight,
/// and values written then may still be stored.
Result<void> check_meeting(const Bucket& before, const Bucket& after, std::uint32_t replicas) {
  const auto refuse = [&](const char* which, std::uint32_t to, const char* other, std::uint32_t had,
                          const char* way_out) {
    return fail(ErrorCode::refused,
                "bucket " + after.name + ": " + which + " cannot be " + std::to_string(to) +
                    ", because " + other + " has been " + std::to_string(had) +
                    ", and reads could then miss acknowledged writes; " + way_out);
  };
  constexpr const char* weaker = "instead, a single request can ask for fewer owners";
  constexpr const char* fence =
      "run `cluster-admin bucket fence` first, which makes all nodes refuse older requests";
  if (after.r + before.lowest_w() <= replicas) {
    return refuse("R", after.r, "W", before.lowest_w(), weaker);
  }
  if (after.w + before.lowest_r() <= replicas) {
    return refuse("W", after.w, "R", before.lowest_r(),
                  after.w + before.r > replicas ? fence : weaker);
  }
  return {};
}

/// Refuses to lower the minimum R or W across all buckets while a change of owners is in progress,
/// because the change relies on those minimums.
Result<void> check_beside_changes(const EpochContents& next, const Bucket& bucket) {
  if (next.changes.empty() || next.buckets.empty()) return {};
  const auto r = std::ranges::min(next.buckets, {}, &Bucket::lowest_r).lowest_r();
  const auto w = std::ranges::min(next.buckets, {}, &Bucket::lowest_w).lowest_w();
  if (bucket.lowest_r() >= r && bucket.lowest_w() >= w) return {};
  std::string changes;
  for (const Change& change : next.changes) {
    changes += (changes.empty() ? "" : ", ") + std::to_string(change.id);
  }
  return fail(ErrorCode::refused,
              "bucket " + bucket.name + ": while owners change, no bucket may get an R below " +
                  std::to_string(r) + " or a W below " + std::to_string(w) +
                  ", the lowest values of all buckets; try again after the end of change " +
                  changes + " (`cluster-admin transfers` shows its progress)");
}

/// While there is one site, `local` and `each` mean a majority of all copies. So reads of one kind
/// meet all writes of another kind only then.
Result<void> set_site_quorums(const EpochContents& next, const BucketSettings& settings,
                              Bucket& bucket) {
  const auto before = std::pair(bucket.r_sites, bucket.w_sites);
  if (settings.r) bucket.r_sites = settings.r_sites;
  if (settings.w) bucket.w_sites = settings.w_sites;
  complete_quorums(bucket, settings.r.has_value(), settings.w.has_value());
  if (before == std::pair(bucket.r_sites, bucket.w_sites)) return {};
  if (next.sites.size() > 1 || !next.changes.empty()) {
    return fail(ErrorCode::refused,
                "bucket " + bucket.name +
                    ": `local` and `each` can be set or taken away only while the cluster has one "
                    "site and no change is under way, because reads could miss earlier writes; "
                    "create a new bucket, or state R and W in each request");
  }
  const std::uint32_t majority = next.replicas / 2 + 1;
  if (bucket.has_site_quorums()) bucket = with_numbers(bucket, majority, majority);
  return {};
}

Result<void> check_database_is_free(const EpochContents& next, const Bucket& bucket) {
  if (!bucket.database_number || bucket.is_staging()) return {};
  const Bucket* other = bucket_of_database(next.buckets, *bucket.database_number);
  if (other == nullptr || other->name == bucket.name) return {};
  return fail(ErrorCode::refused, "Redis database " + std::to_string(*bucket.database_number) +
                                      " is the bucket " + other->name +
                                      "; choose another number, or first give that bucket one");
}

Result<void> set_database_settings(const EpochContents& next, const BucketSettings& settings,
                                   Bucket& bucket) {
  const KeyLayout layout = settings.key_layout.value_or(bucket.key_layout);
  if (bucket.key_layout != KeyLayout::none && layout != bucket.key_layout) {
    return fail(ErrorCode::refused,
                "bucket " + bucket.name + " has the layout " +
                    std::string(name_of(bucket.key_layout)) +
                    ", and its keys would not be found in another one; create a new bucket");
  }
  bucket.key_layout = layout;
  if (settings.database_number || settings.drops_database_number) {
    bucket.database_number = settings.database_number;
  }
  return check_database_is_free(next, bucket);
}

std::unexpected<Error> no_bucket(EpochContents& next, std::string_view name) {
  const bool has_files = find_bucket(next, file_index_name) != next.buckets.end();
  return fail(ErrorCode::unknown_bucket,
              "there is no bucket " + std::string(name) +
                  (has_files ? "; an S3 bucket is changed or deleted with an S3 client" : ""));
}

BucketId new_bucket_id(const EpochContents& next) {
  const BucketId newest = next.buckets.empty() ? BucketId{} : next.buckets.back().id;
  return BucketId{std::max(newest, next.highest_deleted_bucket).value + 1};
}

Result<void> check_may_be_emptied(const EpochContents& next, const Bucket& bucket) {
  const auto refuse = [&bucket](const std::string& why) {
    return fail(ErrorCode::refused, "bucket " + bucket.name + " cannot be emptied, because " + why);
  };
  if (bucket.is_system()) return refuse("it holds the accounts; use `cluster-admin user delete`");
  if (bucket.is_staging()) return refuse("a restore is filling it");
  if (bucket.name == cursor_bucket_name) return refuse("it holds the cursors of feed readers");
  if (bucket.holds_files()) return refuse("it is a part of the file store");
  if (!bucket.is_linearizable()) return {};
  // The revisions of a staging bucket begin just above those of the buckets that it may replace.
  for (const Bucket& other : next.buckets) {
    if (!other.is_staging() || !other.is_linearizable()) continue;
    return refuse(
        "an unfinished restore could then make its revisions go backwards; try again after the "
        "restore, or see `cluster-admin status` to give it up");
  }
  return {};
}

}  // namespace

void complete_quorums(Bucket& bucket, bool states_r, bool states_w) {
  if (states_r == states_w) return;
  const SiteQuorum stated = states_r ? bucket.r_sites : bucket.w_sites;
  SiteQuorum& other = states_r ? bucket.w_sites : bucket.r_sites;
  other = stated == SiteQuorum::none ? stated : std::max(other, SiteQuorum::local);
}

Result<void> check_size_limit(const Bucket& bucket) {
  const auto wrong = [&bucket](const std::string& why) {
    return fail(ErrorCode::invalid_argument, "bucket " + bucket.name + ": " + why);
  };
  if (bucket.max_bytes == 0) {
    if (bucket.eviction == Eviction::none) return {};
    return wrong("eviction needs a size limit; state one with --max-size (max_bytes)");
  }
  if (bucket.name == file_index_name || bucket.name == file_blocks_name) {
    return wrong("it holds the files of the S3 port, and a size limit would leave them incomplete");
  }
  // An owner that has missed a PERSIST would delete the members of a key that no longer expires.
  if (bucket.is_merging() && bucket.eviction == Eviction::expiring) {
    return wrong(
        "its copies may disagree on which keys expire; use --evict lru, or another bucket");
  }
  if (bucket.is_system() || bucket.name == cursor_bucket_name) {
    return wrong("the cluster itself needs this bucket, so it cannot have a size limit");
  }
  if (bucket.max_bytes >= bucket_bytes_least && bucket.max_bytes <= bucket_bytes_most) {
    return {};
  }
  return wrong("the size limit must be between " + size_text(bucket_bytes_least) + " and " +
               size_text(bucket_bytes_most) + ", not " + size_text(bucket.max_bytes));
}

Result<void> check_max_rate(const Bucket& bucket) {
  const auto wrong = [&bucket](const std::string& why) {
    return fail(ErrorCode::invalid_argument, "bucket " + bucket.name + ": " + why);
  };
  if (bucket.has_max_rate() && (bucket.is_system() || bucket.name == cursor_bucket_name)) {
    return wrong("the cluster itself needs this bucket, so it cannot have a rate limit");
  }
  if (std::max(bucket.max_requests_per_second, bucket.max_bytes_per_second) > max_rate_most) {
    return wrong("a rate limit can be at most " + rate_words({max_rate_most, max_rate_most}));
  }
  return {};
}

Result<void> create_bucket(EpochContents& next, Bucket bucket) {
  const std::vector<Index> indexes = std::exchange(bucket.indexes, {});
  if (auto fine = check_bucket(bucket, next.replicas); !fine) return fine;
  if (auto fine = check_size_limit(bucket); !fine) return fine;
  if (auto fine = check_max_rate(bucket); !fine) return fine;
  if (find_bucket(next, bucket.name) != next.buckets.end()) {
    return fail(ErrorCode::refused, "there is a bucket " + bucket.name + " already");
  }
  if (next.buckets.size() >= limits::buckets) {
    return fail(ErrorCode::refused, "there are " + std::to_string(limits::buckets) +
                                        " buckets, and a cluster cannot have more");
  }
  if (auto fine = check_database_is_free(next, bucket); !fine) return fine;
  bucket.least_r = bucket.least_w = 0;
  if (auto fine = check_beside_changes(next, bucket); !fine) return fine;
  bucket.id = new_bucket_id(next);
  bucket.revision_base = revision_base_of(bucket, next);
  next.buckets.push_back(std::move(bucket));
  for (const Index& index : indexes) {
    if (auto fine = create_index(next, next.buckets.back().name, index); !fine) {
      next.buckets.pop_back();
      return fine;
    }
  }
  return {};
}

Result<void> set_bucket(EpochContents& next, std::string_view name,
                        const BucketSettings& settings) {
  const auto found = find_bucket(next, name);
  if (found == next.buckets.end()) return no_bucket(next, name);
  const auto number = [](std::optional<std::uint32_t> stated, SiteQuorum sites, std::uint32_t had) {
    return sites == SiteQuorum::none ? stated.value_or(had) : had;
  };
  Bucket changed = with_numbers(*found, number(settings.r, settings.r_sites, found->r),
                                number(settings.w, settings.w_sites, found->w));
  changed.default_ttl = settings.default_ttl.value_or(changed.default_ttl);
  changed.compression = settings.compression.value_or(changed.compression);
  changed.feed.keep = settings.feed_keep.value_or(changed.feed.keep);
  changed.max_bytes = settings.max_bytes.value_or(changed.max_bytes);
  changed.eviction =
      settings.eviction.value_or(changed.max_bytes == 0 ? Eviction::none : changed.eviction);
  if (auto fine = check_size_limit(changed); !fine) return fine;
  changed.max_requests_per_second =
      settings.max_rate.requests.value_or(changed.max_requests_per_second);
  changed.max_bytes_per_second = settings.max_rate.bytes.value_or(changed.max_bytes_per_second);
  if (auto fine = check_max_rate(changed); !fine) return fine;
  if (auto fine = set_site_quorums(next, settings, changed); !fine) return fine;
  if (auto fine = set_database_settings(next, settings, changed); !fine) return fine;
  if (found->holds_files() && !changed.holds_files()) {
    return fail(
        ErrorCode::refused,
        "bucket " + changed.name +
            " holds the files of the S3 port, so it cannot get a time to live or be a "
            "Redis database, and needs a majority of all copies; lifecycle rules expire files");
  }
  const Change* all = transition::change_of_all(next);
  if (all != nullptr && (changed.r != found->r || changed.w != found->w)) {
    return fail(ErrorCode::refused, "change " + std::to_string(all->id) +
                                        " moves all partitions; set R and W after it has ended");
  }
  if (auto fine = check_bucket(changed, next.replicas); !fine) {
    const auto meets = check_meeting(*found, changed, next.replicas);
    return changed.r + changed.w > next.replicas && !meets ? meets : fine;
  }
  if (auto fine = check_beside_changes(next, changed); !fine) return fine;
  if (changed == *found) {
    return fail(ErrorCode::refused, "bucket " + std::string(name) + " already has these settings");
  }
  *found = std::move(changed);
  return {};
}

Result<void> delete_bucket(EpochContents& next, std::string_view name) {
  const auto found = find_bucket(next, name);
  if (found == next.buckets.end()) return no_bucket(next, name);
  if (found->is_system()) {
    return fail(ErrorCode::refused, "this bucket holds the accounts, and cannot be deleted");
  }
  next.highest_deleted_bucket = std::max(next.highest_deleted_bucket, found->id);
  next.next_revision_base = std::max(next.next_revision_base, revision_base_after(*found));
  const bool held_files = found->holds_files();
  next.buckets.erase(found);
  const auto partner = std::ranges::find_if(next.buckets, &Bucket::holds_files);
  if (held_files && partner != next.buckets.end()) {
    return delete_bucket(next, std::string(partner->name));
  }
  return {};
}

Result<void> empty_bucket(EpochContents& next, std::string_view name) {
  const auto found = find_bucket(next, name);
  if (found == next.buckets.end()) return no_bucket(next, name);
  if (auto fine = check_may_be_emptied(next, *found); !fine) return fine;
  Bucket bucket = *found;
  if (auto fine = delete_bucket(next, bucket.name); !fine) return fine;
  // The checks of create_bucket() do not apply, because the cluster has had these settings before.
  bucket.id = new_bucket_id(next);
  bucket.revision_base = revision_base_after(bucket);
  bucket.least_r = bucket.least_w = 0;
  const std::vector<Index> indexes = std::exchange(bucket.indexes, {});
  next.buckets.push_back(bucket);
  for (const Index& index : indexes) {
    if (auto fine = create_index(next, bucket.name, index); !fine) return fine;
  }
  return {};
}

Result<void> finish_restore(EpochContents& next, const std::string& prefix,
                            std::span<const std::string> names) {
  if (auto fine = check_files_stay_together(names); !fine) return fine;
  std::vector<std::optional<std::uint32_t>> own_databases;
  for (std::size_t i = 0; i < names.size(); ++i) {
    const auto replaced = find_bucket(next, names[i]);
    const Bucket former = replaced == next.buckets.end() ? Bucket{} : *replaced;
    const auto database = former.database_number;
    // Delete the bucket that the restored bucket replaces. Ignore the error, because there may be
    // no bucket with this name.
    (void)delete_bucket(next, names[i]);
    const auto staging = find_bucket(next, prefix + std::to_string(i));
    if (staging == next.buckets.end() || !staging->is_staging()) {
      return fail(ErrorCode::unknown_bucket, "the staging bucket for " + names[i] +
                                                 " is gone; another restore may have begun");
    }
    staging->name = names[i];
    if (former.has_feed()) staging->feed.keep = former.feed.keep;
    for (const auto limit : {&Bucket::max_requests_per_second, &Bucket::max_bytes_per_second}) {
      if (former.*limit != 0) (*staging).*limit = former.*limit;
    }
    // Programs still query these indexes. One that does not fit the restored bucket is left out.
    // Only an index that was in a linearizable bucket proves that all members can keep it there.
    if (former.is_linearizable() || !staging->is_linearizable()) {
      for (const Index& index : former.indexes) (void)create_index(next, names[i], index);
    }
    own_databases.push_back(std::exchange(staging->database_number,
                                          staging->can_be_database() ? database : std::nullopt));
    if (staging->is_linearizable() && staging->database_number) staging->indexes.clear();
    if (auto fine = check_bucket(*staging, next.replicas); !fine) return fine;
  }
  for (std::size_t i = 0; i < names.size(); ++i) {
    const auto restored = find_bucket(next, names[i]);
    const auto own = own_databases[i];
    const bool is_free = own && bucket_of_database(next.buckets, *own) == nullptr;
    if (is_free && !restored->database_number) restored->database_number = own;
  }
  return {};
}

}  // namespace coterie
