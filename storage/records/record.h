#pragma once

#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/hlc.h"
#include "base/ids.h"
#include "base/small_vector.h"
#include "storage/records/version_vector.h"

namespace coterie {

/// One of the concurrent values of a key. `value` does not own its bytes: it points into the
/// encoded record or into the write request.
struct Sibling {
  Dot dot;
  Timestamp timestamp;
  // When the value expires, in wall-clock milliseconds since 1970. 0 if it never expires.
  std::uint64_t expires_ms = 0;
  RequestId request;
  /// True if this sibling represents a delete. Only lww buckets store deletes as siblings, so that
  /// the newest put or delete wins. In a merging bucket, this flag marks the parts of counters.
  bool is_delete = false;
  BytesView value;

  bool operator==(const Sibling&) const = default;
};

/// A field that a newer version of the format has added. This build keeps it unchanged. A record's
/// fields are sorted by (type, bytes) and have no duplicates.
struct OptionalField {
  std::uint8_t type = 0;
  BytesView bytes;

  auto operator<=>(const OptionalField&) const = default;
};

/// The siblings of a key and their context (versions.h). A record with a context and no siblings is
/// a tombstone. Siblings are sorted by dot, and the context covers them.
struct Record {
  using Siblings = SmallVector<Sibling, 2>;

  VersionVector context;
  Siblings siblings;
  std::vector<OptionalField> optional_fields;

  bool operator==(const Record&) const = default;
};

inline constexpr std::uint8_t record_format = 1;

/// Encodes a record as nodes store and send it (docs/reference/storage-formats.md). The last bytes
/// are a checksum, XXH3-64 over key, context and values. Each record has exactly one encoding:
/// every node makes the same bytes, and decode_record() accepts no others.
[[nodiscard]] Bytes encode_record(BytesView key, const Record& record);

/// Decodes a record and verifies its checksum, which also covers `key`. The result points into
/// `bytes`. Errors: corrupt, unsupported_version.
[[nodiscard]] Result<Record> decode_record(BytesView key, BytesView bytes);

/// Like decode_record(), but does not verify the checksum. Call this only for a record that this
/// process has encoded or checked.
[[nodiscard]] Result<Record> decode_checked_record(BytesView bytes);

/// Returns the *outline* of an encoded record: the same record with empty values. It has the same
/// digest and a valid checksum. Returns nothing for a register. Does not verify the checksum of
/// `bytes`, so that it need not read the values.
[[nodiscard]] Bytes outline_of(BytesView key, BytesView bytes);

/// What a stored record contains. The enum's values are stored on disk, so do not change them.
enum class RecordKind : std::uint8_t {
  versions = 0,  ///< siblings and their context, as in Record
  contents =
      1,  ///< the records of one partition key, which change together (storage/records/register.h)
};

struct OpenedRecord {
  RecordKind kind = RecordKind::versions;
  BytesView rest;  ///< the record's encoded content, without its format, kind and checksum
};

/// Verifies the format, kind and checksum of any stored record. The checksum also covers `key`. The
/// result points into `bytes`. Errors: corrupt, unsupported_version.
[[nodiscard]] Result<OpenedRecord> open_record(BytesView key, BytesView bytes);

/// Returns a hash of the record's version: its context, dots and optional fields. Values are left
/// out, because each dot stands for exactly one value. Records with equal digests count as equal.
/// Never 0.
[[nodiscard]] std::uint64_t digest(const Record& record);

/// Returns the digest of an encoded record of any kind. Does not check the bytes, so call this only
/// for a record that this process has encoded or checked.
[[nodiscard]] std::uint64_t digest_of_encoded(BytesView record);

/// Returns the digest of an encoded record of any kind, without decoding all of it. Verifies the
/// checksum, but not the structure. Returns 0 for a register that has not accepted anything yet,
/// because it counts as absent. Errors: corrupt, unsupported_version.
[[nodiscard]] Result<std::uint64_t> peek_digest(BytesView key, BytesView bytes);

/// Returns a hash of key and digest. A Merkle leaf is the XOR of these hashes. Returns 0 if the
/// digest is 0, which stands for no record.
[[nodiscard]] std::uint64_t leaf_hash(BytesView key, std::uint64_t record_digest);

/// Returns the checksum that follows `body`, which is an encoded record without its checksum. Tests
/// use it to make damaged records with a valid checksum.
[[nodiscard]] std::uint64_t record_checksum(BytesView key, BytesView body);

}  // namespace coterie
