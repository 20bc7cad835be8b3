#pragma once

#include <cstdint>
#include <vector>

#include "base/address.h"
#include "base/bytes.h"
#include "base/error.h"
#include "base/hlc.h"
#include "base/ids.h"
#include "base/small_vector.h"
#include "base/wire/range_shape.h"

/// The protocol's messages, as plain structs. A decoded message points into its frame, so its
/// BytesViews are valid only while the frame's body exists.
namespace coterie::wire {

inline constexpr std::uint16_t protocol_version = 1;
inline constexpr std::uint16_t protocol_version_oldest = 1;

/// The kind of program that opened the connection. This determines which frames are allowed.
enum class Role : std::uint8_t { client = 1, peer = 2, control = 3 };

/// The first frame that each side sends.
struct Hello {
  std::uint16_t version = protocol_version;
  std::uint16_t version_oldest = protocol_version_oldest;
  Role role = Role::client;
  /// The id of the sender's cluster. Zero if the sender is a client, or has no epoch yet.
  ClusterId cluster;
  NodeId node;  // the sender's node id; zero if the sender is a client
  RunId run;
  /// The shard that the connecting side wants to talk to.
  ShardIndex shard;
  std::uint16_t shards = 0;
  std::uint64_t features = 0;
  std::uint8_t authentication = 0;  // the method of authentication; only 0 (none) is supported
  BytesView build;
};

/// The reply to any request that failed.
struct ErrorReply {
  ErrorCode code = ErrorCode::internal;
  std::uint32_t retry_after_ms = 0;
  BytesView message;
  /// These two fields give details of a `stale_configuration` error. See Error in base/error.h.
  std::uint64_t generation = 0;
  EpochNumber epoch = {};
  ErrorReason reason = ErrorReason::none;
};

/// Announces that the sender will soon close this connection. Requests in flight are still
/// answered, but new ones should go to another node. This message has no reply.
struct GoAway {
  /// How long the receiver should wait before reconnecting.
  std::uint32_t retry_after_ms = 0;
};

/// Stands for another frame, whose request id and deadline are in this frame's header. Only nodes
/// with packing_feature send and receive it.
struct Packed {
  std::uint16_t inner_kind = 0;  ///< the Kind of the other frame
  std::uint8_t method = 0;       ///< a Compression
  BytesView body;                ///< the other frame's body, as compress() has written it
};

/// How many owners must answer: a number from 1 to N, or one of the constants below.
struct Quorum {
  static constexpr std::uint8_t bucket_default = 0;
  static constexpr std::uint8_t local = 252;  ///< a majority in the site of the node that is asked
  static constexpr std::uint8_t each = 253;   ///< a majority in every site
  static constexpr std::uint8_t quorum = 254;
  static constexpr std::uint8_t all = 255;
  std::uint8_t count = bucket_default;

  [[nodiscard]] constexpr bool is_number() const { return count < local; }

