#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/codec.h"

/// The keys and calls of the file store's index that are also known outside node/ports/s3.
namespace coterie {

/// The partition key of the *catalog*: the register that lists the S3 buckets. Each other register
/// of the index bucket is the index of one S3 bucket, and has that bucket's name.
inline constexpr std::string_view catalog_key = "/buckets";
/// The sort keys of the catalog's entries begin with this byte, which the bucket's name follows.
inline constexpr char catalog_entry_mark = 'b';
/// While the catalog has a record that begins with this byte, no garbage is erased.
inline constexpr char catalog_hold_mark = 'h';
/// This record of the catalog is as large as a hold, which takes its place. So a backup can begin
/// when the disks are too full for anything to grow.
inline constexpr std::string_view catalog_spare_key = "room for one hold";

/// The admin port sets the size limit of an S3 bucket with a call of its index. The arguments are
/// this byte, and the limit as a varint.
inline constexpr char file_limit_mark = '\x7e';

}  // namespace coterie

/// What `cluster-admin` and the nodes say to each other while one S3 bucket is restored
/// (docs/internals/files.md).
namespace coterie::file_restore {

/// The first byte of the arguments of a Request. No other call of an index begins with it.
inline constexpr char request_mark = '\x7f';
/// The put of a restored block has this text in place of a context.
inline constexpr std::string_view block_mark = "restored block";
/// The first bytes of the sort keys that a restore needs: rules, settings, contents, head, objects
/// and old versions.
inline constexpr std::string_view needed_kinds = "acdeov";
inline constexpr std::string_view head_key = "e";
/// The sort keys of the other records that cluster-admin reads before a restore.
inline constexpr std::string_view policy_key = "apolicy";
inline constexpr std::string_view lifecycle_key = "c\1";
inline constexpr std::string_view restoration_key = "r";
/// The sort keys of current objects, and of all other versions, begin with these bytes.
inline constexpr char object_mark = 'o';
inline constexpr char version_mark = 'v';

/// The steps of a restore, in their order. Each one is safe to repeat, also after later steps.
/// Only a late `begin` has an effect: it makes a newer restore fail, and creates the bucket if that
/// is missing. It changes no object.
enum class Step : std::uint8_t {
  /// Ends any other restore of the bucket, and creates the bucket if it does not exist. The data is
  /// the bucket's name.
  begin,
  /// Stores records of the backup's index, hidden from clients. The data is a series of sized sort
  /// keys and values.
  stage,
  /// Opens new uploads for some of the staged objects. The reply is empty if more are left.
  /// Otherwise it has two varints: the number of objects, and the bytes of their blocks.
  open,
  /// The data is a series of sized upload ids of the backup. The reply has the new id of each, or
  /// an empty one if no object needs the upload.
  translate,
  /// Makes some objects visible. All blocks must be stored. The reply is empty if more are left.
  install,
  /// Removes the staged records, and leaves unused uploads to the collector. The data is the
  /// bucket's name.
  end,
};

/// The arguments of the function `restore` on the index of an S3 bucket.
struct Request {
  Step step = Step::begin;
  std::uint64_t run = 0;     ///< names this attempt
  std::uint64_t backup = 0;  ///< the hash of the backup's items
  bool replaces = false;     ///< if false, the restore erases no object
  BytesView data = {};
};

[[nodiscard]] inline Bytes encode(const Request& request) {
  Bytes out(1, request_mark);
  ByteWriter writer(out);
  writer.u8(static_cast<std::uint8_t>(request.step));
  writer.u64(request.run);
  writer.u64(request.backup);
  writer.u8(request.replaces ? 1 : 0);
  writer.sized(request.data);
  return out;
}

/// Takes the bytes behind the request_mark.
[[nodiscard]] inline std::optional<Request> decode_request(BytesView bytes) {
  ByteReader reader(bytes);
  const Request out{.step = Step{reader.u8()},
                    .run = reader.u64(),
                    .backup = reader.u64(),
                    .replaces = reader.u8() != 0,
                    .data = reader.sized()};
  return reader.finished() && out.step <= Step::end ? std::optional(out) : std::nullopt;
}

}  // namespace coterie::file_restore
