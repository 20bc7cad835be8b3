#include "storage/runs/version.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "storage/key_order.h"

namespace coterie::runs {
namespace {

/// Calls `ask` for each file whose range has the key, from the newest on, until it returns true.
/// `ask` gets the file and the key's hash.
template <bool reads_entry = false, class Ask>
bool any_file_for(Runs runs, BytesView key, const Ask& ask) {
  const std::uint64_t hash = hash64(key);
  std::array<const RunFile*, 16> files;
  while (!runs.empty()) {
    // Each filter costs a cache miss. Prefetching lets the misses overlap.
    std::size_t count = 0;
    for (; !runs.empty() && count < files.size(); runs = runs.subspan(1)) {
      const auto pieces = runs.front().pieces_from(key);
      if (pieces.empty() || is_key_below(key, pieces.front().from)) continue;
      pieces.front().file->filter().prefetch(hash);
      if (reads_entry) pieces.front().file->index().prefetch(hash);
      files[count++] = pieces.front().file.get();
    }
    for (const RunFile* file : std::span(files).first(count)) {
      if (ask(*file, hash)) return true;
    }
  }
  return false;
}

}  // namespace

Piece Piece::whole(std::shared_ptr<const RunFile> file) {
  const FileFacts& facts = file->facts();
  return {.file = std::move(file), .from = facts.first, .to = key_after(facts.last)};
}

Run::Sizes& Run::Sizes::operator+=(const Sizes& more) {
  file_bytes += more.file_bytes;
  cut_bytes += more.cut_bytes;
  dead_bytes += more.dead_bytes;
  return *this;
}

Run::Sizes Run::sizes_of(const RunFile& file) const {
  const FileFacts& facts = file.facts();
  const auto known = cut_bytes.find(facts.number);
  const std::uint64_t cut = known == cut_bytes.end() ? 0 : known->second;
  const double share = std::min(
      1.0, static_cast<double>(cut) / std::max(1.0, static_cast<double>(facts.entry_bytes)));
  const auto part = [](std::uint64_t bytes, double factor) {
    return static_cast<std::uint64_t>(static_cast<double>(bytes) * factor);
  };
  return {.file_bytes = facts.file_bytes,
          .cut_bytes = part(facts.file_bytes, share),
          .dead_bytes = part(facts.dead_bytes, 1 - share)};
}

Run::Sizes Run::sizes() const {
  Sizes sum;
  for (const RunFile* file : files()) sum += sizes_of(*file);
  return sum;
}

std::vector<const RunFile*> Run::files() const {
  std::vector<const RunFile*> out;
  std::set<std::uint64_t> seen;
  for (const Piece& piece : pieces) {
    if (seen.insert(piece.file->facts().number).second) out.push_back(piece.file.get());
  }
  return out;
}

bool Run::has_old_file() const {
  return std::ranges::any_of(pieces, [](const Piece& piece) { return piece.file->facts().is_old; });
}

std::span<const Piece> Run::pieces_from(BytesView key) const {
  const auto ends_before = [key](const Piece& piece) { return !is_key_below(key, piece.to); };
  return {std::ranges::partition_point(pieces, ends_before), pieces.end()};
}

std::span<const Piece> Run::pieces_below(BytesView key) const {
  if (key.empty()) return pieces;
  const auto begins_below = [key](const Piece& piece) { return is_key_below(piece.from, key); };
  return {pieces.begin(), std::ranges::partition_point(pieces, begins_below)};
}

void Run::cut(BytesView from, BytesView to) {
  std::vector<Piece> kept;
  for (Piece& piece : pieces) {
    if (piece.to <= from || (!to.empty() && piece.from >= to)) {
      kept.push_back(std::move(piece));
      continue;
    }
    if (piece.from < from) kept.push_back({piece.file, piece.from, Bytes(from)});
    if (!to.empty() && to < piece.to) kept.push_back({piece.file, Bytes(to), piece.to});
  }
  pieces = std::move(kept);
}

void Run::cut(BytesView from, BytesView to, const std::map<std::uint64_t, std::uint64_t>& by_file) {
  cut(from, to);
  for (const auto& [file, bytes] : by_file) cut_bytes[file] += bytes;
}

void Run::insert(Piece piece) {
  const auto later = pieces_from(piece.from);
  check(later.empty() || piece.to <= later.front().from, "the pieces of a run do not overlap");
  pieces.insert(pieces.end() - std::ssize(later), std::move(piece));
}

Run::Sizes sizes_of(Runs runs) {
  Run::Sizes sum;
  for (const Run& run : runs) sum += run.sizes();
  return sum;
}

Runs older_than(Runs runs, std::uint64_t id) {
  return {std::ranges::find_if(runs, [id](const Run& run) { return run.id < id; }), runs.end()};
}

Result<std::optional<RunEntry>> find_newest(Runs runs, BytesView key) {
  Result<std::optional<RunEntry>> entry;
  any_file_for<true>(runs, key, [&](const RunFile& file, std::uint64_t hash) {
    if (file.may_hold(hash)) entry = file.find(key, hash);
    return !entry || *entry;
  });
  return entry;
}

bool may_hold(Runs runs, BytesView key) {
  return any_file_for(runs, key,
                      [](const RunFile& file, std::uint64_t hash) { return file.may_hold(hash); });
}

bool may_read_disk(Runs runs, BytesView key) {
  return any_file_for(runs, key, [](const RunFile& file, std::uint64_t hash) {
    return !file.filter().is_in_memory() || file.may_hold(hash);
  });
}

Run& Version::run(Space space, std::uint64_t id) {
  auto& runs = by_space[index_of(space)];
  const auto place = std::ranges::find_if(runs, [id](const Run& run) { return run.id <= id; });
  return place != runs.end() && place->id == id ? *place : *runs.insert(place, Run{.id = id});
}

void Version::tidy() {
  for (auto& runs : by_space) {
    std::erase_if(runs, [](const Run& run) { return run.pieces.empty(); });
    for (Run& run : runs) {
      std::map<std::uint64_t, std::uint64_t> kept;
      for (const Piece& piece : run.pieces) {
        kept.insert(run.cut_bytes.extract(piece.file->facts().number));
      }
      run.cut_bytes = std::move(kept);
    }
  }
}

Run::Sizes Version::sizes() const {
  Run::Sizes sum;
  for (const auto& runs : by_space) sum += sizes_of(runs);
  return sum;
}

bool Version::has_old_file() const {
  return std::ranges::any_of(
      by_space, [](const auto& runs) { return !runs.empty() && runs.back().has_old_file(); });
}

}  // namespace coterie::runs
