#include "node/common/identity.h"

#include <algorithm>
#include <charconv>
#include <vector>

#include "base/codec.h"
#include "base/sealed_file.h"

namespace coterie {
namespace {

constexpr std::string_view identity_path = "identity";
constexpr SealedFile identity_file{
    .name = "the file `identity` in the data directory",
    .format = 1,
    .advice = "restore it from a backup of this node, or replace the node with an empty one"};
constexpr std::string_view ballast_path = "ballast";
constexpr std::uint64_t ballast_bytes = 4ULL << 20;
constexpr std::uint64_t least_ballast_bytes = 64ULL << 10;
/// If the disk is full, the node stores its incarnation in the name of an empty file, which begins
/// with this prefix. Even a full disk has room for an empty file, but not for a new identity file.
constexpr std::string_view noted_prefix = "incarnation-";
/// Each restart raises the stored incarnation by this much. Gossip also raises the incarnation, by
/// one, to refute a report that the node is dead. Those increments need not be stored, because the
/// next restart jumps past them.
constexpr std::uint64_t incarnations_a_run = 1ULL << 20;

Bytes encode(const Identity& identity) {
  Bytes out;
  ByteWriter writer(out);
  writer.u64(identity.node.high);
  writer.u64(identity.node.low);
  writer.u16(identity.shards);
  writer.u64(identity.incarnation);
  return identity_file.seal(out);
}

Result<Identity> decode(BytesView bytes) {
  const auto content = identity_file.unseal(bytes);
  if (!content) return std::unexpected(content.error());
  ByteReader reader(*content);
  Identity identity;
  identity.node.high = reader.u64();
  identity.node.low = reader.u64();
  identity.shards = reader.u16();
  identity.incarnation = reader.u64();
  if (!reader.finished()) return identity_file.damaged();
  return identity;
}

Result<void> write_anew(FileSystem& files, const std::string& path, BytesView content) {
  auto removed = files.remove(path);
  if (!removed && removed.error().code != ErrorCode::not_found) return removed;
  auto file = files.open(path, FileSystem::Mode::create);
  if (!file) return std::unexpected(file.error());
  if (auto wrote = (*file)->write_at(0, content); !wrote) return wrote;
  return (*file)->sync();
}

std::vector<std::string> noted_incarnations(FileSystem& files) {
  auto names = files.list("").value_or(std::vector<std::string>{});
  std::erase_if(names, [](const std::string& name) {
    return !name.starts_with(noted_prefix) || name.size() != noted_prefix.size() + 16;
  });
  return names;
}

Result<void> note_incarnation(FileSystem& files, std::uint64_t incarnation) {
  const auto older = noted_incarnations(files);
  const auto path = std::string(noted_prefix) + to_hex(incarnation);
  if (auto noted = files.open(path, FileSystem::Mode::create); !noted) {
    return std::unexpected(noted.error());
  }
  if (auto synced = files.sync_directory(""); !synced) return synced;
  for (const auto& name : older) (void)files.remove(name);
  return {};
}

/// When the disk is full, the incarnation is saved in the name of an empty file. If there is such a
/// file, this function moves the incarnation into the identity file.
void settle_incarnation(FileSystem& files) {
  if (noted_incarnations(files).empty()) return;
  const auto identity = load_identity(files);
  if (identity && *identity) (void)keep_identity(files, **identity);
}

}  // namespace

void keep_ballast(FileSystem& files) {
  const std::string path(ballast_path);
  const auto room = files.free_bytes();
  if (!room || *room < least_ballast_bytes * 2) return;
  const bool is_room_short = *room < 4 * ballast_bytes;
  if (const auto old = files.open(path, FileSystem::Mode::read)) {
    if (is_room_short || (*old)->size().value_or(0) >= ballast_bytes) return;
  }
  settle_incarnation(files);
  // On a nearly full disk, half of the room stays free, so that the ballast is not given up at
  // once.
  const std::uint64_t bytes = std::min(ballast_bytes, *room / 2);
  auto file = files.open(path, FileSystem::Mode::create);
  if (!file || !(*file)->preallocate(bytes)) give_up_ballast(files);
}

void give_up_ballast(FileSystem& files) {
  (void)files.remove(std::string(ballast_path));
}

Result<void> write_file(FileSystem& files, const std::string& path, BytesView content) {
  auto wrote = write_anew(files, path, content);
  if (wrote || wrote.error().code != ErrorCode::read_only) return wrote;
  give_up_ballast(files);
  return write_anew(files, path, content);
}

Result<void> replace_file(FileSystem& files, const std::string& path, BytesView content) {
  const std::string fresh = path + ".new";
  if (auto wrote = write_file(files, fresh, content); !wrote) return wrote;
  if (auto renamed = files.rename(fresh, path); !renamed) return renamed;
  return files.sync_directory("");
}

Result<std::optional<Bytes>> read_file(FileSystem& files, const std::string& path) {
  auto file = files.open(path, FileSystem::Mode::read);
  if (!file) {
    if (file.error().code == ErrorCode::not_found) return std::nullopt;
    return std::unexpected(file.error());
  }
  const auto size = (*file)->size();
  if (!size) return std::unexpected(size.error());
  auto bytes = (*file)->read_at(0, *size);
  if (!bytes) return std::unexpected(bytes.error());
  return *std::move(bytes);
}

Result<std::optional<Identity>> load_identity(FileSystem& files) {
  const auto stored = read_file(files, std::string(identity_path));
  if (!stored) return std::unexpected(stored.error());
  if (!*stored) return std::nullopt;
  auto identity = decode(**stored);
  if (!identity) return std::unexpected(identity.error());
  for (const auto& name : noted_incarnations(files)) {
    std::uint64_t noted = 0;
    std::from_chars(name.data() + noted_prefix.size(), name.data() + name.size(), noted, 16);
    identity->incarnation = std::max(identity->incarnation, noted);
  }
  return *identity;
}

Result<void> keep_identity(FileSystem& files, const Identity& identity) {
  auto kept = replace_file(files, std::string(identity_path), encode(identity));
  if (!kept) return kept;
  for (const auto& name : noted_incarnations(files)) (void)files.remove(name);
  return {};
}

Result<Identity> open_identity(FileSystem& files, std::uint16_t shards, Random& random) {
  const auto stored = load_identity(files);
  if (!stored) return std::unexpected(stored.error());
  Identity identity;
  if (*stored) {
    identity = **stored;
    if (shards != 0 && identity.shards != shards) {
      return fail(ErrorCode::refused, "the data directory was made with node.shards = " +
                                          std::to_string(identity.shards) +
                                          ", but the configuration has " + std::to_string(shards) +
                                          "; restore the old number, because it cannot be changed, "
                                          "or replace the node with an empty one");
    }
    identity.incarnation += incarnations_a_run;
  } else {
    while (identity.node.is_zero()) identity.node = {.high = random.next(), .low = random.next()};
    identity.shards = shards;
    identity.incarnation = 1;
  }
  auto kept = keep_identity(files, identity);
  // A node that already has an identity can start even if the disk is full.
  if (!kept && *stored && kept.error().code == ErrorCode::read_only) {
    kept = note_incarnation(files, identity.incarnation);
  }
  if (!kept) return std::unexpected(kept.error());
  return identity;
}

}  // namespace coterie
