#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "base/hlc.h"
#include "base/wire/merging.h"

namespace coterie::client {

/// The name of a record. The partition key decides which nodes hold it. Records with the same
/// partition key are stored together, ordered by sort key. Both keys together have at most
/// limits::key_bytes bytes.
struct Key {
  std::string bucket = "default";
  Bytes partition_key{};
  Bytes sort_key{};

  auto operator<=>(const Key&) const = default;
};

/// What a client has seen of a key. A put or delete with this context replaces exactly the values
/// that the client had seen. A context is valid only for the key that it was read from, and its
/// bytes are opaque to the client.
class Context {
 public:
  Context() = default;
  /// Rebuilds a context from the result of bytes(), for example after storing it in a web form or a
  /// cookie.
  [[nodiscard]] static Context from_bytes(Bytes bytes) { return Context(std::move(bytes)); }
  [[nodiscard]] const Bytes& bytes() const { return bytes_; }
  /// Returns true if the cluster had no record of the key, not even a tombstone.
  [[nodiscard]] bool is_empty() const { return bytes_.empty(); }

  /// Returns the bytes that GetOptions::at_least uses. They differ from bytes() only after a
  /// ValueChange, whose context is empty. To keep them, pass them to from_bytes().
  [[nodiscard]] const Bytes& version() const { return bytes_.empty() ? version_ : bytes_; }
  [[nodiscard]] static Context of_change(Bytes version) {
    Context context;
    context.version_ = std::move(version);
    return context;
  }

  bool operator==(const Context& other) const { return bytes_ == other.bytes_; }

 private:
  explicit Context(Bytes bytes) : bytes_(std::move(bytes)) {}
  Bytes bytes_;
  Bytes version_;
};

/// Only the keys of merging buckets have other types than `text`.
using ValueType = wire::ValueType;

/// One of the concurrent values of a key. A key of a merging bucket has at most one.
struct Sibling {
  /// A text, or a count in decimal digits. For a set or a map, use decode_value() of values.h.
  Bytes value{};
  Timestamp timestamp{};
  /// When the value expires, in milliseconds since 1970. 0 means never.
  std::uint64_t expires_ms = 0;
  ValueType type = ValueType::text;

  /// Returns true for a set or a map.
  [[nodiscard]] bool is_collection() const {
    return type == ValueType::set || type == ValueType::map;
  }
  bool operator==(const Sibling&) const = default;
};

/// Returns the value if there is exactly one. Errors: `not_found` if there is none,
/// `too_many_siblings` if there are several, `wrong_type` if it is a set or a map.
[[nodiscard]] Result<Bytes> one_value(std::span<const Sibling> siblings);

struct GetResult {
  /// Identifies the values that this read has seen. Pass it to the next put or delete of the key,
  /// which then replaces exactly those values. A key without a value may have a context, too.
  Context context{};
  /// The values of the key. Empty if the key does not exist, was deleted or has expired.
  std::vector<Sibling> siblings{};
  /// True if fewer owners answered than the bucket's R asks for.
  bool is_weak = false;
  /// How many fallbacks answered in place of owners. If this is not 0, the result may lack values
  /// that only the missing owners hold.
  std::uint16_t stand_ins = 0;
  /// The revision at which the record was last written, or 0 if the bucket is not linearizable.
  std::uint64_t revision = 0;
  /// The site that answered, if that is not the client's own. The result may then lack local writes
  /// of the client's site.
  std::string other_site{};

  [[nodiscard]] bool is_found() const { return !siblings.empty(); }
  /// Returns the value of the key. Errors: `not_found` if the key has no value, `too_many_siblings`
  /// if it has several. Set GetOptions::resolver to merge them. A set or a map gives `wrong_type`.
  [[nodiscard]] Result<Bytes> one_value() const { return client::one_value(siblings); }
  /// Returns the value of the key, or `if_absent` if it has none. This is convenient for
  /// read-modify-write. The only errors are `too_many_siblings` and `wrong_type`.
  [[nodiscard]] Result<Bytes> one_value_or(Bytes if_absent) const {
    return is_found() ? one_value() : std::move(if_absent);
  }
  /// Returns a pointer to the value, or nullptr if the key has no value, several values, a set or a
  /// map. The pointer is valid for the lifetime of this result.
  [[nodiscard]] const Bytes* value() const {
    const bool has_one = siblings.size() == 1 && !siblings.front().is_collection();
    return has_one ? &siblings.front().value : nullptr;
  }
};

/// The result of one operation of a ValueChange.
struct ChangeOutcome {
  std::int64_t number = 0;
  std::optional<Sibling> value{};  ///< only for a read of a key that has a value
  /// Always `none`, unless the change has a merging::Verb::step.
  merging::Failure failure = merging::Failure::none;
};

struct PutResult {
  /// The context for the next put of this key. It covers the new value and all values that this put
  /// replaced. Siblings that the writer has not read stay beside its later puts.
  Context context{};
  /// How many values the key has after this write. If there are several, a reader should merge
  /// them.
  std::uint16_t siblings = 0;
  /// True if fewer owners hold the write than the bucket's W asks for.
  bool is_weak = false;
  /// The number of fallbacks that stored the write in place of owners. They forward it when those
  /// owners are reachable again.
  std::uint16_t stand_ins = 0;
  /// The revision assigned to the write, or 0 if the bucket is not linearizable.
  std::uint64_t revision = 0;
  /// The site that took the write, if that is not the client's own.
  std::string other_site{};
  /// For a ValueChange: one outcome for each operation. `context` is then empty, except for
  /// GetOptions::at_least.
  std::vector<ChangeOutcome> outcomes{};
};

struct ScanRecord {
  Bytes partition_key{};
  Bytes sort_key{};
  Context context{};
  std::vector<Sibling> siblings{};

