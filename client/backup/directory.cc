#include "client/backup/directory.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/backup_limits.h"

namespace coterie::backup {
namespace {

constexpr BytesView file_magic = "CTBACKUP";
constexpr std::uint16_t file_format = 1;
constexpr std::size_t file_head_bytes = 10;
constexpr std::size_t file_tail_bytes = 8;
constexpr const char* unfinished_name = "unfinished.backup";
constexpr const char* scratch_name = "unfinished.scratch";

Result<void> check_head(const Blocks& blocks) {
  const auto head = blocks.file->read_at(0, file_head_bytes);
  if (!head) return std::unexpected(head.error());
  ByteReader reader(*head);
  const BytesView magic = reader.raw(file_magic.size());
  const std::uint16_t format = reader.u16();
  if (magic != file_magic || format == 0) return blocks.damaged("it does not begin like a backup");
  if (format == file_format) return {};
  return fail(ErrorCode::unsupported_version, blocks.name + " has format " +
                                                  std::to_string(format) +
                                                  ", which needs a newer cluster-admin");
}

/// Completes a backup file after its patch has been written: adds the header, summary and trailer,
/// then syncs the file.
Result<void> complete_file(Blocks& blocks, const Summary& summary) {
  Bytes head(file_magic);
  ByteWriter(head).u16(file_format);
  Bytes tail;
  ByteWriter(tail).u64(blocks.end);
  Bytes contents;
  ByteWriter writer(contents);
  writer.varint(summary.builds_on);
  writer.u64(summary.base_hash);
  writer.varint(summary.tally.records);
  writer.u64(summary.tally.hash);
  writer.sized(summary.description);
  auto done = blocks.file->write_at(0, head);
  if (done) done = blocks.append(contents);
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
  if (auto fine = check_head(blocks); !fine) return std::unexpected(fine.error());
  const auto size = blocks.file->size();
  if (!size) return std::unexpected(size.error());
  blocks.end = *size - file_tail_bytes;
  const auto tail = blocks.file->read_at(blocks.end, file_tail_bytes);
  if (!tail) return std::unexpected(tail.error());
  const std::uint64_t patch_end = blocks.begin = ByteReader(*tail).u64();
  if (blocks.empty()) return blocks.damaged("its end is missing");
  const auto contents = blocks.take();
  if (!contents) return std::unexpected(contents.error());
  ByteReader reader(*contents);
  Summary summary{.number = number,
                  .builds_on = reader.varint(),
                  .base_hash = reader.u64(),
                  .tally = {.records = reader.varint(), .hash = reader.u64()},
                  .description = std::string(reader.sized()),
                  .file_bytes = *size};
  if (!reader.finished() || !blocks.empty() || summary.builds_on >= limits::backup_chain) {
    return blocks.damaged("its summary is malformed");
  }
  blocks.begin = file_head_bytes;
  blocks.end = patch_end;
  return Chain{.summary = std::move(summary), .patches = {blocks}};
}

Result<Chain> Directory::open(std::uint64_t number) const {
  auto chain = open_one(number);
  if (!chain) return chain;
  for (Summary later = chain->summary; later.builds_on > 0;) {
    auto base = open_one(later.number - 1);
    if (!base) return base;
    if (base->summary.tally.hash != later.base_hash ||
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
  return Blocks{.file = *std::move(file), .name = name};
}

Result<Summary> Directory::write_unfinished(const Chain& base, const Source& source) {
  auto blocks = create(unfinished_name);
  const auto scratch = blocks ? create(scratch_name) : blocks;
  if (!scratch) return std::unexpected(scratch.error());
  blocks->end = file_head_bytes;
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
  summary.file_bytes = blocks->end + file_tail_bytes;
  return summary;
}

Result<Summary> Directory::write(const Chain& base, const Source& source) {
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
