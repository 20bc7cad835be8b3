#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/bytes.h"
#include "node/s3/formats/checksums.h"
#include "node/s3/formats/text.h"

/// The records of an index. They are stored (docs/reference/storage-formats.md, Files).
namespace coterie::s3 {

inline constexpr std::uint32_t index_format = 1;

/// Names one attempt to store an object or a part, or one multipart upload. It has 16 bytes: the
/// revision of the index at which the upload began, and a random number.
using UploadId = Bytes;

/// The ACL of an object. Anybody may read an object if its bucket is public and it is not `hidden`.
/// `shown` demands a public bucket, so a private bucket never exposes anything.
enum class Visibility : std::uint8_t { like_bucket, hidden, shown };

struct Attributes {
  Pairs headers = {};  ///< the metadata and the headers such as Content-Type, in lower case
  Pairs tags = {};
  Visibility visibility = Visibility::like_bucket;

  static auto fields(auto& self) { return std::tie(self.headers, self.tags, self.visibility); }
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

struct Object {
  Stamp stamp = {};
  UploadId upload = {};
  bool is_inline = false;  ///< true if the index has the data
  Checksum checksum = {};
  Attributes attributes = {};

  static auto fields(auto& self) {
    return std::tie(self.stamp, self.upload, self.is_inline, self.checksum, self.attributes);
  }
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

  static auto fields(auto& self) {
    return std::tie(self.match, self.none_match, self.bytes, self.modified_ms);
  }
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

  bool operator==(const Sizes&) const = default;
  static auto fields(auto& self) {
    return std::tie(self.objects, self.bytes, self.unfinished_bytes, self.garbage_bytes);
  }
};

/// The state of an S3 bucket. The catalog has a copy, whose sizes may be a few seconds old.
struct Head {
  std::uint32_t format = index_format;
  bool is_open = false;  ///< false if the bucket is deleted, or has never existed
  bool is_public = false;
  std::uint64_t created_ms = 0;
  std::uint64_t rules_revision = 0;  ///< when the lifecycle rules were set; 0 if there are none
  Sizes sizes = {};

  bool operator==(const Head&) const = default;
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

  static auto fields(auto& self) {
    return std::tie(self.id, self.prefix, self.tags, self.larger_than, self.smaller_than, self.days,
                    self.date_ms, self.unfinished_days);
  }
};

/// The settings of a bucket that are kept as XML documents.
enum class Setting : std::uint8_t { cors, lifecycle, tags };

}  // namespace coterie::s3
