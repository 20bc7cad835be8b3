#pragma once

#include <cstdint>
#include <vector>

#include "base/address.h"
#include "base/bytes.h"
#include "base/error.h"
#include "base/hlc.h"
#include "base/ids.h"
#include "base/small_vector.h"

/// The content of the frames, as plain structs. A decoded message borrows from its frame: its
/// BytesViews are valid as long as the body.
namespace coterie::wire {

inline constexpr std::uint16_t protocol_version = 1;
inline constexpr std::uint16_t protocol_version_oldest = 1;

/// The kind of program that dials the connection. It decides which frames may follow.
enum class Role : std::uint8_t { client = 1, peer = 2, control = 3 };

/// The first frame that each side sends.
struct Hello {
  std::uint16_t version = protocol_version;
  std::uint16_t version_oldest = protocol_version_oldest;
  Role role = Role::client;
  /// Zero if the sender is a client, or has no epoch yet.
  ClusterId cluster;
  NodeId node;  // zero if the sender is a client
  RunId run;
  /// The shard that the dialling side wants to talk to.
  ShardIndex shard;
  std::uint16_t shards = 0;
  std::uint64_t features = 0;
  std::uint8_t authentication = 0;  // 0 means no authentication
  BytesView build;
};

/// Answers any request that failed.
struct ErrorReply {
  ErrorCode code = ErrorCode::internal;
  std::uint32_t retry_after_ms = 0;
  BytesView message;
  /// `generation` and `epoch` mean the same as in Error (base/error.h).
  std::uint64_t generation = 0;
  EpochNumber epoch = {};
};

/// Says that the sender will soon close this connection. It still answers earlier requests. New
/// requests should go to another node. There is no reply.
struct GoAway {
  /// How long to wait before dialling this node again.
  std::uint32_t retry_after_ms = 0;
};

/// How many owners must answer: 1 to N, or one of the three named values.
struct Quorum {
  static constexpr std::uint8_t bucket_default = 0;
  static constexpr std::uint8_t quorum = 254;
  static constexpr std::uint8_t all = 255;
  std::uint8_t count = bucket_default;

  constexpr auto operator<=>(const Quorum&) const = default;
};

enum class Durability : std::uint8_t { bucket_default = 0, commit = 1, interval = 2 };

/// Says if fallbacks may stand in for owners that cannot be reached. A strict bucket refuses `yes`.
/// Its purges do not check the fallbacks, so a record held there could undo a delete.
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
  /// True if another node has passed the request on. It is then not passed on again.
  bool forwarded = false;
  Sloppy sloppy = Sloppy::bucket_default;
};

struct SiblingView {
  BytesView value;
  Timestamp timestamp;
  std::uint64_t expires_ms = 0;  // wall-clock milliseconds since 1970; 0 means never
};
using SiblingViews = SmallVector<SiblingView, 1>;

/// Tells how the owners answered a request. Sent only if the request asked for it.
struct Evidence {
  std::vector<NodeId> answered;
  bool agreed = true;
  std::uint16_t repaired = 0;
  std::uint16_t hints = 0;
};

struct GetReply {
  /// The client sends this with its next put of the key. Empty if the key was never written.
  BytesView context;
  /// Empty if the record is absent, deleted or expired.
  SiblingViews siblings;
  /// True if the read asked fewer owners than the bucket's R.
  bool weak = false;
  Evidence evidence;
  /// How many fallbacks answered. If not 0, writes that only absent owners hold may be missing.
  std::uint16_t stand_ins = 0;
};

struct Put {
  /// Every try of one put has the same id.
  RequestId id;
  Key key;
  BytesView context;
  BytesView value;
  bool is_delete = false;
  Quorum w;
  Durability durability = Durability::bucket_default;
  std::uint64_t time_to_live_ms = 0;  // 0 means the bucket's default
  bool want_evidence = false;
  bool forwarded = false;
  Sloppy sloppy = Sloppy::bucket_default;
};

struct PutReply {
  /// The client sends this with its next put of the key. See context_after() (storage/versions.h).
  BytesView context;
  /// How many siblings the key has now. If there are several, a client should resolve them.
  std::uint16_t siblings = 0;
  bool weak = false;
  Evidence evidence;
  /// How many fallbacks hold the write in place of owners and count towards W.
  std::uint16_t stand_ins = 0;
};

