#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/error.h"

struct z_stream_s;

namespace coterie::tool {

/// Unpacks a gzip file, which may have several members. Only zeros may follow the last member.
/// zlib's own gzread() does not fit, because it silently ignores a member with a damaged header.
class GzipReader {
 public:
  /// Reads the open file from the offset `begin` on. `name` is for messages.
  GzipReader(int file, off_t begin, std::string name);
  GzipReader(const GzipReader&) = delete;
  GzipReader& operator=(const GzipReader&) = delete;
  ~GzipReader();

  /// Fills `buffer`, and returns the number of bytes. Only the end of the file makes that number
  /// smaller than the buffer. Errors: `io`, or `invalid_argument` if the file is damaged.
  [[nodiscard]] Result<std::size_t> read(std::span<char> buffer);

 private:
  enum class Place : std::uint8_t { in_member, after_member, in_padding };

  Result<bool> fetch();
  Result<void> unpack();
  Result<void> pass_gap();
  [[nodiscard]] std::unexpected<Error> damaged(const std::string& how) const;

  int file_;
  off_t offset_;
  std::string name_;
  std::unique_ptr<z_stream_s> stream_;
  std::vector<unsigned char> packed_;
  Place place_ = Place::in_member;
  std::uint64_t member_ = 1;
};

}  // namespace coterie::tool
