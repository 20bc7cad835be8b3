#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/bytes.h"
#include "base/codec.h"
#include "node/ports/s3/formats/checksums.h"
#include "node/ports/s3/formats/text.h"
#include "node/ports/s3/rights/decision.h"

/// The records of an index. They are stored (docs/reference/storage-formats.md, Files).
namespace coterie::s3 {

/// An index keeps format 1 until it needs a policy, versions or the like. Earlier releases refuse
/// an index of format 2.
inline constexpr std::uint32_t first_index_format = 1;
inline constexpr std::uint32_t index_format = 2;

/// Names one attempt to store an object or a part, or one multipart upload. It has 16 bytes: the
/// revision of the index at which the upload began, and a random number.
using UploadId = Bytes;

/// Names a version of an object. Clients see it in hexadecimal digits, and 0 as "null".
using VersionId = std::uint64_t;
inline constexpr VersionId null_version = 0;
[[nodiscard]] inline std::string version_text(VersionId id) {
  Bytes sorted;
  ByteWriter(sorted).u64_sorted(id);
  return id == null_version ? "null" : hex_of(sorted);
}

/// The header that an object keeps if its storage class is not STANDARD.
inline constexpr std::string_view storage_class_header = "x-amz-storage-class";

/// The modes of a retention, from the weakest to the strongest.
enum class LockMode : std::uint8_t { none, governance, compliance };

struct Retention {
  LockMode mode = LockMode::none;
  std::uint64_t until_ms = 0;

  static auto fields(auto& self) { return std::tie(self.mode, self.until_ms); }
};

struct Attributes {
  Pairs headers = {};  ///< the metadata and the headers such as Content-Type, in lower case
  Pairs tags = {};
  Visibility visibility = Visibility::like_bucket;
  Retention retention = {};
  std::optional<bool> legal_hold = {};

  [[nodiscard]] bool has_lock() const { return retention.mode != LockMode::none || legal_hold; }
  static auto fields(auto& self) { return std::tie(self.headers, self.tags, self.visibility); }
  static auto later(auto& self) { return std::tie(self.retention, self.legal_hold); }
};

/// What a listing shows of an object or a part.
struct Stamp {
  std::uint64_t modified_ms = 0;
  std::uint64_t bytes = 0;
  Bytes md5 = {};           ///< of the data, or of the MD5s of the parts
  std::uint32_t parts = 0;  ///< 0 if the object was not uploaded in parts

  /// Returns the ETag, with its quotation marks.
  [[nodiscard]] std::string etag() const {
    return '"' + hex_of(md5) + (parts == 0 ? "" : '-' + std::to_string(parts)) + '"';
  }
  static auto fields(auto& self) {
    return std::tie(self.modified_ms, self.bytes, self.md5, self.parts);
  }
};

/// The place of an object among those with its name.
struct Version {
  std::uint64_t number = 0;  ///< higher for a newer one; 0 in a bucket that has never had versions
  bool has_id = false;       ///< false for the version "null"
  bool is_marker = false;    ///< true for a delete marker, which has only a time
  std::uint64_t replaced_ms = 0;  ///< when a newer one came; 0 for the latest

  [[nodiscard]] VersionId id() const { return has_id ? number : null_version; }
  static auto fields(auto& self) {
    return std::tie(self.number, self.has_id, self.is_marker, self.replaced_ms);
  }
};

struct Object {
  Stamp stamp = {};
  UploadId upload = {};
  bool is_inline = false;  ///< true if the index has the data
  Checksum checksum = {};
  Attributes attributes = {};
  Version version = {};

  static auto fields(auto& self) {
    return std::tie(self.stamp, self.upload, self.is_inline, self.checksum, self.attributes);
  }
  static auto later(auto& self) { return std::tie(self.version); }
};

/// An Object as it is stored if its checksum is SHA-512 or xxHash. Release 0.3.0 would answer with
/// a header that has no name for such a checksum. So the object has none, and the checksum follows
/// behind it, where earlier releases do not read.
struct ObjectAndChecksum {
  Object object = {};
  Checksum checksum = {};