/// Asks for one page of a partition's records, or of one partition key's records, in key order.
struct Scan {
  BucketId bucket;
  PartitionId partition;
  BytesView partition_key;  ///< if empty, all of the bucket's records in this partition are read
  /// The range of sort keys: `from` is included, `to` is not. An empty `to` means no end. Only
  /// allowed with a partition key.
  BytesView sort_key_from;
  BytesView sort_key_to;
  BytesView cursor;  ///< the cursor that came with the page before, or empty for the first page
  /// 0, or more than limits::scan_page_records, means as many as fit in one page.
  std::uint32_t limit_records = 0;
  Quorum r;
  bool forwarded = false;
  Sloppy sloppy = Sloppy::bucket_default;
  BytesView backup;  ///< an encoded BackupScan (backup.h), or empty for a usual scan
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
  std::uint16_t stand_ins = 0;  // how many fallbacks answered, as in GetReply
  BytesView backup;             // an encoded BackupPage (backup.h) if the scan was for a backup
};

struct RingRequest {
  EpochNumber have;
};

enum class Liveness : std::uint8_t { alive = 1, suspect = 2, dead = 3, left = 4 };

struct RingMember {
  NodeId node;
  Liveness liveness = Liveness::dead;
  std::uint16_t shards = 0;
  BytesView client_address;  // in the format of Address::text(); empty if unknown
  BytesView peer_address;
};

struct RingReply {
  EpochNumber number;
  /// The encoded epoch (ring/epoch_codec.h), or empty if the asker has this epoch already.
  BytesView epoch;
  NodeId self;
  /// The state of the epoch's members, at most limits::nodes.
  std::vector<RingMember> members;
};

/// The sender's view of the partition. Every request to a replica carries it.
struct ReplicaScope {
  PartitionId partition;
  ConfigurationNumber configuration;
  Generation generation;
};

/// Asks a replica to merge this record into its own.
struct ReplicaWrite {
  ReplicaScope scope;
  /// The key as nodes store it (storage/key.h): token | bucket | length, partition key | sort key.
  BytesView key;
  /// The record as nodes store it (storage/record.h). The receiver keeps these bytes.
  BytesView record;
  Durability durability = Durability::commit;
  /// True if the record is the merged answer of a quorum. It may then replace a damaged record.
  bool is_repair = false;
  /// The absent owner for which a fallback keeps the record as a hint. Zero in a write to an owner.
  NodeId intended;
  /// Only with `intended`: how many owners must hold the record before the hint may be erased.
  std::uint8_t owners = 0;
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
  /// True if the receiver is a fallback. It then answers with the record in its hints.
  bool stands_in = false;
};

struct ReplicaReadReply {
  /// The digest of the record's version (storage/versions.h). 0 if there is no record.
  std::uint64_t digest = 0;
  /// Empty if only the digest was asked for, or if there is no record.
  BytesView record;
  Generation generation;
  /// The generation of the last purge that this copy applied. A record that was read from another
  /// copy at a lower generation may have been purged since.
  Generation purged;
};

struct ReplicaScan {
  ReplicaScope scope;
  /// The range [from, to) of keys, as nodes store them.
  BytesView from;
  BytesView to;
  std::uint32_t limit_records = 0;  // 0 means as many as fit in one page
  bool stands_in = false;           // asks a fallback for the records in its hints
  BucketId bucket;                  // send only this bucket's records; 0 means all
  std::uint64_t known_hash = 0;     // hash of the entries that the asker has in this range, or 0
};

struct ReplicaScanEntry {
  BytesView key;
  BytesView record;
};

struct ReplicaScanReply {
  std::vector<ReplicaScanEntry> entries;
  /// True if the page reached a limit. There may be more records after the last entry then.
  bool truncated = false;
  Generation generation;
  Generation purged;      // generation of the last purge that this copy applied
  bool is_known = false;  // true if `entries` is left out because it matches `known_hash`
};

/// Asks what this copy holds of one record, for the `explain` command.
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

/// The next messages compare two copies of partitions (docs/architecture.md, Anti-entropy). Hashes
/// below the root are shortened to 32 bits, which can hide a difference. Each comparison shortens
/// them with a new `salt`, so the next one finds such a difference (node/transfer/folded.h).
struct TreeRoot {
  PartitionId partition;
  ConfigurationNumber configuration;
  std::uint64_t hash = 0;
};

/// Asks which of these Merkle trees differ at the receiver. One of its shards must hold them all.
struct TreeRoots {
  /// The scope of the partition in the first of `roots`.
  ReplicaScope scope;
  std::uint64_t salt = 0;
  std::vector<TreeRoot> roots;
};

