#include "tools/backup/directory.h"

#include <algorithm>
#include <charconv>
#include <span>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "base/limits/backup_limits.h"

namespace coterie::backup {
namespace {

constexpr BytesView file_magic = "CTBACKUP";
constexpr std::size_t file_head_bytes_most = 19 + FileCipher::label_bytes;
constexpr std::size_t file_tail_bytes = 8;
constexpr const char* unfinished_name = "unfinished.backup";
constexpr const char* scratch_name = "unfinished.scratch";

/// Returns the bytes before the first block of a new file. `label` is that of its cipher, if any.
Bytes head_with(BytesView label) {
  Bytes head(file_magic);
  ByteWriter writer(head);
  writer.u16(file_format);
  writer.sized(label);
  writer.u64(hash64(head));
  return head;
}

Bytes head_of(const Blocks& blocks) {
  return head_with(blocks.cipher ? BytesView(blocks.cipher->label()) : BytesView());
}

/// Reads the head of a file, and sets the format, the cipher and `begin` of `blocks`. Returns the
/// index of the key that fits, or nullopt if the file is not encrypted.
Result<std::optional<std::size_t>> read_head(Blocks& blocks, std::span<const SecretKey> keys) {
  const auto head = blocks.file->read_at(0, file_head_bytes_most);
  if (!head) return std::unexpected(head.error());
  ByteReader reader(*head);
  const BytesView magic = reader.raw(file_magic.size());
  blocks.format = reader.u16();
  if (magic != file_magic || blocks.format == 0) {
    return blocks.damaged("it does not begin like a backup");
  }
  if (blocks.format > file_format) {
    return fail(ErrorCode::unsupported_version, blocks.name + " has format " +
                                                    std::to_string(blocks.format) +
                                                    ", which needs a newer cluster-admin");
  }
  blocks.begin = head->size() - reader.left();
  if (blocks.format == 1) return std::nullopt;
  const BytesView label = reader.sized();
  const Bytes expected = head_with(label);
  if (!head->starts_with(expected)) return blocks.damaged("its head has a wrong checksum");
  blocks.begin = expected.size();
  if (label.empty()) return std::nullopt;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    blocks.cipher = FileCipher::of_label(keys[i], label);
    if (blocks.cipher) return i;
  }
  return fail(
      ErrorCode::refused,
      blocks.name + (keys.empty() ? " is encrypted; name its key with --key-file"
                                  : " is encrypted with a key that is not in the key file"));
}

/// Completes a backup file after its patch has been written: adds the header, summary and trailer,
/// then syncs the file.
Result<void> complete_file(Blocks& blocks, const Summary& summary) {
  Bytes tail;
  ByteWriter(tail).u64(blocks.end);
  Bytes contents;
  ByteWriter writer(contents);
  writer.varint(summary.builds_on);
  writer.u64(summary.base_hash);
  writer.varint(summary.tally.records);
  writer.u64(summary.tally.hash);
  writer.sized(summary.description);
  auto done = blocks.file->write_at(0, head_of(blocks));
  if (done) done = blocks.append(contents, Blocks::Role::summary);
  if (done) done = blocks.file->write_at(blocks.end, tail);
  return done ? blocks.file->sync() : done;
}

}  // namespace

std::string file_name(std::uint64_t number) {
  const std::string digits = std::to_string(number);
  return std::string(6 - std::min<std::size_t>(6, digits.size()), '0') + digits + ".backup";
}

Result<std::vector<std::uint64_t>> Directory::numbers() const {
  const auto names = files_.list("");
  if (!names) return std::unexpected(names.error());
  std::vector<std::uint64_t> out;
  for (const std::string& name : *names) {
    std::uint64_t number = 0;
    std::from_chars(name.data(), name.data() + name.size(), number);
    if (name == file_name(number)) out.push_back(number);
  }
  std::ranges::sort(out);
  return out;
}