  constexpr auto operator<=>(const Quorum&) const = default;
};

enum class Durability : std::uint8_t { bucket_default = 0, commit = 1, interval = 2 };

/// Whether fallbacks may stand in for unreachable owners. A strict bucket refuses `yes`: its purges
/// ignore fallbacks, so a record left on a fallback could reappear after it was deleted.
enum class Sloppy : std::uint8_t { bucket_default = 0, yes = 1, no = 2 };

/// The name of a record, as users see it.
struct Key {
  BucketId bucket;
  BytesView partition_key;
  BytesView sort_key;
};

struct Get {
  Key key;
  Quorum r;
  bool want_evidence = false;
  /// True if another node forwarded this request. A request is forwarded at most once.
  bool forwarded = false;
  Sloppy sloppy = Sloppy::bucket_default;
  /// Makes the read include the coordinator's copy, and fail unless W owners hold its result.
  bool for_feed = false;
  BytesView session = {};  ///< an encoded session::Demand, or empty outside a session
  /// The context of an earlier read or write. The answer is not older.
  BytesView at_least = {};
};

/// The type of a value. Only merging buckets have other values than texts (merging.h).
enum class ValueType : std::uint8_t { text = 0, counter = 1, set = 2, map = 3 };

struct SiblingView {
  BytesView value;
  Timestamp timestamp;
  std::uint64_t expires_ms = 0;  // wall-clock milliseconds since 1970; 0 means never
  ValueType type = ValueType::text;
};
using SiblingViews = SmallVector<SiblingView, 1>;

/// Describes how the owners answered a request. Sent only if the request set `want_evidence`.
struct Evidence {
  std::vector<NodeId> answered;
  bool agreed = true;
  std::uint16_t repaired = 0;
  std::uint16_t hints = 0;
};

struct GetReply {
  /// Pass this to a put to replace the values that were read. Empty if the key was never written.
  BytesView context;
  /// The key's concurrent values. Empty if the record is absent, deleted or expired.
  SiblingViews siblings;
  /// True if the read asked fewer owners than the bucket's R.
  bool weak = false;
  Evidence evidence;
  /// How many fallbacks answered. If any did, writes held only by absent owners may be missing.
  std::uint16_t stand_ins = 0;
  std::uint64_t digest = 0;  ///< the digest of the record; only in the answer to Get::for_feed
  /// An encoded session::Receipt, if the request had `session` or `at_least`.
  BytesView receipt = {};
};

struct Put {
  /// Identifies this put. The id stays the same when the put is retried.
  RequestId id;
  Key key;
  BytesView context;
  BytesView value;
  bool is_delete = false;
  Quorum w;
  Durability durability = Durability::bucket_default;
  std::uint64_t time_to_live_ms = 0;  // time until the value expires; 0 means the bucket's default
  bool want_evidence = false;
  bool forwarded = false;
  Sloppy sloppy = Sloppy::bucket_default;
  /// The put is refused if its timestamp would be after this wall-clock time. 0 allows any time.
  std::uint64_t not_after_ms = 0;
  /// If not 0, this put replaces attempts that may have been executed up to this time. In a bucket
  /// that keeps siblings, their ids have the same `high` as this put's id, and a smaller `low`.
  std::uint64_t repeats_after_ms = 0;
  bool is_change = false;  ///< `value` is an encoded merging::Change
  /// An earlier attempt of this change is in doubt. A node that does not know `id` must not run it.
  bool is_retry = false;
  Quorum r = {};  ///< for the read with which a write to a merging bucket begins
  /// If not 0, the value expires at this time. Older nodes use `time_to_live_ms` instead.
  std::uint64_t expires_ms = 0;
  BytesView session = {};  ///< as in Get
};

struct PutReply {
  /// The versions that the client's next put replaces. See context_after()
  /// (storage/records/versions.h).
  BytesView context;
  /// How many siblings the key has now. If there are several, a client should resolve them.
  std::uint16_t siblings = 0;
  bool weak = false;
  Evidence evidence;
  /// How many fallbacks hold the write in place of owners and count towards W.
  std::uint16_t stand_ins = 0;
  BytesView outcomes = {};  ///< of a change; see merging::decode_outcomes()
  BytesView receipt = {};   ///< as in GetReply
  BytesView version = {};   ///< for Get::at_least; only for a change, whose `context` is empty
};

/// Asks for one page of a partition's records, or of one partition key's records, in key order.
struct Scan {
  BucketId bucket;
  PartitionId partition;
  BytesView partition_key;  ///< the one partition key to scan; empty scans the whole partition
  /// The range of sort keys: `from` is included, `to` is not. An empty `to` means no end. Only
  /// allowed with a partition key.
  BytesView sort_key_from;
  BytesView sort_key_to;
  BytesView cursor;  ///< the cursor returned with the previous page, or empty for the first page
  /// The maximum number of records. 0, or more than limits::scan_page_records, means a full page.
  std::uint32_t limit_records = 0;
  Quorum r;
  bool forwarded = false;
  Sloppy sloppy = Sloppy::bucket_default;
  BytesView backup;  ///< an encoded BackupScan (backup.h), or empty for an ordinary scan
  /// Makes the scan ask at least W owners. A key on which they differ gets an entry without values.
  bool for_feed = false;
  bool descends = false;  ///< begins with the highest sort key; only allowed with a partition key
  RangeShape shape = RangeShape::records;
  /// If true, the reply also lists deleted records whose replicas differ. These entries have a
  /// context but no value.
  bool for_removal = false;
  BytesView session = {};  ///< as in Get

