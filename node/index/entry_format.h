#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/index/status.h"
#include "node/index/term_reader.h"
#include "storage/records/key.h"

/// The stored form of indexes (docs/reference/storage-formats.md, Indexes). Entries lie in
/// Space::hints, because their values are encrypted there, and no copy is damaged by their loss.
namespace coterie::index {

/// The parts of an index. These bytes are stored on disk.
enum class Section : char {
  entries = 'e',  ///< term | tail -> the record's key, and its expiry
  secret = 'k',   ///< the key of the terms' hashes
  lists = 'l',    ///< stored key -> the terms of a large record
  marks = 'm',    ///< a lock's holder | its revision | tail -> the key of the locked register
  wide = 'w',     ///< tail -> the key of a record that each query must read
};

/// Returns the range of all keys of an index.
[[nodiscard]] KeyRange keys_of(std::uint64_t index);
/// Returns the bytes with which the keys of a section begin.
[[nodiscard]] Bytes prefix_of(std::uint64_t index, Section section);
inline constexpr std::size_t prefix_bytes = 10;
/// Returns the index's id if the key lies in Section::entries.
[[nodiscard]] std::optional<std::uint64_t> index_of_entry(BytesView key);

/// Returns Section{} if the key is too short.
[[nodiscard]] Section section_of(BytesView key);

/// Splits the key that an entry names. In a linearizable bucket, that is the register's key and
/// then the sort key, which together may be too long for decode_key().
[[nodiscard]] std::optional<KeyParts> parts_of_record(BytesView stored_key);
/// Returns the key of the register that a record or a page belongs to.
[[nodiscard]] BytesView register_of(BytesView stored_key);

/// Returns the value of a record's entries. `expires_ms` is as in Terms.
[[nodiscard]] Bytes entry_value_of(BytesView stored_key, std::uint64_t expires_ms);
[[nodiscard]] std::size_t entry_value_bytes(BytesView stored_key, std::uint64_t expires_ms);
/// Returns the stored key that an entry names, or nullopt if the entry is damaged.
[[nodiscard]] std::optional<Bytes> key_in_entry(BytesView key, BytesView value, BucketId bucket);
/// Returns the expiry in the value of an entry that names this key, or 0.
[[nodiscard]] std::uint64_t expiry_in_entry(BytesView value, BytesView stored_key);

/// `version` is the record's leaf_hash(). The list is valid only for this version.
[[nodiscard]] Bytes encode_term_list(const Terms& terms, std::uint64_t version);
[[nodiscard]] std::optional<Terms> decode_term_list(BytesView value, std::uint64_t version);

[[nodiscard]] Bytes encode_secret(BytesView secret, std::uint64_t index);
[[nodiscard]] std::optional<Bytes> decode_secret(BytesView value, std::uint64_t index);

/// What a shard does for an index in the background. The numeric values are stored on disk.
enum class Phase : std::uint8_t {
  erasing = 0,   ///< erases all keys of the index, before a build or after a drop
  building = 1,  ///< writes the entries of all records
  // In the other phases, the index answers queries.
  ready = 2,
  rewriting = 3,  ///< a scrub writes all entries again, in case that one is missing
  weeding = 4,    ///< a scrub erases the entries that no record has
};

/// The stored state of one index on one shard. It lies in Space::meta.
struct Progress {
  std::uint64_t id = 0;
  BucketId bucket;
  std::string name;  ///< of the bucket and the index, for messages
  bool is_dropped = false;
  Phase phase = Phase::erasing;
  Bytes next_key = {};  ///< where the phase goes on
  Counts counts = {};
  Counts passed = {};  ///< of the records below `next_key`, while building or rewriting
  /// True if the entries come from 0.4, which found fewer terms. The next scrub adds the others.
  bool is_outdated = false;
  std::vector<Example> examples = {};

  bool operator==(const Progress&) const = default;
};

[[nodiscard]] KeyRange progress_keys();
[[nodiscard]] Bytes progress_key(std::uint64_t index);
[[nodiscard]] Bytes encode_progress(const Progress& progress);
/// If the value is damaged or has a newer format, the result has the phase `erasing`. If it has the
/// first format, the phase begins anew, or a scrub begins.
[[nodiscard]] Progress decode_progress(BytesView key, BytesView value);

}  // namespace coterie::index