  static auto fields(auto& self) { return std::tie(self.object); }
  static auto later(auto& self) { return std::tie(self.checksum); }
};

struct Part {
  std::uint32_t number = 0;
  Stamp stamp = {};
  UploadId upload = {};
  Checksum checksum = {};

  static auto fields(auto& self) {
    return std::tie(self.number, self.stamp, self.upload, self.checksum);
  }
};

/// The conditions of a write or a delete. An empty text is no condition.
struct Conditions {
  std::string match = {};  ///< ETags, or "*"
  std::string none_match = {};
  std::optional<std::uint64_t> bytes = {};
  std::optional<std::uint64_t> modified_ms = {};
  std::optional<VersionId> version = {};  ///< chooses the version that is deleted or amended
  bool bypasses_governance = false;

  static auto fields(auto& self) {
    return std::tie(self.match, self.none_match, self.bytes, self.modified_ms);
  }
  static auto later(auto& self) { return std::tie(self.version, self.bypasses_governance); }
};

/// An unfinished multipart upload.
struct Multipart {
  Stamp stamp = {};        ///< has only the time of the beginning
  Checksum checksum = {};  ///< has no digest
  Attributes attributes = {};
  Conditions conditions = {};  ///< given at the beginning; they must hold at the completion

  static auto fields(auto& self) {
    return std::tie(self.stamp, self.checksum, self.attributes, self.conditions);
  }
};

/// An upload whose blocks are being written.
struct OpenUpload {
  std::uint64_t time_ms = 0;  ///< when it last showed that it is alive, or when it was given up
  std::uint64_t bytes = 0;    ///< it has no blocks beyond this size
  bool is_given_up = false;

  static auto fields(auto& self) { return std::tie(self.time_ms, self.bytes, self.is_given_up); }
};

/// An open upload that a restore has opened. It is alive as long as that restore runs.
struct RestoredUpload {
  OpenUpload open = {};
  std::uint64_t run = 0;

  static auto fields(auto& self) { return std::tie(self.open, self.run); }
};

/// The state of a restore of one bucket. It stays afterwards, so that late steps change nothing.
struct Restoration {
  enum class Phase : std::uint8_t { staging, opening, copying, installing, installed };
  std::uint64_t run = 0;
  bool is_running = false;
  Phase phase = Phase::staging;
  std::uint64_t time_ms = 0;   ///< of its latest step
  std::uint64_t revision = 0;  ///< of its first step
  std::uint64_t ids = 0;       ///< how many ids it has given
  Bytes next_name = {};        ///< the phase goes on with the first object from this name on
  std::uint32_t next_part = 0;
  std::uint64_t objects = 0;
  std::uint64_t block_bytes = 0;
  /// The hash of a backup that has begun to fill the empty bucket. A later restore may complete it.
  std::optional<std::uint64_t> half_installed = {};
  /// True if the phase has done the current objects. `next_name` is then that of a version's
  /// record.
  bool is_at_versions = false;

  static auto later(auto& self) { return std::tie(self.is_at_versions); }
  static auto fields(auto& self) {
    return std::tie(self.run, self.is_running, self.phase, self.time_ms, self.revision, self.ids,
                    self.next_name, self.next_part, self.objects, self.block_bytes,
                    self.half_installed);
  }
};

/// A range of the bytes of one upload.
struct Extent {
  UploadId upload = {};
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;

  static auto fields(auto& self) { return std::tie(self.upload, self.offset, self.bytes); }
};
using Extents = std::vector<Extent>;

struct Sizes {
  std::uint64_t objects = 0;
  std::uint64_t bytes = 0;
  std::uint64_t unfinished_bytes = 0;  ///< the parts of unfinished multipart uploads
  std::uint64_t garbage_bytes = 0;
  std::uint64_t old_versions = 0;  ///< with all delete markers
  std::uint64_t old_bytes = 0;
  std::uint64_t published_objects = 0;  ///< the current ones with Visibility::published