  /// Returns true if only nodes with ranges_feature can serve the scan.
  [[nodiscard]] bool is_shaped() const { return descends || shape != RangeShape::records; }
};

struct ScanEntry {
  BytesView partition_key;
  BytesView sort_key;
  BytesView context;
  SiblingViews siblings;
};

struct ScanReply {
  std::vector<ScanEntry> entries;
  BytesView cursor;             // the cursor of the next page, or empty if this was the last one
  std::uint16_t stand_ins = 0;  // how many fallbacks answered in place of owners
  BytesView backup;             // an encoded BackupPage (backup.h) if the scan was for a backup
  std::uint32_t count = 0;      // with RangeShape::count: the number of records on this page
  bool is_shaped = false;       // repeats Scan::is_shaped(); false from an older node
  BytesView receipt = {};       ///< as in GetReply
};

/// Deletes the records of one partition key, or a range of them. The node works for a limited time.
/// In a linearizable bucket, it deletes all of the range or nothing.
struct RemoveRange {
  BucketId bucket;
  BytesView partition_key;
  BytesView sort_key_from = {};  ///< as in Scan
  BytesView sort_key_to = {};
  Quorum r = {};
  Quorum w = {};
  Durability durability = Durability::bucket_default;
  Sloppy sloppy = Sloppy::bucket_default;
  /// The node deletes no record that it has read after this wall-clock time. 0 allows any time.
  std::uint64_t not_after_ms = 0;
  bool is_raw = false;     ///< allows the request in a linearizable bucket that holds Redis keys
  BytesView session = {};  ///< as in Get
};

struct RemoveRangeReply {
  std::uint64_t removed = 0;
  bool has_more = false;         ///< the node has not reached the end of the range
  BytesView next_sort_key = {};  ///< with `has_more`: the `sort_key_from` of the next request
  BytesView receipt = {};        ///< as in GetReply
};

struct RingRequest {
  EpochNumber have;
};

enum class Liveness : std::uint8_t { alive = 1, suspect = 2, dead = 3, left = 4 };

struct RingMember {
  NodeId node;
  Liveness liveness = Liveness::dead;
  std::uint16_t shards = 0;
  BytesView client_address;  // where clients connect, as host:port; empty if unknown
  BytesView peer_address;
  BytesView redis_address = {};  // empty if the member does not serve Redis clients
  bool is_slow = false;          // true if clients should prefer other owners
  std::uint64_t features = 0;    // see feature_bits.h; 0 if the answering node does not say
};

struct RedisDatabase {
  BucketId bucket;
  std::uint32_t number = 0;
};

struct RingReply {
  EpochNumber number;
  /// The encoded epoch (ring/epoch_codec.h), or empty if the requester already has it.
  BytesView epoch;
  NodeId self;
  /// The state of each member of the epoch. There are at most limits::nodes entries.
  std::vector<RingMember> members;
  /// The epoch of a client lacks these numbers, because older clients cannot decode them there.
  std::vector<RedisDatabase> redis_databases = {};
  /// The node's wall-clock time, from which clients count Put::not_after_ms. 0 from older nodes.
  std::uint64_t clock_ms = 0;
};

/// The sender's view of the partition. Every request to a replica carries it.
struct ReplicaScope {
  PartitionId partition;
  ConfigurationNumber configuration;
  Generation generation;
};

/// Asks a replica to merge the enclosed record into its own record of the same key.
struct ReplicaWrite {
  ReplicaScope scope;
  /// The key as nodes store it (storage/records/key.h): token | bucket | length, partition key |
  /// sort key.
  BytesView key;
  /// The record in the storage format (storage/records/record.h), so the receiver need not
  /// re-encode it.
  BytesView record;
  Durability durability = Durability::commit;
  /// True if `record` is the merged result of a quorum read, so it may replace a damaged record.
  bool is_repair = false;
  /// In a write to a fallback, this is the owner that the hint is for. Otherwise it is zero.
  NodeId intended;
  /// How many owners must hold the record before the hint may be erased. Used only with `intended`.
  std::uint8_t owners = 0;
  /// Only for registers and their pages; see RegisterPrepare::uses_reserve.
  bool uses_reserve = false;
  std::uint64_t flush_step = 0;  ///< see RegisterPrepare::flush_step
};

struct ReplicaWriteReply {
  RunId run;
  /// The position up to which the replica's log is synced.
  std::uint64_t synced = 0;
  Generation generation;
};

struct ReplicaRead {
  ReplicaScope scope;
  BytesView key;
  bool digest_only = false;
  /// True if the receiver is a fallback, which looks the record up in its hints.
  bool stands_in = false;
  std::uint64_t flush_step = 0;  ///< see RegisterPrepare::flush_step
};

struct ReplicaReadReply {
  /// The digest of the record's version (storage/records/versions.h). 0 if there is no record.
  std::uint64_t digest = 0;
  /// The stored record. Empty if only the digest was asked for, or if there is no record.
  BytesView record;
  Generation generation;
  /// The generation of the last purge that this copy applied. A record that was read from another
  /// copy at a lower generation may have been purged since.
  Generation purged;
};

struct ReplicaScan {
  ReplicaScope scope;
  /// The key range [from, to) to scan. Both keys are in the storage format (storage/records/key.h).
  BytesView from;
  BytesView to;
  std::uint32_t limit_records = 0;  // the maximum number of records; 0 means a full page
  bool stands_in = false;           // asks a fallback for the records in its hints
  BucketId bucket;                  // send only this bucket's records; 0 means all
  std::uint64_t known_hash = 0;     // omit the records if the page has this hash; 0: never omit
  std::uint64_t flush_step = 0;     // see RegisterPrepare::flush_step
  bool descends = false;            // the page begins with the highest key
  /// If not 0, the copy may leave out the records that have no value at this wall-clock time.
  std::uint64_t dead_at_ms = 0;
  bool wants_outlines = false;  // the copy may leave out the values (outline_of())
  bool takes_reach = false;     // the sender understands ReplicaScanReply::reach
};

struct ReplicaScanEntry {
  BytesView key;
  BytesView record;
};

struct ReplicaScanReply {
  std::vector<ReplicaScanEntry> entries;
  /// True if the page was cut short by a limit, so more records may follow the last entry.
  bool truncated = false;
  Generation generation;
  Generation purged;      // generation of the last purge that this copy applied
  bool is_known = false;  // the entries were omitted: the requester has the same ones
  /// The last key that a truncated page covers. Empty means the key of the last entry.
  BytesView reach = {};
  bool lacks_dead = false;  // the copy may have left out records without a value
  bool descends = false;    // repeats ReplicaScan::descends; false from an older node
};

/// Asks a copy for its version of one record. Used by the `explain` command.
struct ReplicaInspect {
  ReplicaScope scope;
  BytesView key;
};

struct ReplicaInspectReply {
  BytesView record;
  std::uint64_t digest = 0;
  std::uint64_t leaf_hash = 0;
  std::uint64_t leaf_records = 0;
  std::uint64_t root_hash = 0;
  std::uint64_t partition_records = 0;
  Generation generation;
};

/// The messages below compare two copies of a partition (docs/architecture.md, Anti-entropy).
/// Hashes below the root are shortened to 32 bits, so a collision can hide a difference. The next
/// comparison uses a new `salt`, and so finds that difference
/// (node/transfer/anti_entropy/short_hash.h).
struct TreeRoot {
  PartitionId partition;
  ConfigurationNumber configuration;
  std::uint64_t hash = 0;
};

/// Asks which Merkle roots differ from the receiver's. All partitions must be on one shard there.
struct TreeRoots {
  /// The sender's configuration and generation for the first partition in `roots`.
  ReplicaScope scope;
  std::uint64_t salt = 0;
  std::vector<TreeRoot> roots;
};

enum class TreeState : std::uint8_t {
  equal = 0,
  differing = 1,
  /// The next two are like `equal` and `differing`, but the responder's copy may lack data.
  equal_unsure = 2,
  differing_unsure = 3,
  /// The node has no copy of the partition under the requested configuration.
  refused = 4,
};

struct TreeDifference {
  /// The tree's index in TreeRoots::roots.
  std::uint16_t place = 0;
  std::uint8_t depth = 0;
  /// The hashes of the root's 16 children, shortened to 32 bits. Empty if the tree is only a root.
  std::vector<std::uint32_t> cells;
};

struct TreeRootsReply {
  std::vector<TreeState> states;  // the result of comparing each root in the request
  std::vector<TreeDifference> differing;
  std::uint64_t clock_ms = 0;  ///< the responder's time; 0 if it has no agreed time
};

/// Asks for the 16 child cells of each cell in `parents`. All parents are on one level.
struct TreeCells {
  ReplicaScope scope;
  std::uint64_t salt = 0;
  std::uint8_t level = 0;
  std::vector<std::uint32_t> parents;
};

struct TreeCellsReply {
  std::uint8_t depth = 0;
  /// 16 child hashes of 32 bits for each requested cell. Empty if the requested cells are leaves.
  std::vector<std::uint32_t> cells;
};

/// Asks which of the receiver's records in the key range [from, to) differ from the sender's.
struct RangeDigests {
  ReplicaScope scope;
  std::uint64_t salt = 0;
  BytesView from;
  BytesView to;
  /// The hash of each of the sender's records in the range, shortened to 32 bits, in key order.
  std::vector<std::uint32_t> hashes;
  /// The same record hashes, shortened to 16 bits. Either this list or `hashes` is sent.
  std::vector<std::uint16_t> short_hashes;
};

struct RangeDigest {
  BytesView key;
  std::uint64_t digest = 0;  // the record's digest; 0 if it was not sent
};

struct RangeDigestsReply {
  /// The responder's records that appear to be missing or different on the requester.
  std::vector<RangeDigest> unknown;
  /// Indexes into the request's hashes, for the records that the responder appears to lack.
  std::vector<std::uint16_t> missing;
  /// The answer covers only keys below this one. Empty means the whole range.
  BytesView covered_to;
  /// XOR of the full hashes of records that seemed equal, so the requester can verify they are.
  std::uint64_t rest = 0;
};

/// Asks a copy to split the range [from, to) into up to limits::range_pieces pieces and hash each.
struct RangePieces {
  ReplicaScope scope;
  BytesView from;
  BytesView to;
};

/// Part of a key range, up to the next piece's `first` key. Piece 0 begins where the range begins.
struct RangePiece {
  BytesView first;
  std::uint64_t hash = 0;  // the XOR of the records' leaf hashes
  std::uint32_t records = 0;
};

struct RangePiecesReply {
  std::vector<RangePiece> pieces;
  /// The key at which the last piece ends. Empty if the pieces cover the whole requested range.
  BytesView covered_to;
};

struct RecordWanted {
  BytesView key;
  /// The digest of the sender's version of the record, or 0 if the sender has none.
  std::uint64_t digest = 0;
};

/// Asks for those records in `wanted` whose version differs from the sender's.
struct ReplicaRecords {
  ReplicaScope scope;
  std::vector<RecordWanted> wanted;
};

enum class RecordState : std::uint8_t { same = 0, differing = 1, absent = 2, damaged = 3 };

struct RecordAnswer {
  RecordState state = RecordState::same;
  BytesView record;  // the responder's record if `state` is `differing`; otherwise empty
};

struct ReplicaRecordsReply {
  /// One answer per wanted record, in order. If not all fit, the requester asks for the rest again.
  std::vector<RecordAnswer> answers;
  Generation generation;
  /// True if the copy may lack data.
  bool is_unsure = false;
};

/// The action that a purge would take on a record in its current state.
enum class Purging : std::uint8_t {
  erase = 1,  ///< erase the record; enough time has passed since it was deleted or expired
  trim = 2,   ///< remove actors that have no live value from the record's context
  // The others are for merging buckets (storage/merging/tidying.h).
  expire = 3,
  seal = 4,
  fold = 5,
};

struct PurgeEntry {
  BytesView key;
  std::uint64_t digest = 0;
  Purging what = Purging::erase;
};

/// Asks a copy which of its records could be purged. The reply holds one page of that list.
struct PurgeList {
  ReplicaScope scope;
  BytesView from;  // the stored key to begin at; empty means the first one
};

struct PurgeListReply {
  std::vector<PurgeEntry> entries;  // the records that are ready to be purged, in key order
  /// The key at which this page ends (exclusive). Empty if this is the last page.
  BytesView reach;
  Generation generation;  // the copy's generation when the records were listed
  Generation purged;      // generation of the last purge that this copy applied
  ActorId actor;          // the actor of the answering copy
};

/// Sent after PurgeList. Asks a copy to raise its generation durably to the one in `scope`.
struct PurgeRaise {
  ReplicaScope scope;
  /// The generation of the latest purge on any owner. Only a restored copy can be behind it.
  Generation purged;
  /// The actor from the copy's PurgeListReply. The copy refuses if a restart has changed its actor.
  ActorId actor;
};

struct PurgeRaiseReply {
  Generation generation;
};

/// Asks a copy to purge these records, unless they have changed meanwhile. It is sent only after
/// all owners have reported the same versions and raised their generations to the one in `scope`.
struct PurgeApply {
  ReplicaScope scope;
  std::vector<PurgeEntry> entries;
  /// If false, the copy only compares the entries of kind `fold`. A second message then folds them.
  bool may_fold = false;
};

struct PurgeApplyReply {
  std::uint32_t purged = 0;
  std::uint32_t trimmed = 0;
  /// The indexes of the compared entries that have not changed, and the copy's actor if there are
  /// any.
  std::vector<std::uint16_t> foldable = {};
  ActorId actor = {};
};

/// Carries a node's gossip member table. Two nodes use this message to exchange their tables.
struct PushPull {
  BytesView state;
};

/// Asks an initial member for its state and settings before the first epoch is created.
struct BirthInfo {
  std::uint64_t configuration_hash = 0;  // hash of members, replicas, partitions and buckets
};

struct BirthInfoReply {
  NodeId node;
  std::uint64_t configuration_hash = 0;
  bool is_empty = false;  // the node has no epoch and no data
  BytesView gossip_address;
  BytesView zone;
  std::uint32_t weight = 0;
  BytesView site = {};
  bool is_witness = false;
  /// As in NodeFactsReply. Empty from a build that refuses a first epoch with Redis settings.
  BytesView settings = {};
  std::uint64_t features = 0;  ///< 0 from a build without large_changes_feature
};

/// Asks a node to store the first epoch durably. The reply is an EpochReply with the same epoch.
struct BirthAccept {
  BytesView epoch;
};

struct EpochFetch {
  EpochNumber have;
};

struct EpochReply {
  BytesView epoch;  ///< the encoded epoch; empty unless it is newer than the requester's
};

/// Hands a node a decided epoch. The reply leaves when its shards have had time to take it.
struct EpochPush {
  BytesView epoch;
};

struct EpochPushReply {
  EpochNumber in_use;  ///< the node has stored this epoch, and none of its shards uses an older one
};

}  // namespace coterie::wire
