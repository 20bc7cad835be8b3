#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/policy.h"
#include "ring/flush/state.h"
#include "ring/index.h"

namespace coterie {

/// The name of the bucket that holds the accounts. It cannot clash with a user's bucket, whose name
/// may not contain a space.
inline constexpr std::string_view system_bucket_name = "system accounts";
/// The names of the two buckets of the file store (ring/file_store.h).
inline constexpr std::string_view file_index_name = "coterie.s3.index";
inline constexpr std::string_view file_blocks_name = "coterie.s3.blocks";
/// The name of the bucket that holds the cursors of the named readers of all feeds.
inline constexpr std::string_view cursor_bucket_name = "coterie.feeds";
/// The name of a staging bucket begins with this text.
inline constexpr std::string_view staging_prefix = "restoring ";

/// Says which register of a linearizable bucket holds a key of a database. The numeric values are
/// part of the epoch's encoding.
enum class KeyLayout : std::uint8_t {
  none = 0,    ///< the bucket is eventual, or no layout has been chosen yet
  tags = 1,    ///< keys with the same hash tag share a register
  atomic = 2,  ///< all keys share one register
};

[[nodiscard]] constexpr std::string_view name_of(KeyLayout layout) {
  if (layout == KeyLayout::none) return "none";
  return layout == KeyLayout::tags ? "tags" : "atomic";
}

/// Says what a bucket does at its size limit. The numeric values are part of the epoch's encoding.
enum class Eviction : std::uint8_t {
  none = 0,      ///< it refuses further data
  lru = 1,       ///< it deletes the keys that were used longest ago
  expiring = 2,  ///< the same, but only among the keys that expire; users write `volatile`
};

[[nodiscard]] constexpr std::string_view name_of(Eviction eviction) {
  if (eviction == Eviction::none) return "none";
  return eviction == Eviction::lru ? "lru" : "volatile";
}

/// Returns R or W as users write it.
[[nodiscard]] inline std::string quorum_text(SiteQuorum sites, std::uint32_t count) {
  if (sites == SiteQuorum::none) return std::to_string(count);
  return sites == SiteQuorum::local ? "local" : "each";
}

/// The change feed of a bucket. Operators set `keep`, and carry_feeds() sets the other fields.
struct Feed {
  std::chrono::seconds keep{0};  ///< how long nodes keep notes; 0 means that there is no feed
  std::uint64_t since = 0;       ///< the number of the epoch that turned the feed on
  /// The number of the epoch that finished the feed's last resize, or 0 if there was none.
  std::uint64_t resized_in = 0;
  std::uint32_t former_w = 0;  ///< the lowest W of the bucket before that epoch

