#include "storage/runs/manifest.h"

#include <algorithm>
#include <utility>

#include "base/codec.h"
#include "base/sealed_file.h"

namespace coterie::runs {
namespace {

constexpr SealedFile manifest_envelope{
    .name = "the manifest of the table",
    .advice = "see docs/guides/troubleshooting.md, \"A damaged table\""};

void write_run(ByteWriter& writer, const Run& run) {
  const auto files = run.files();
  std::map<std::uint64_t, std::size_t> indexes;
  writer.varint(run.id);
  writer.varint(files.size());
  for (const RunFile* file : files) {
    const FileFacts& facts = file->facts();
    indexes.emplace(facts.number, indexes.size());
    const auto cut = run.cut_bytes.find(facts.number);
    writer.varint(facts.number);
    writer.u8(facts.is_old ? 1 : 0);
    writer.sized(facts.first);
    writer.sized(facts.last);
    for (const auto number : {facts.entries, facts.filter_blocks, facts.file_bytes,
                              facts.entry_bytes, facts.dead_bytes}) {
      writer.varint(number);
    }
    writer.varint(cut == run.cut_bytes.end() ? 0 : cut->second);
  }
  writer.varint(run.pieces.size());
  for (const Piece& piece : run.pieces) {
    writer.varint(indexes.at(piece.file->facts().number));
    writer.sized(piece.from);
    writer.sized(piece.to);
  }
}

Result<Run> read_run(ByteReader& reader, Space space, const OpenRunFile& open) {
  Run run{.id = reader.varint()};
  std::vector<std::shared_ptr<const RunFile>> files;
  for (std::uint64_t left = reader.varint(); left > 0; --left) {
    const FileFacts facts{.number = reader.varint(),
                          .space = space,
                          .is_old = reader.u8() != 0,
                          .first = Bytes(reader.sized()),
                          .last = Bytes(reader.sized()),
                          .entries = reader.varint(),
                          .filter_blocks = reader.varint(),
                          .file_bytes = reader.varint(),
                          .entry_bytes = reader.varint(),
                          .dead_bytes = reader.varint()};
    run.cut_bytes[facts.number] = reader.varint();
    if (!reader.ok() || facts.first.empty()) return manifest_envelope.damaged();
    auto file = open(facts);
    if (!file) return std::unexpected(std::move(file).error());
    files.push_back(*std::move(file));
  }
  for (std::uint64_t left = reader.varint(); left > 0; --left) {
    const std::uint64_t index = reader.varint();
    const BytesView from = reader.sized();
    const BytesView to = reader.sized();
    const bool ascends = from < to && (run.pieces.empty() || run.pieces.back().to <= from);
    if (index >= files.size() || !ascends) return manifest_envelope.damaged();
    run.pieces.push_back({.file = files[index], .from = Bytes(from), .to = Bytes(to)});
  }
  if (run.pieces.empty()) return manifest_envelope.damaged();
  return run;
}

}  // namespace

Bytes encode_manifest(const Version& version) {
  Bytes content;
  ByteWriter writer(content);
  writer.u64(version.position.value);
  for (const auto& runs : version.by_space) {
    writer.varint(runs.size());
    for (const Run& run : runs) write_run(writer, run);
  }
  writer.varint(version.losses.size());
  for (const Table::Loss& loss : version.losses) {
    writer.u8(std::to_underlying(loss.space));
    writer.sized(loss.from);
    writer.sized(loss.to);
  }
  return manifest_envelope.seal(content);
}

Result<Version> decode_manifest(BytesView bytes, const OpenRunFile& open) {
  const auto content = manifest_envelope.unseal(bytes);
  if (!content) return std::unexpected(content.error());
  ByteReader reader(*content);
  Version version{.position = {reader.u64()}};
  for (const Space space : all_spaces) {
    auto& runs = version.by_space[index_of(space)];
    for (std::uint64_t left = reader.varint(); left > 0; --left) {
      auto run = read_run(reader, space, open);
      if (!run) return std::unexpected(std::move(run).error());
      if (!runs.empty() && runs.back().id <= run->id) return manifest_envelope.damaged();
      runs.push_back(*std::move(run));
    }
  }
  for (std::uint64_t left = reader.varint(); left > 0; --left) {
    const Table::Loss loss{.space = static_cast<Space>(reader.u8()),
                           .from = Bytes(reader.sized()),
                           .to = Bytes(reader.sized())};
    if (!reader.ok() || std::ranges::count(all_spaces, loss.space) == 0) {
      return manifest_envelope.damaged();
    }
    version.losses.push_back(loss);
  }
  if (!reader.finished()) return manifest_envelope.damaged();
  return version;
}

}  // namespace coterie::runs