Result<Chain> Directory::open_one(std::uint64_t number) const {
  auto file = files_.open(file_name(number), FileSystem::Mode::read);
  if (!file) return std::unexpected(file.error());
  Blocks blocks{.file = *std::move(file), .name = file_name(number)};
  const auto key = read_head(blocks, keys_);
  if (!key) return std::unexpected(key.error());
  const std::uint64_t patch_begin = blocks.begin;
  const auto size = blocks.file->size();
  if (!size) return std::unexpected(size.error());
  blocks.end = *size - file_tail_bytes;
  const auto tail = blocks.file->read_at(blocks.end, file_tail_bytes);
  if (!tail) return std::unexpected(tail.error());
  const std::uint64_t patch_end = blocks.begin = ByteReader(*tail).u64();
  if (blocks.empty()) return blocks.damaged("its end is missing");
  const auto contents = blocks.take(Blocks::Role::summary);
  if (!contents) return std::unexpected(contents.error());
  ByteReader reader(*contents);
  Summary summary{.number = number,
                  .builds_on = reader.varint(),
                  .base_hash = reader.u64(),
                  .tally = {.records = reader.varint(), .hash = reader.u64()},
                  .description = std::string(reader.sized()),
                  .file_bytes = *size,
                  .key = *key};
  if (!reader.finished() || !blocks.empty() || summary.builds_on >= limits::backup_chain) {
    return blocks.damaged("its summary is malformed");
  }
  blocks.begin = patch_begin;
  blocks.end = patch_end;
  return Chain{.summary = std::move(summary), .patches = {blocks}};
}

Result<Chain> Directory::open(std::uint64_t number) const {
  auto chain = open_one(number);
  if (!chain) return chain;
  for (Summary later = chain->summary; later.builds_on > 0;) {
    auto base = open_one(later.number - 1);
    if (!base) return base;
    if (base->summary.tally.hash != later.base_hash || base->summary.key != later.key ||
        base->summary.builds_on + 1 != later.builds_on) {
      return fail(ErrorCode::corrupt, file_name(later.number) + " builds on another backup than " +
                                          file_name(later.number - 1));
    }
    chain->patches.insert(chain->patches.begin(), base->patches.front());
    later = std::move(base->summary);
  }
  return chain;
}

Result<Blocks> Directory::create(const std::string& name) {
  // An interrupted backup may have left a file with this name.
  if (auto gone = files_.remove(name); !gone && gone.error().code != ErrorCode::not_found) {
    return std::unexpected(gone.error());
  }
  auto file = files_.open(name, FileSystem::Mode::create);
  if (!file) return std::unexpected(file.error());
  Blocks blocks{.file = *std::move(file), .name = name};
  if (!keys_.empty()) blocks.cipher.emplace(keys_.front());
  return blocks;
}

Result<Summary> Directory::write_unfinished(const Chain& base, const Source& source) {
  auto blocks = create(unfinished_name);
  const auto scratch = blocks ? create(scratch_name) : blocks;
  if (!scratch) return std::unexpected(scratch.error());
  blocks->end = head_of(*blocks).size();
  const auto old_items = patched(base.patches);
  Differ differ(*old_items, *blocks);
  auto description = source(*patched(base.patches), *scratch,
                            [&differ](const Item& item) { return differ.add(item); });
  if (!description) return std::unexpected(description.error());
  const auto tally = differ.finish();
  if (!tally) return std::unexpected(tally.error());
  Summary summary{.builds_on = base.patches.size(),
                  .base_hash = base.summary.tally.hash,
                  .tally = *tally,
                  .description = *std::move(description)};
  if (auto done = complete_file(*blocks, summary); !done) return std::unexpected(done.error());
  if (blocks->cipher) summary.key = 0;
  summary.file_bytes = blocks->end + file_tail_bytes;
  return summary;
}

Result<Summary> Directory::write(const Chain& base, const Source& source) {
  check(base.patches.empty() || encrypts_like(base.summary), "a chain has one key");
  const auto taken = numbers();
  if (!taken) return std::unexpected(taken.error());
  auto summary = write_unfinished(base, source);
  (void)files_.remove(scratch_name);
  if (!summary) {
    (void)files_.remove(unfinished_name);
    return summary;
  }
  summary->number = taken->empty() ? 1 : taken->back() + 1;
  auto done = files_.rename(unfinished_name, file_name(summary->number));
  if (done) done = files_.sync_directory("");
  if (!done) return std::unexpected(done.error());
  return summary;
}

Result<void> verify_blocks(Blocks blocks, const Progress& progress) {
  while (!blocks.empty()) {
    if (const auto block = blocks.take(); !block) return std::unexpected(block.error());
    progress(static_cast<double>(blocks.begin) / static_cast<double>(blocks.end));
  }
  return {};
}

Result<void> verify_items(const Chain& chain, const Progress& progress) {
  Tally tally;
  auto done = patched(chain.patches)->drain([&](const Item& item) {
    tally.add(item);
    progress(share_before(item.key));
    return Result<void>();
  });
  if (!done || tally == chain.summary.tally) return done;
  return chain.patches.back().damaged("its items are not those that were backed up");
}

}  // namespace coterie::backup