  bool operator==(const Feed&) const = default;
};

/// The properties of a bucket. Epochs contain them, so all nodes with the same epoch use the same
/// properties.
struct Bucket {
  BucketId id;       ///< counted from 1; never reused
  std::string name;  ///< 1 to limits::bucket_name_bytes visible ASCII characters
  BucketKind kind = BucketKind::eventual;
  std::uint32_t r = 2;
  std::uint32_t w = 2;
  /// Says what happens if too few owners can be reached. If true, fallbacks answer in their place.
  /// If false, requests are refused.
  bool sloppy = false;
  Durability durability = Durability::commit;
  Resolver resolver = Resolver::siblings;
  /// The time to live of a value if the put did not set one. 0 means that such values never expire.
  std::chrono::milliseconds default_ttl{0};
  /// The lowest R and W that the bucket has had; 0 means the same as the current value.
  ///
  /// They still matter after R or W is raised. For example, after W goes from 2 to 3, old values
  /// may be on only 2 owners, and requests with W = 2 may still be under way. So changes of owners,
  /// and checks of a new R or W, must use these lowest values.
  ///
  /// `least_r` returns to 0 when a change that includes every partition finishes.
  std::uint32_t least_r = 0;
  std::uint32_t least_w = 0;
  /// All revisions in a linearizable bucket are above this number. This keeps a key's revision from
  /// going backwards when the bucket replaces a deleted one or is restored from a backup.
  std::uint64_t revision_base = 0;
  /// The layout never changes once it is chosen, because stored keys would no longer be found.
  KeyLayout key_layout = KeyLayout::none;
  /// Some clients choose a bucket by this number instead of its name, and call it a *database*. No
  /// two buckets have the same number, unless one of them is a staging bucket.
  std::optional<std::uint32_t> database_number = {};
  /// How nodes compress the records that they store or send from now on. Compressed data names its
  /// own method, so this can change at any time.
  Compression compression = Compression::none;
  Feed feed = {};
  /// Either both are `none`, or requests count the owners for each site. In the second case, `r`
  /// and `w` are a majority of all copies, and requests do not use them.
  SiteQuorum r_sites = SiteQuorum::none;
  SiteQuorum w_sites = SiteQuorum::none;
  /// The limit for the size of one copy of all records. 0 means that there is none.
  std::uint64_t max_bytes = 0;
  Eviction eviction = Eviction::none;
  /// How often a flush has emptied the bucket. The heads and elements of a register with a lower
  /// number no longer exist.
  std::uint64_t flushes = 0;
  /// Grows by one when a flush is prepared, and again when it is committed or given up.
  std::uint64_t flush_step = 0;
  NodeId flusher = {};  ///< the node that has prepared the flush; zero while none is prepared
  /// One entry for each node that has missed a flush, the oldest first.
  std::vector<MissedFlush> missed_flushes = {};
  /// The rate limits for the whole cluster. 0 means that there is none.
  std::uint64_t max_requests_per_second = 0;
  std::uint64_t max_bytes_per_second = 0;  ///< counts the bytes of requests and of answers
  std::vector<Index> indexes = {};

  [[nodiscard]] bool has_max_rate() const {
    return max_requests_per_second != 0 || max_bytes_per_second != 0;
  }
  /// Returns true while a flush is prepared. Requests wait meanwhile.
  [[nodiscard]] bool is_flushing() const { return flush_step % 2 == 1; }
  /// Returns true if only a cluster with EpochContents::has_large_changes can have this bucket.
  [[nodiscard]] bool is_limited_or_flushed() const {
    return max_bytes != 0 || eviction != Eviction::none || flush_step != 0;
  }
  [[nodiscard]] bool has_site_quorums() const { return w_sites != SiteQuorum::none; }
  /// Returns true if the bucket's reads or writes depend on the site of the client.
  [[nodiscard]] bool is_local() const {
    return (r_sites == SiteQuorum::local || w_sites == SiteQuorum::local) && !is_staging();
  }
  [[nodiscard]] bool has_feed() const { return feed.keep.count() != 0; }
  /// Returns true while a restore is filling this bucket. The bucket gets its real name afterwards.
  [[nodiscard]] bool is_staging() const { return name.starts_with(staging_prefix); }
  [[nodiscard]] bool is_linearizable() const { return kind == BucketKind::linearizable; }
  [[nodiscard]] bool is_merging() const { return resolver == Resolver::merge; }
  [[nodiscard]] bool is_system() const { return name == system_bucket_name; }
  /// Returns true for a bucket of the file store that has the settings which the store needs.
  [[nodiscard]] bool holds_files() const {
    if (name != (is_linearizable() ? file_index_name : file_blocks_name)) return false;
    return (is_linearizable() || resolver == Resolver::lww) && !sloppy && !has_site_quorums() &&
           durability == Durability::commit && default_ttl.count() == 0 && !has_database_settings();
  }
  [[nodiscard]] std::uint32_t lowest_r() const { return least_r == 0 ? r : least_r; }
  [[nodiscard]] std::uint32_t lowest_w() const { return least_w == 0 ? w : least_w; }
  [[nodiscard]] bool can_be_database() const {
    return !is_system() && !holds_files() && (is_linearizable() || resolver != Resolver::siblings);
  }
  [[nodiscard]] bool has_database_settings() const {
    return database_number || key_layout != KeyLayout::none;
  }
  /// Returns true if the epoch says all that is needed to serve this bucket as a database.
  [[nodiscard]] bool is_settled_database() const {
    return database_number && (!is_linearizable() || key_layout != KeyLayout::none);
  }

  bool operator==(const Bucket&) const = default;
};

}  // namespace coterie