enum class TreeState : std::uint8_t {
  equal = 0,
  differing = 1,
  /// Like `equal` and `differing`, but the answering node's copy may lack data.
  equal_unsure = 2,
  differing_unsure = 3,
  /// The node has no copy of the partition that belongs to the configuration in the request.
  refused = 4,
};

struct TreeDifference {
  /// The index of the tree's root in the request.
  std::uint16_t place = 0;
  std::uint8_t depth = 0;
  /// The 16 cells of level 1, shortened to 32 bits each. Empty if the depth is 0.
  std::vector<std::uint32_t> cells;
};

struct TreeRootsReply {
  std::vector<TreeState> states;  // one for each root in the request
  std::vector<TreeDifference> differing;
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

/// Asks which records in the key range [from, to) differ from the asker's.
struct RangeDigests {
  ReplicaScope scope;
  std::uint64_t salt = 0;
  BytesView from;
  BytesView to;
  /// The hash of each record that the asker has in the range, shortened to 32 bits, in key order.
  std::vector<std::uint32_t> hashes;
  /// The hashes shortened to 16 bits. Either this list or `hashes` is sent, not both.
  std::vector<std::uint16_t> short_hashes;
};

struct RangeDigest {
  BytesView key;
  std::uint64_t digest = 0;  // the record's digest; 0 if it was not sent
};

struct RangeDigestsReply {
  /// Records of the answering node that the asker seems to lack, or to have in another version.
  std::vector<RangeDigest> unknown;
  /// Indexes of hashes in the request whose records the answering node seems to lack.
  std::vector<std::uint16_t> missing;
  /// The answer covers only keys below this one. Empty means the whole range.
  BytesView covered_to;
  /// The XOR of the full leaf hashes for all records below `covered_to`, except those in `unknown`.
  std::uint64_t rest = 0;
};

/// Asks to split the key range [from, to) into at most limits::range_pieces pieces, and hash each.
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
  /// The end of the last piece. Empty means the end of the range.
  BytesView covered_to;
};

struct RecordWanted {
  BytesView key;
  /// The digest of the asker's version, or 0 if it has no such record.
  std::uint64_t digest = 0;
};

/// Asks for the records in `wanted`, but only for those that differ from the asker's.
struct ReplicaRecords {
  ReplicaScope scope;
  std::vector<RecordWanted> wanted;
};

enum class RecordState : std::uint8_t { same = 0, differing = 1, absent = 2, damaged = 3 };

struct RecordAnswer {
  RecordState state = RecordState::same;
  BytesView record;  // empty unless `state` is `differing`
};

struct ReplicaRecordsReply {
  /// In the order of `wanted`. Answers that did not fit are missing at the end: ask for them again.
  std::vector<RecordAnswer> answers;
  Generation generation;
  /// True if the copy may lack data.
  bool is_unsure = false;
};

/// The action that a purge would take on a record in its current state.
enum class Purging : std::uint8_t {
  erase = 1,  ///< erase the record, which was deleted or expired long enough ago
  trim = 2,   ///< remove the actors without a live value from the record's context
};

struct PurgeEntry {
  BytesView key;
  std::uint64_t digest = 0;
  Purging what = Purging::erase;
};

/// Asks which records of this copy could be purged. The answer is one page.
struct PurgeList {
  ReplicaScope scope;
  BytesView from;  // the stored key to begin at; empty means the first one
};

struct PurgeListReply {
  std::vector<PurgeEntry> entries;  // in key order
  /// The page covers all records below this key. Empty means all records.
  BytesView reach;
  Generation generation;  // the copy's generation when the records were listed
  Generation purged;      // generation of the last purge that this copy applied
  ActorId actor;          // the actor of the answering copy
};

/// Sent after PurgeList. Asks a copy to raise its generation durably to the one in `scope`.
struct PurgeRaise {
  ReplicaScope scope;
  /// The generation of any owner's latest purge. Only a restored copy has a lower generation.
  Generation purged;
  /// The copy's actor when it answered PurgeList. A restarted copy has a new actor, and refuses.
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
};

struct PurgeApplyReply {
  std::uint32_t purged = 0;
  std::uint32_t trimmed = 0;
};

/// A node's table of members, in gossip's own format. Two nodes send each other their tables.
struct PushPull {
  BytesView state;
};

/// Asks each initial member, before epoch 1, for its state and configuration.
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
};

/// Asks a node to store the first epoch durably. The reply is an EpochReply with the same epoch.
struct BirthAccept {
  BytesView epoch;
};

struct EpochFetch {
  EpochNumber have;
};

struct EpochReply {
  BytesView epoch;  ///< empty if the node knows no newer epoch than the asker
};

}  // namespace coterie::wire
