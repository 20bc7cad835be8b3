#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/error.h"
#include "redis_formats/records.h"
#include "tools/coterie/files/file_record.h"

namespace coterie::tool {

/// Says how a line of exported Redis data was stored. With it, `import` makes the same records.
struct RedisPlace {
  bool is_atomic = false;  ///< the layout of the bucket
  redis::Type type{};
  bool is_chunked = false;   ///< true for a string in chunks
  std::uint64_t object = 0;  ///< the id of a collection, or of a string in chunks
  Bytes position{};          ///< the key of an element of a list or stream
  /// Only for a hash with expiring fields: its head, and the expiry of the line's field.
  std::optional<redis::ExpiringFields> fields{};
  std::uint64_t field_expires_ms = 0;
};

/// Returns a text such as "redis:string", "redis-atomic:hash:3" or "redis:list:0:gAAAAAAAAAA=".
/// In a hash with expiring fields, four times follow the id.
[[nodiscard]] std::string to_text(const RedisPlace& place);
/// Returns true if `text` begins like a result of to_text().
[[nodiscard]] bool is_redis_place(std::string_view text);
/// Returns true if `text` is a result of to_text() that includes the expiry of its line.
[[nodiscard]] bool has_expiry(std::string_view text);

/// Returns the records that hold the data of `line`, whose field `stored` is a result of to_text().
/// The first of them is the head of the Redis key. Error: `invalid_argument`.
[[nodiscard]] Result<std::vector<FileRecord>> stored_records_of(const FileRecord& line);

/// The collections of a file, by their ids. An import keeps the ids, and two collections with the
/// same id in one partition key would share their elements.
class CollectionIds {
 public:
  /// Remembers a result of stored_records_of(). Returns false if another collection has its id.
  [[nodiscard]] bool add(const std::vector<FileRecord>& records);
  /// Returns true if `record` is a head or an element with the id of a collection here, but is not
  /// a record of that collection.
  [[nodiscard]] bool clashes(const FileRecord& record) const;
  [[nodiscard]] bool empty() const { return heads_.empty(); }

 private:
  // Maps a partition key and an id to the type and the name of the Redis key.
  std::map<std::pair<Bytes, std::uint64_t>, Bytes> heads_;
  std::unordered_set<std::uint64_t> element_hashes_;
};

}  // namespace coterie::tool
