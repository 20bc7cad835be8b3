#include "storage/runs/run_file.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/hash.h"
#include "base/planted.h"
#include "storage/key_order.h"

namespace coterie::runs {
namespace {

// The head of an entry is a number of 48 bits. From the lowest bit: 23 bits of link, the marker
// flag, 24 bits of checksum.
constexpr std::size_t head_bytes = 6;
constexpr std::uint64_t marker_flag = std::uint64_t{1} << 23;
constexpr std::uint64_t link_mask = marker_flag - 1;
constexpr unsigned checksum_shift = 24;

/// The checksum covers only values that may have no checksum of their own. The store repairs a
/// damaged record, hint or list of values by itself, which is cheaper than losing a range of keys.
bool is_value_covered(Space space, BytesView value) {
  constexpr std::size_t longest_covered_bytes = 512;
  return space != Space::records && space != Space::hints && value.size() <= longest_covered_bytes;
}

/// `low_bits` has the link and the marker flag.
inline std::uint64_t head_of(const FileFacts& file, std::uint64_t key_hash, std::uint64_t low_bits,
                             BytesView value) {
  std::uint64_t sum = scrambled(key_hash ^ file.number) ^ low_bits ^ value.size() << checksum_shift;
  if (is_value_covered(file.space, value)) sum = hash64(value, sum);
  return scrambled(sum) >> 40 << checksum_shift | low_bits;
}

/// Sets `entry` and `link` from an item whose key has this hash. Returns false if the checksum is
/// wrong.
inline bool decode_item(const FileFacts& file, const SortedCursor::Item& item, std::uint64_t hash,
                        RunEntry& entry, std::uint64_t& link) {
  if (item.value.size() < head_bytes) return false;
  std::uint64_t head = 0;
  std::memcpy(&head, item.value.data(), head_bytes);
  BytesView value = item.value;
  value.remove_prefix(head_bytes);
  link = head & link_mask;
  entry = {.key = item.key,
           .value = (head & marker_flag) != 0 ? std::nullopt : std::optional(value)};
  return head == head_of(file, hash, head & (marker_flag | link_mask), value);
}

class UnreadableFile final : public SortedFile {
 public:
  [[nodiscard]] std::unique_ptr<SortedCursor> cursor() const override {
    return std::make_unique<Cursor>();
  }
  [[nodiscard]] bool read_filter(std::size_t /*offset*/, std::span<char> /*out*/) const override {
    return false;
  }

