#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <vector>

#include "base/bytes.h"
#include "redis_formats/hash_records.h"
#include "redis_formats/records.h"

namespace coterie::redis {

struct DumpedStream {
  struct Entry {
    StreamId id = {};
    std::vector<Bytes> fields = {};  ///< names and values in turn

    bool operator==(const Entry&) const = default;
  };
  struct Pending {
    StreamId id = {};
    std::uint64_t delivered_ms = 0;
    std::uint64_t deliveries = 0;

    bool operator==(const Pending&) const = default;
  };
  struct Consumer {
    Bytes name = {};
    std::uint64_t seen_ms = 0;
    std::vector<Pending> pending = {};

    bool operator==(const Consumer&) const = default;
  };
  struct Group {
    Bytes name = {};
    StreamId last = {};
    std::int64_t read = -1;  ///< the number of entries up to `last`, or -1 if that is unknown
    std::vector<Consumer> consumers = {};

    bool operator==(const Group&) const = default;
  };

  std::vector<Entry> entries = {};  ///< in ascending order of their ids
  StreamId last = {};
  StreamId last_deleted = {};
  std::uint64_t added = 0;
  std::vector<Group> groups = {};

  bool operator==(const DumpedStream&) const = default;
};

/// The value of one Redis key, without its name and expiry.
struct Dumped {
  Type type = Type::string;
  /// The text of a string, the elements of a list, the members of a set or sorted set, or the names
  /// and values of a hash in turn.
  std::vector<Bytes> items = {};
  std::vector<double> scores = {};  ///< of a sorted set: one for each item
  DumpedStream stream = {};
  /// Empty, unless some field of a hash expires. Then it has the expiry of each field, in
  /// milliseconds since 1970; 0 means never.
  std::vector<std::uint64_t> field_expiries_ms = {};

  /// Appends a field to a hash.
  void add_field(const hashes::Field& field);
  [[nodiscard]] hashes::Field field(std::size_t index) const;
  /// Removes the fields of a hash that have expired. Returns true if it had only such fields.
  bool drop_expired_fields(std::uint64_t now_ms);

  bool operator==(const Dumped&) const = default;
};

/// Reads the answer of a DUMP of Redis or Valkey. The value may take about `most_bytes` of
/// memory. The error is the text for a Redis client.
[[nodiscard]] std::expected<Dumped, BytesView> read_dump(BytesView dump, std::size_t most_bytes);
/// Returns a dump that Redis 5 and later can restore. A stream needs Redis 7, and a hash whose
/// fields expire needs Redis 7.4.
[[nodiscard]] Bytes write_dump(const Dumped& value);
/// Reads the answer of FUNCTION DUMP, and returns the code of each library.
[[nodiscard]] std::expected<std::vector<Bytes>, BytesView> read_function_dump(
    BytesView dump, std::size_t most_bytes);
[[nodiscard]] Bytes write_function_dump(const std::vector<BytesView>& libraries);
/// Appends the version and the checksum, with which a dump ends.
void seal_dump(Bytes& body, std::uint16_t version);

}  // namespace coterie::redis
