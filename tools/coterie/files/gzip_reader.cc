#include "tools/coterie/files/gzip_reader.h"

#include <unistd.h>
#include <zlib.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "base/check.h"

namespace coterie::tool {

GzipReader::GzipReader(int file, off_t begin, std::string name)
    : file_(file),
      offset_(begin),
      name_(std::move(name)),
      stream_(std::make_unique<z_stream>()),
      packed_(std::size_t{1} << 18) {
  constexpr int only_gzip = 16;
  const int code = inflateInit2_(stream_.get(), only_gzip + MAX_WBITS, ZLIB_VERSION,
                                 static_cast<int>(sizeof(z_stream)));
  check(code == Z_OK, "zlib gets memory");
}

GzipReader::~GzipReader() {
  inflateEnd(stream_.get());
}

Result<std::size_t> GzipReader::read(std::span<char> buffer) {
  stream_->next_out = reinterpret_cast<unsigned char*>(buffer.data());
  stream_->avail_out = static_cast<unsigned>(buffer.size());
  while (stream_->avail_out > 0) {
    const auto has_input = fetch();
    if (!has_input) return std::unexpected(has_input.error());
    if (!*has_input && place_ == Place::in_member) return damaged("its end is missing");
    if (!*has_input) break;
    const auto done = place_ == Place::in_member ? unpack() : pass_gap();
    if (!done) return std::unexpected(done.error());
  }
  return buffer.size() - stream_->avail_out;
}

/// Reads more of the file if zlib has used all input. Returns false at the end of the file.
Result<bool> GzipReader::fetch() {
  if (stream_->avail_in > 0) return true;
  const ssize_t got = ::pread(file_, packed_.data(), packed_.size(), offset_);
  if (got < 0) {
    const char* why = std::strerror(errno);
    return fail(ErrorCode::io, "cannot read " + name_ + " to its end: " + why);
  }
  offset_ += got;
  stream_->next_in = packed_.data();
  stream_->avail_in = static_cast<unsigned>(got);
  return got > 0;
}

Result<void> GzipReader::unpack() {
  const int code = inflate(stream_.get(), Z_NO_FLUSH);
  if (code == Z_STREAM_END) place_ = Place::after_member;
  if (code == Z_OK || code == Z_STREAM_END) return {};
  const std::string why = stream_->msg == nullptr ? zError(code) : stream_->msg;
  if (member_ > 1)
    return damaged("its part " + std::to_string(member_) + " is damaged (" + why + ")");
  const bool may_be_text = stream_->total_in <= 4;
  return damaged(
      "damaged (" + why + ")" +
      (may_be_text ? ". If it is plain text, put an empty line before the first one" : ""));
}

/// Looks at the next byte after a member: it begins another member, or is padding.
Result<void> GzipReader::pass_gap() {
  if (*stream_->next_in == 0) {
    place_ = Place::in_padding;
    ++stream_->next_in;
    --stream_->avail_in;
    return {};
  }
  if (place_ == Place::in_padding || *stream_->next_in != 0x1f) {
    return damaged("damaged: the bytes after its part " + std::to_string(member_) +
                   " cannot be unpacked");
  }
  inflateReset(stream_.get());
  place_ = Place::in_member;
  ++member_;
  return {};
}

std::unexpected<Error> GzipReader::damaged(const std::string& how) const {
  return fail(ErrorCode::invalid_argument, name_ + " is compressed with gzip, and " + how);
}

}  // namespace coterie::tool