 private:
  struct Cursor final : SortedCursor {
    Found seek(BytesView /*key*/, Item& /*item*/) override { return Found::damage; }
    Found move(Move /*where*/, Item& /*item*/) override { return Found::damage; }
  };
};

}  // namespace

RunFile::RunFile(FileFacts facts, std::string path, std::shared_ptr<const SortedFile> file,
                 const FileMemory& memory)
    : facts_(std::move(facts)),
      path_(std::move(path)),
      file_(std::move(file)),
      filter_({.file = file_.get(), .number = facts_.number, .blocks = facts_.filter_blocks},
              memory.filters),
      index_(facts_.entries, facts_.file_bytes / 2, memory.indexes) {}

RunFile::RunFile(FileFacts facts, std::string path)
    : RunFile(std::move(facts), std::move(path), std::make_shared<UnreadableFile>()) {
  is_damaged_ = true;
}

RunFile::~RunFile() {
  const std::unique_ptr<SortedCursor> idle(idle_cursor_.load());
}

Result<std::optional<RunEntry>> RunFile::find(BytesView key, std::uint64_t hash) const {
  RunEntry entry;
  const auto is_there = [&](std::uint64_t place) {
    SortedCursor::Item item;
    std::uint64_t link = 0;
    return file_->show(place, key, item) &&
           (decode_item(facts_, item, hash, entry, link) || is_planted("unchecked index"));
  };
  if (index_.find(hash, is_there)) return entry;
  // Only the tree can prove that a key is absent, or that the file is damaged.
  FileCursor cursor(*this);
  const auto found = cursor.seek(key);
  if (found == FileCursor::Found::damage) return cursor.damage();
  if (found == FileCursor::Found::end || cursor.entry().key != key) return std::nullopt;
  if (index_.is_in_use()) index_.add(hash, file_->place_of(cursor.item_));
  return cursor.entry();
}

void RunFile::fill_index(WritePace& pace) const {
  if (!index_.is_in_use()) return;
  const auto cursor = file_->cursor();
  SortedCursor::Item item;
  std::uintptr_t window = 0;
  auto move = SortedCursor::Move::first;
  for (std::uint64_t left = facts_.entries;
       left > 0 && cursor->move(move, item) == SortedCursor::Found::item; --left) {
    file_->read_ahead(item, ScanOrder::ascending, window);
    index_.add(hash64(item.key), file_->place_of(item));
    pace.count(item.key.size());
    move = SortedCursor::Move::next;
  }
}

Result<void> RunFile::read_remains(const OnEntry& on_entry, const OnGap& on_gap) const {
  using enum SortedCursor::Move;
  FileCursor cursor(*this);
  BytesView before;  // the last good key
  std::uint64_t link = 0;
  const auto gap_until = [&](BytesView to) {
    return on_gap(before.empty() ? facts_.first : key_after(before), to);
  };
  // The first pass begins at the first key, and ends at a page that it cannot read. The second pass
  // reads the part that can be reached from the last key.
  for (int pass = 0; pass < 2 && before != facts_.last; ++pass) {
    auto found =
        pass == 0 ? cursor.cursor_->move(first, cursor.item_) : cursor.rewind_from_end(before);
    // Damaged pages can lead in a circle, so the number of steps is limited.
    for (std::uint64_t left = 2 * facts_.entries; found == FileCursor::Found::item && left > 0;
         --left, found = cursor.cursor_->move(next, cursor.item_)) {
      if (!cursor.decode() || cursor.entry_.key <= before) continue;
      cursor.read_ahead(ScanOrder::ascending);
      const bool follows =
          before.empty() ? cursor.entry_.key == facts_.first : cursor.link_ == link;
      auto done = follows ? Result<void>() : gap_until(cursor.entry_.key);
      if (done) done = on_entry(cursor.entry_);
      if (!done) return done;
      before = cursor.entry_.key;
      link = cursor.hash_ & link_mask;
    }
  }
  return before == facts_.last ? Result<void>() : gap_until(key_after(facts_.last));
}

FileCursor::FileCursor(const RunFile& file)
    : file_(file), cursor_(file.idle_cursor_.exchange(nullptr)) {
  if (cursor_ == nullptr) cursor_ = file.file_->cursor();
}

FileCursor::~FileCursor() {
  cursor_.reset(file_.idle_cursor_.exchange(cursor_.release()));
}

/// Turns `item_` into `entry_`. Returns false if its checksum is wrong.
bool FileCursor::decode() {
  if (file_.facts_.is_old) {
    entry_ = {.key = item_.key, .value = item_.value};
    return true;
  }
  hash_ = hash64(item_.key);
  return decode_item(file_.facts_, item_, hash_, entry_, link_);
}

/// Moves from the last key towards `above`, as far as the pages can be read.
FileCursor::Found FileCursor::rewind_from_end(BytesView above) {
  using enum SortedCursor::Move;
  std::uint64_t readable = 0;
  while (readable < file_.facts_.entries &&
         cursor_->move(readable == 0 ? last : previous, item_) == Found::item &&
         !(decode() && entry_.key <= above)) {
    ++readable;
  }
  // The failed move has lost the position, so go the same way again.
  Found found = cursor_->move(last, item_);
  for (; found == Found::item && readable > 1; --readable) found = cursor_->move(previous, item_);
  return found;
}

/// An old file has no checksums. If damage makes a key larger, a reader would skip the good keys
/// below it. So this looks at the next key first.
bool FileCursor::is_below_next() {
  if (entry_.key >= file_.facts_.last) return entry_.key == file_.facts_.last;
  SortedCursor::Item other;
  return cursor_->move(SortedCursor::Move::next, other) == Found::item && other.key > entry_.key &&
         cursor_->move(SortedCursor::Move::previous, other) == Found::item;
}

/// Like is_below_next(), but for a descending reader. It detects damage that made a key smaller.
bool FileCursor::is_above_previous() {
  if (entry_.key <= file_.facts_.first) return entry_.key == file_.facts_.first;
  SortedCursor::Item other;
  return cursor_->move(SortedCursor::Move::previous, other) == Found::item &&
         other.key < entry_.key && cursor_->move(SortedCursor::Move::next, other) == Found::item;
}

FileCursor::Found FileCursor::seek(BytesView key) {
  const FileFacts& facts = file_.facts_;
  if (is_key_below(facts.last, key)) return Found::end;
  const bool is_first = !is_key_below(facts.first, key);
  if (is_first) key = facts.first;
  if (cursor_->seek(key, item_) != Found::item || !decode()) return Found::damage;
  if (entry_.key == key) return Found::item;
  if (is_key_below(entry_.key, key)) return Found::damage;
  if (is_planted("unproven absence")) return Found::item;
  if (facts.is_old) return is_below_next() ? Found::item : Found::damage;
  // Prove that nothing is missing: the entry before lies below the key, and the two are linked.
  if (is_first || cursor_->move(SortedCursor::Move::previous, item_) != Found::item || !decode() ||
      !is_key_below(entry_.key, key)) {
    return Found::damage;
  }
  return next();
}

FileCursor::Found FileCursor::seek_below(BytesView key) {
  const FileFacts& facts = file_.facts_;
  if (!is_key_below(facts.first, key)) return Found::end;
  if (is_key_below(facts.last, key)) {
    const bool is_read = cursor_->move(SortedCursor::Move::last, item_) == Found::item && decode();
    return is_read && entry_.key == facts.last ? Found::item : Found::damage;
  }
  // Prove that no entry is missing: find two linked neighbours, one below `key` and one not below.
  const bool is_proven = cursor_->seek(key, item_) == Found::item && decode() &&
                         !is_key_below(entry_.key, key) && (!facts.is_old || is_below_next()) &&
                         previous() == Found::item && is_key_below(entry_.key, key);
  return is_proven ? Found::item : Found::damage;
}

FileCursor::Found FileCursor::next() {
  const BytesView before = entry_.key;
  const std::uint64_t link = hash_ & link_mask;
  const Found found = cursor_->move(SortedCursor::Move::next, item_);
  if (found == Found::end) return before == file_.facts_.last ? Found::end : Found::damage;
  if (found == Found::damage || !decode()) return Found::damage;
  const bool follows = file_.facts_.is_old ? entry_.key > before && is_below_next() : link_ == link;
  return follows ? Found::item : Found::damage;
}

FileCursor::Found FileCursor::previous() {
  const BytesView after = entry_.key;
  const std::uint64_t link = link_;
  const Found found = cursor_->move(SortedCursor::Move::previous, item_);
  if (found == Found::end) return after == file_.facts_.first ? Found::end : Found::damage;
  if (found == Found::damage || !decode()) return Found::damage;
  const bool precedes =
      file_.facts_.is_old ? entry_.key < after && is_above_previous() : (hash_ & link_mask) == link;
  return precedes ? Found::item : Found::damage;
}

std::unexpected<Error> FileCursor::damage() const {
  file_.is_damaged_ = true;
  return fail(ErrorCode::corrupt, "the file " + file_.path_ + " of the table is damaged");
}

FileWriter::FileWriter(std::uint64_t number, Space space, std::unique_ptr<SortedWriter> writer)
    : facts_{.number = number, .space = space, .first = {}, .last = {}},
      writer_(std::move(writer)) {}

Result<void> FileWriter::add(const RunEntry& entry) {
  check(is_key_below(facts_.last, entry.key), "the keys of a file ascend");
  const std::uint64_t hash = hash64(entry.key);
  const BytesView value = entry.value.value_or(BytesView());
  const std::uint64_t head =
      head_of(facts_, hash, (last_hash_ & link_mask) | (entry.value ? 0 : marker_flag), value);
  std::array<char, head_bytes> bytes{};
  std::memcpy(bytes.data(), &head, bytes.size());
  if (auto done = writer_->add(entry.key, {bytes.data(), bytes.size()}, value); !done) return done;

  const auto prefix = partition_key_prefix(facts_.space, entry.key);
  if (prefix && prefix->size() < entry.key.size() && !facts_.last.starts_with(*prefix)) {
    hashes_.push_back(hash64(*prefix));
  }
  hashes_.push_back(hash);
  last_hash_ = hash;
  if (facts_.entries++ == 0) facts_.first = entry.key;
  facts_.last = entry.key;
  facts_.entry_bytes += entry_bytes(entry);
  return {};
}

Result<void> FileWriter::finish(std::uint64_t older_keys) {
  check(facts_.entries > 0, "a file has entries");
  facts_.filter_blocks = filter_blocks(facts_.entries, hashes_.size(), older_keys);
  return std::exchange(writer_, nullptr)
      ->finish(make_filter(hashes_, facts_.number, facts_.filter_blocks));
}

}  // namespace coterie::runs
