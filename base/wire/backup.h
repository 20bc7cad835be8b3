#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/codec.h"
#include "base/error.h"
#include "base/ids.h"
#include "base/policy.h"
#include "base/wire/messages.h"

/// Messages for backup and restore. A backup is a sorted list of items, each with a key and a
/// value. docs/reference/storage-formats.md describes the encoding. Decoded structs point into the
/// input buffer. All decoders fail with `corrupt` on invalid input.
namespace coterie::wire {

/// The kind of an item, stored in the first byte of its value. The numbers are part of the backup
/// format.
enum class ItemKind : std::uint8_t {
  siblings = 1,        ///< the values of a key in an eventually consistent bucket
  small_register = 2,  ///< a patch that adds all records of a register
  register_head = 3,   ///< a RegisterHead; the register's records follow as separate items
  register_record = 4,
  typed_values = 5,  ///< like `siblings`, for a key of a merging bucket that is more than a text
};
[[nodiscard]] Bytes begin_value(ItemKind kind);
[[nodiscard]] bool has_kind(BytesView value, ItemKind kind);
[[nodiscard]] std::uint64_t item_hash(BytesView key, BytesView value);

[[nodiscard]] Bytes encode_siblings(const SiblingViews& siblings);
[[nodiscard]] Result<SiblingViews> decode_siblings(BytesView value);

/// Identifies the state of a register at one point in time.
struct RegisterHead {
  std::uint64_t revision = 0;
  /// No page of the register has a higher version than this. Pages that change later get higher
  /// versions.
  std::uint64_t page_version = 0;
  std::uint64_t records = 0;
};
[[nodiscard]] Bytes encode(const RegisterHead& head);
[[nodiscard]] Result<RegisterHead> decode_register_head(BytesView value);

struct RegisterRecord {
  std::uint64_t expires_ms = 0;
  /// A prefix of sort keys. The records with this prefix expire together with this record.
  BytesView owns;
  BytesView value;
};
[[nodiscard]] Bytes encode(const RegisterRecord& record);
[[nodiscard]] Result<RegisterRecord> decode_register_record(BytesView value);

/// A patch is a series of steps that makes a new list of items from an old one. Old items that no
/// step keeps are deleted.
struct PatchStep {
  /// The number of old items that this step keeps, starting at `key`. If 0, the step adds an item
  /// instead.
  std::uint64_t kept = 0;
  BytesView key;
  BytesView value;
};
void append_step(Bytes& patch, const PatchStep& step);
/// Decodes the next step of a patch. The caller must check reader.ok() afterwards.
[[nodiscard]] PatchStep read_step(ByteReader& reader);

/// Asks for the items of a range within one partition.
struct BackupScan {
  struct Bucket {
    BucketId id;
    Resolver resolver = Resolver::siblings;
  };
  BytesView from;               ///< the stored key to begin at; empty for the partition's beginning
  BytesView to;                 ///< the range ends before this key; empty for the partition's end
  std::vector<Bucket> buckets;  ///< the buckets to read, sorted by id
  std::vector<std::uint64_t> known;  ///< the item_hash() of each item that the caller has
};
[[nodiscard]] Bytes encode(const BackupScan& scan);
[[nodiscard]] Result<BackupScan> decode_backup_scan(BytesView bytes);

struct BackupPage {
  BytesView next;  ///< the key at which the next page begins; empty if the range has ended
  std::uint64_t generation = 0;  ///< the highest purge generation among the owners that answered
  std::uint64_t bytes_read = 0;  ///< the size of the records that one owner has read for this page
  /// One byte for each item that the caller already has (BackupScan::known): 1 if that item is on
  /// this page, otherwise 0.
  BytesView confirmed;
  /// A patch that adds the items that the caller does not have yet (see BackupScan::known). An item
  /// with an empty value stands for a register whose copies differ.
  BytesView added;
};
[[nodiscard]] Bytes encode(const BackupPage& page);
[[nodiscard]] Result<BackupPage> decode_backup_page(BytesView bytes);

/// The arguments of the function `backup`, which reads the changed pages of a register.
struct ChangesRead {
  /// The caller already has the records of all pages up to this version.
  std::uint64_t page_version = 0;
  BytesView from;           ///< the sort key at which reading begins
  std::uint64_t bytes = 0;  ///< no more records are added once the reply has this size
};
[[nodiscard]] Bytes encode(const ChangesRead& read);
[[nodiscard]] Result<ChangesRead> decode_changes_read(BytesView bytes);

struct ChangesReply {
  RegisterHead head;
  BytesView next;   ///< the sort key at which to resume; empty at the end of the register
  BytesView patch;  ///< a patch with the changed records, keyed by their sort keys
};
[[nodiscard]] Bytes encode(const ChangesReply& reply);
[[nodiscard]] Result<ChangesReply> decode_changes_reply(BytesView bytes);

/// The metadata of a value that is restored from a backup. A put into a staging bucket carries it
/// instead of a context.
struct RestoredSibling {
  std::uint32_t index = 0;  ///< the value's index among the siblings of its key
  Timestamp timestamp;
  std::uint64_t expires_ms = 0;
  ValueType type = ValueType::text;
};
[[nodiscard]] Bytes encode(const RestoredSibling& sibling);
[[nodiscard]] Result<RestoredSibling> decode_restored_sibling(BytesView bytes);

}  // namespace coterie::wire
