#include "node/coordinator/reads/scan_range.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/codec.h"
#include "base/hash.h"
#include "base/limits.h"
#include "ring/token.h"

namespace coterie::coordinator {

namespace {

constexpr std::uint8_t cursor_format = 1;

std::uint64_t hash_of(const KeyRange& range, bool descends) {
  const std::uint64_t hash = hash64(range.to, hash64(range.from));
  return descends ? ~hash : hash;
}

}  // namespace

Result<KeyRange> scan_range(const wire::Scan& scan, Token token, std::uint32_t partitions) {
  if (scan.partition_key.empty()) {
    if (!scan.sort_key_from.empty() || !scan.sort_key_to.empty()) {
      return fail(ErrorCode::invalid_argument,
                  "a scan with sort keys needs a partition key; name it");
    }
    if (scan.descends) {
      return fail(ErrorCode::invalid_argument, "a descending scan needs a partition key; name it");
    }
    return range_of(scan.partition, partitions);
  }
  if (partition_of(token, partitions) != scan.partition) {
    return fail(ErrorCode::invalid_argument, "the partition key belongs to another partition");
  }
  KeyRange range = range_of(token, scan.bucket, scan.partition_key);
  const auto bound = [&](BytesView sort_key) {
    return encode_key({.token = token,
                       .bucket = scan.bucket,
                       .partition_key = scan.partition_key,
                       .sort_key = sort_key});
  };
  Result<Bytes> from = bound(scan.sort_key_from);
  if (!from) return std::unexpected(from.error());
  range.from = std::move(*from);
  if (!scan.sort_key_to.empty()) {
    Result<Bytes> to = bound(scan.sort_key_to);
    if (!to) return std::unexpected(to.error());
    range.to = std::move(*to);
  }
  return range;
}

Bytes encode_cursor(const KeyRange& range, BytesView last, bool descends) {
  Bytes cursor;
  ByteWriter writer(cursor);
  writer.u8(cursor_format);
  writer.u64(hash_of(range, descends));
  writer.raw(last);
  return cursor;
}

Result<Bytes> decode_cursor(const KeyRange& range, BytesView cursor, bool descends) {
  if (cursor.empty()) return descends ? range.to : range.from;
  ByteReader reader(cursor);
  const std::uint8_t format = reader.u8();
  if (format != cursor_format) {
    return fail(ErrorCode::unsupported_version,
                "the cursor has format " + std::to_string(format) +
                    ", which this node does not know; start the scan again");
  }
  const std::uint64_t hash = reader.u64();
  const BytesView last = reader.raw(reader.left());
  const bool is_within = last >= range.from && (range.to.empty() || last < range.to);
  if (!reader.ok() || hash != hash_of(range, descends) || !is_within ||
      last.size() > limits::stored_key_bytes) {
    return fail(ErrorCode::invalid_argument,
                "the cursor belongs to another scan; start the scan again");
  }
  // The next page starts just after the key `last`. The smallest greater key is `last` followed by
  // a zero byte.
  Bytes next(last);
  if (!descends) next.push_back('\0');
  return next;
}

Result<KeyRange> unread_range(const KeyRange& range, const wire::Scan& scan) {
  Result<Bytes> edge = decode_cursor(range, scan.cursor, scan.descends);
  if (!edge) return std::unexpected(edge.error());
  KeyRange out = range;
  (scan.descends ? out.to : out.from) = *std::move(edge);
  return out;
}

Bytes cursor_at(const KeyRange& range, Token token) {
  Bytes prefix;  // a stored key begins with its token, big-endian
  ByteWriter(prefix).u64(std::byteswap(token.value));
  return encode_cursor(range, prefix);
}

BytesView key_at(BytesView cursor) {
  return cursor.substr(std::min(cursor.size(), sizeof cursor_format + sizeof(std::uint64_t)));
}

Token token_at(BytesView cursor) {
  return Token{std::byteswap(ByteReader(key_at(cursor)).u64())};
}

}  // namespace coterie::coordinator
