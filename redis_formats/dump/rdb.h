#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "redis_formats/dump/dump_format.h"
#include "redis_formats/dump/dumped.h"

/// RDB files, the snapshots of Redis and Valkey.
namespace coterie::redis {

namespace dump {
class Source;
}

/// A key with its value, or a library of functions.
struct Saved {
  bool is_library = false;
  std::uint32_t database = 0;
  Bytes key = {};                ///< for a library, its source code
  std::uint64_t expires_ms = 0;  ///< in milliseconds since 1970; 0 means never
  Dumped value = {};
  std::string problem = {};  ///< says why there is no value; empty if there is one

  bool operator==(const Saved&) const = default;
};

/// Returns true if a file with these first bytes is an RDB file. Nine bytes are enough.
[[nodiscard]] bool begins_rdb(BytesView head);

/// Reads an RDB file from its beginning. Only one value is in memory at a time.
class RdbReader {
 public:
  /// Fills the buffer with the next bytes of the file, and returns their number: 0 at its end.
  using Read = std::function<Result<std::size_t>(std::span<char>)>;

  /// Returns a key in the form in which an error message shows it.
  using Quote = std::string (*)(BytesView key);

  /// A value may take about `most_bytes` of memory. Error messages begin with `name`.
  RdbReader(std::string name, Read read, std::size_t most_bytes, Quote quote);

  /// Returns nullopt at the end of the file. Only then has the checksum been compared. Errors:
  /// `invalid_argument`, and those of `read`. Do not call this again after the end or an error.
  [[nodiscard]] Result<std::optional<Saved>> next();
  /// Returns how many keys so far had metadata of a Redis module. The reader skips such metadata.
  [[nodiscard]] std::uint64_t keys_with_metadata() const { return keys_with_metadata_; }

 private:
  [[nodiscard]] BytesView unread() const { return BytesView(buffer_).substr(used_); }
  /// Reads until `size` bytes are unread, or the file ends.
  Result<void> fill(std::size_t size);
  void consume(std::size_t size);
  Result<void> read_header();
  Result<void> read_footer();
  /// Returns true if the record was a key or a library, which is then in `out`.
  bool read_record(dump::Source& source, Saved& out);
  bool read_key(dump::Source& source, std::uint8_t code, Saved& out) const;
  void read_template(dump::Source& source);
  /// Names the key of the next record for an error message, if it has one that can be read.
  [[nodiscard]] std::string key_of_record() const;
  [[nodiscard]] std::unexpected<Error> refuse(const std::string& why) const;
  [[nodiscard]] std::unexpected<Error> refuse(const dump::Source& source) const;

  std::string name_;
  Read read_;
  std::size_t most_bytes_;
  Quote quote_;
  Bytes buffer_;
  std::size_t used_ = 0;      // the bytes of buffer_ that have been consumed
  std::uint64_t offset_ = 0;  // the bytes of the file that have been consumed
  std::uint64_t checksum_ = 0;
  bool has_all_ = false;  // true if buffer_ reaches the end of the file
  unsigned version_ = 0;
  std::uint32_t database_ = 0;
  std::map<std::uint64_t, std::vector<Bytes>> templates_;  // see dump::Templates
  std::size_t template_bytes_ = 0;
  std::uint64_t keys_with_metadata_ = 0;
  std::string skipped_;  // key_of_record() of the latest key, if its value was skipped
};

/// Makes the bytes of an RDB file. Redis 5 and later load it; streams and libraries need Redis 7,
/// and expiring fields Redis 7.4. Only Valkey 9 and later load a file in the dialect of Valkey.
class RdbWriter {
 public:
  explicit RdbWriter(dump::Listpacks listpacks = dump::Listpacks::classic,
                     dump::Dialect dialect = dump::Dialect::redis)
      : listpacks_(listpacks),
        dialect_(dialect),
        header_(dialect == dump::Dialect::redis ? "REDIS0009" : "VALKEY080") {}

  /// Returns the next bytes of the file. No key may come twice.
  [[nodiscard]] Bytes add(const Saved& saved);
  /// Returns the last bytes of the file.
  [[nodiscard]] Bytes finish();

 private:
  dump::Listpacks listpacks_;
  dump::Dialect dialect_;
  Bytes header_;  // empty once it has been returned
  std::optional<std::uint32_t> database_;
  std::uint64_t checksum_ = 0;
};

}  // namespace coterie::redis