  /// Returns what counts towards the size limit.
  [[nodiscard]] std::uint64_t kept_bytes() const { return bytes + old_bytes + unfinished_bytes; }
  bool operator==(const Sizes&) const = default;
  static auto later(auto& self) {
    return std::tie(self.old_versions, self.old_bytes, self.published_objects);
  }
  static auto fields(auto& self) {
    return std::tie(self.objects, self.bytes, self.unfinished_bytes, self.garbage_bytes);
  }
};

enum class Versioning : std::uint8_t { never, enabled, suspended };

/// The object lock of a bucket, with the retention that new versions get if they bring none.
struct Locking {
  LockMode mode = LockMode::none;
  std::uint32_t days = 0;
  std::uint32_t years = 0;

  bool operator==(const Locking&) const = default;
  static auto fields(auto& self) { return std::tie(self.mode, self.days, self.years); }
};

/// The settings of a bucket that came with format 2. Only `may_publish` does not need that format.
struct Features {
  bool is_writable = false;  ///< true for the ACL public-read-write
  /// False in a bucket of an earlier release, where a private bucket had no public objects. Any
  /// change of the block on public access sets it.
  bool may_publish = false;
  std::optional<AccessBlock> block = {};
  bool has_policy = false;
  bool has_public_policy = false;
  Versioning versioning = Versioning::never;
  std::optional<Locking> locking = {};
  std::uint64_t max_bytes = 0;  ///< 0 means no limit

  bool operator==(const Features&) const = default;
  static auto fields(auto& self) {
    return std::tie(self.is_writable, self.may_publish, self.block, self.has_policy,
                    self.has_public_policy, self.versioning, self.locking, self.max_bytes);
  }
};

/// The ways in which requests without a signature get into a bucket.
struct Exposure {
  bool by_acl = false;
  bool by_policy = false;
  bool by_objects = false;

  [[nodiscard]] bool is_public() const { return by_acl || by_policy || by_objects; }
};

/// The state of an S3 bucket. The catalog has a copy, whose sizes may be a few seconds old.
struct Head {
  std::uint32_t format = first_index_format;
  bool is_open = false;    ///< false if the bucket is deleted, or has never existed
  bool is_public = false;  ///< true if its ACL lets anybody read
  std::uint64_t created_ms = 0;
  std::uint64_t rules_revision = 0;  ///< when the lifecycle rules were set; 0 if there are none
  Sizes sizes = {};
  Features features = {};
  std::uint64_t last_version = 0;  ///< the highest Version::number so far

  [[nodiscard]] AccessBlock block() const { return features.block.value_or(AccessBlock()); }
  [[nodiscard]] Acl acl() const {
    if (!is_public) return Acl::none;
    return features.is_writable ? Acl::public_read_write : Acl::public_read;
  }
  [[nodiscard]] Exposure exposure() const {
    return {.by_acl = is_public && !block().ignores_acls,
            .by_policy = features.has_public_policy && !block().ignores_policy,
            .by_objects = sizes.published_objects != 0 && !block().ignores_acls};
  }
  bool operator==(const Head&) const = default;
  static auto later(auto& self) { return std::tie(self.features, self.last_version); }
  static auto fields(auto& self) {
    return std::tie(self.format, self.is_open, self.is_public, self.created_ms, self.rules_revision,
                    self.sizes);
  }
};

/// An enabled lifecycle rule.
struct Rule {
  std::string id = {};
  std::string prefix = {};
  Pairs tags = {};
  std::optional<std::uint64_t> larger_than = {};
  std::optional<std::uint64_t> smaller_than = {};
  std::optional<std::uint64_t> days = {};
  std::optional<std::uint64_t> date_ms = {};
  std::optional<std::uint64_t> unfinished_days = {};
  std::optional<std::uint64_t> old_days = {};       ///< counted from Version::replaced_ms
  std::optional<std::uint64_t> kept_versions = {};  ///< so many old ones stay regardless
  bool removes_markers = false;                     ///< those that have no older version

  static auto later(auto& self) {
    return std::tie(self.old_days, self.kept_versions, self.removes_markers);
  }
  static auto fields(auto& self) {
    return std::tie(self.id, self.prefix, self.tags, self.larger_than, self.smaller_than, self.days,
                    self.date_ms, self.unfinished_days);
  }
};

/// The settings of a bucket that are kept as documents.
enum class Setting : std::uint8_t { cors, lifecycle, tags, policy, encryption };

}  // namespace coterie::s3