  /// Returns the value of the record, with the same errors as GetResult::one_value().
  [[nodiscard]] Result<Bytes> one_value() const { return client::one_value(siblings); }
};

/// The position at which the next page of a scan begins. Its bytes are opaque to the client.
struct Cursor {
  Bytes bytes{};

  bool operator==(const Cursor&) const = default;
};

struct ScanPage {
  /// The records of this page. The list may be empty even if more pages follow.
  std::vector<ScanRecord> records{};
  Cursor next{};
  /// True if no page follows.
  bool is_last = false;
  /// As in GetResult.
  std::string other_site{};
  /// With RangeShape::count, the number of records on this page. Add up the counts of all pages.
  /// `records` then has only the placeholders that Client::scan() describes.
  std::uint64_t count = 0;
  /// As in GetResult.
  bool is_weak = false;
  /// If the page is empty because no record can lie between the bounds, this message says why.
  /// Otherwise it is empty. Its wording may change, so show it but do not parse it.
  std::string warning{};
};

/// Says how far Client::remove_range() has come.
struct RemovedRange {
  std::uint64_t removed = 0;  ///< the number of records that this call has deleted
  /// False if the node has stopped before the end of the range. Then call again, with
  /// `next_sort_key` as Range::sort_key_from.
  bool is_done = false;
  Bytes next_sort_key{};
  /// As in PutResult.
  std::string other_site{};
  /// Under last write wins: owners that did not answer may hold records that this call has missed.
  bool is_weak = false;
};

/// Statistics of a client since it was created.
struct Counters {
  std::uint64_t calls = 0;
  std::uint64_t succeeded = 0;
  std::uint64_t failed = 0;
  /// Failed writes that may have been executed.
  std::uint64_t in_doubt = 0;
  std::uint64_t tries = 0;
  std::uint64_t retries = 0;
  /// Attempts that a node refused because it was overloaded. The client then sends fewer concurrent
  /// requests to that node.
  std::uint64_t refused = 0;
  /// Calls that were never sent because they were queued until too close to their deadline. They
  /// failed with `overloaded`.
  std::uint64_t shed = 0;
  /// Calls that were not retried because the retry budget was exhausted.
  std::uint64_t retries_denied = 0;
  std::uint64_t deadlines_passed = 0;
  std::uint64_t dials = 0;
  std::uint64_t dials_failed = 0;
  std::uint64_t connections_lost = 0;
  std::uint64_t ring_requests = 0;
  std::uint64_t ring_changes = 0;
  /// How many replies could not be decoded, and how many arrived too late to be used.
  std::uint64_t replies_malformed = 0;
  std::uint64_t replies_late = 0;
  /// Reads whose siblings were merged by a resolver.
  std::uint64_t resolved = 0;
  /// Attempts that a node refused because their bucket was above its rate limit.
  std::uint64_t rate_limited = 0;
};

/// Returns true if the failed call may have been executed, or may still be executed later. Read the
/// key before you write it again.
[[nodiscard]] inline bool in_doubt(const Error& error) {
  return executed(error.code) == Executed::unknown;
}

/// Returns true if the call had no effect, because its bucket is above its rate limit. Wait for
/// Error::retry_after_ms before you repeat it.
[[nodiscard]] inline bool is_over_rate_limit(const Error& error) {
  return error.code == ErrorCode::overloaded && error.reason == ErrorReason::rate_limited;
}

/// Returns true if the same call may succeed later. Unlike retryable(), it is false for an unknown
/// bucket, because the client has already given the nodes time to learn about a new one.
/// Check in_doubt() before you repeat a write.
[[nodiscard]] inline bool may_retry(const Error& error) {
  if (error.code == ErrorCode::unknown_bucket) return false;
  return retryable(error.code) || error.code == ErrorCode::expired;
}

}  // namespace coterie::client
