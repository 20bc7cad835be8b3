#include "node/shard/shutdown_marker.h"

#include <optional>

#include "base/check.h"
#include "base/codec.h"
#include "base/sealed_file.h"
#include "node/common/identity.h"

namespace coterie {
namespace {

constexpr SealedFile marker_file{.name = "the file `run` of a shard", .format = 1};

/// Reads the ShutdownMarker that the previous run left on disk, or returns nullopt if there is
/// none. A damaged file yields an empty note, which makes begin_run() assume a power loss.
Result<std::optional<ShutdownMarker>> load(FileSystem& files, const std::string& path) {
  const auto stored = read_file(files, path);
  if (!stored) return std::unexpected(stored.error());
  if (!*stored) return std::nullopt;
  const auto note = decode_shutdown_marker(**stored);
  if (note) return *note;
  if (note.error().code == ErrorCode::corrupt) return ShutdownMarker{};
  return std::unexpected(note.error());
}

}  // namespace

Bytes encode_shutdown_marker(const ShutdownMarker& note) {
  Bytes out;
  ByteWriter writer(out);
  writer.u8(note.has_ended ? 1 : 0);
  writer.u64(note.doubt);
  writer.u16(static_cast<std::uint16_t>(note.boot.size()));
  writer.raw(note.boot);
  return marker_file.seal(out);
}

Result<ShutdownMarker> decode_shutdown_marker(BytesView bytes) {
  const auto content = marker_file.unseal(bytes);
  if (!content) return std::unexpected(content.error());
  ByteReader reader(*content);
  const std::uint8_t has_ended = reader.u8();
  ShutdownMarker note{.has_ended = has_ended == 1, .doubt = reader.u64()};
  note.boot = reader.raw(reader.u16());
  if (!reader.finished() || has_ended > 1) return marker_file.damaged();
  return note;
}

Result<std::uint64_t> begin_run(FileSystem& files, const std::string& path, const RunBegin& begin) {
  check(begin.fresh_doubt != 0, "a doubt has a number");
  const auto before = load(files, path);
  if (!before) return std::unexpected(before.error());
  bool is_safe = !begin.has_data;
  std::uint64_t doubt = 0;
  if (*before) {
    doubt = (*before)->doubt;
    is_safe = (*before)->has_ended || (!begin.boot.empty() && (*before)->boot == begin.boot);
  }
  if (!is_safe) doubt = begin.fresh_doubt;
  const ShutdownMarker note{.boot = begin.boot, .has_ended = false, .doubt = doubt};
  if (*before != note) {
    const auto wrote = replace_file(files, path, encode_shutdown_marker(note));
    if (wrote) return doubt;
    if (wrote.error().code != ErrorCode::read_only) return std::unexpected(wrote.error());
    // The disk is full, so the note that tells the next run how this run ended cannot be written.
    // Removing the old note is enough: the next run then finds none and safely assumes a power
    // loss.
    if (*before) {
      if (auto removed = files.remove(path); !removed) return std::unexpected(removed.error());
    }
  }
  if (auto synced = files.sync_directory(""); !synced) return std::unexpected(synced.error());
  return doubt;
}

Result<void> end_run(FileSystem& files, const std::string& path) {
  auto note = load(files, path);
  if (!note) return std::unexpected(note.error());
  if (!*note) return fail(ErrorCode::corrupt, "the file `run` of a shard has disappeared");
  (*note)->has_ended = true;
  return replace_file(files, path, encode_shutdown_marker(**note));
}

}  // namespace coterie
