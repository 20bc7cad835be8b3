#include "storage/fakes/plain_files.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/codec.h"

namespace coterie {
namespace {

using runs::SortedCursor;

class PlainCursor final : public SortedCursor {
 public:
  PlainCursor(std::span<const Item> items, std::uint64_t* entries_read)
      : items_(items), entries_read_(entries_read) {}

  /// A damaged file may be out of order, which std::lower_bound does not allow.
  Found seek(BytesView key, Item& item) override {
    at_ = 0;
    for (std::size_t end = items_.size(); at_ < end;) {
      const std::size_t middle = (at_ + end) / 2;
      if (items_[middle].key < key) {
        at_ = middle + 1;
      } else {
        end = middle;
      }
    }
    return show(item);
  }

  Found move(Move where, Item& item) override {
    if (where == Move::first) at_ = 0;
    if (where == Move::last) at_ = items_.size();
    if (where == Move::next) ++at_;
    if (where == Move::last || where == Move::previous) --at_;
    return show(item);
  }

 private:
  Found show(Item& item) const {
    if (at_ >= items_.size()) return Found::end;
    item = items_[at_];
    if (entries_read_ != nullptr) ++*entries_read_;
    return Found::item;
  }

  std::span<const Item> items_;
  std::uint64_t* const entries_read_;
  std::size_t at_ = 0;
};

class PlainFile final : public runs::SortedFile {
 public:
  PlainFile(Bytes content, std::uint64_t* entries_read)
      : content_(std::move(content)), entries_read_(entries_read) {
    ByteReader reader(content_);
    for (BytesView key; !(key = reader.sized()).empty();) items_.push_back({key, reader.sized()});
    // The filter is found from the end, so that it survives damage to the items, as in LMDB.
    const BytesView rest = content_;
    const std::size_t size =
        ByteReader(rest.substr(std::max<std::size_t>(rest.size(), 4) - 4)).u32();
    if (size + 4 <= rest.size()) filter_ = rest.substr(rest.size() - 4 - size, size);
  }

  [[nodiscard]] std::unique_ptr<SortedCursor> cursor() const override {
    return std::make_unique<PlainCursor>(items_, entries_read_);
  }

  [[nodiscard]] std::uint64_t place_of(const SortedCursor::Item& item) const override {
    const auto address = [](const SortedCursor::Item& one) { return one.key.data(); };
    const auto found = std::ranges::lower_bound(items_, address(item), {}, address);
    return static_cast<std::uint64_t>(found - items_.begin()) + 1;
  }

  [[nodiscard]] bool show(std::uint64_t place, BytesView key,
                          SortedCursor::Item& item) const override {
    if (place == 0 || place > items_.size() || items_[place - 1].key != key) return false;
    item = items_[place - 1];
    if (entries_read_ != nullptr) ++*entries_read_;
    return true;
  }

  [[nodiscard]] bool read_filter(std::size_t offset, std::span<char> out) const override {
    return offset <= filter_.size() && filter_.copy(out.data(), out.size(), offset) == out.size();
  }

  [[nodiscard]] std::span<const SortedCursor::Item> items() const { return items_; }

 private:
  const Bytes content_;
  std::uint64_t* const entries_read_;
  std::vector<SortedCursor::Item> items_;
  BytesView filter_;
};

class PlainWriter final : public runs::SortedWriter {
 public:
  explicit PlainWriter(std::unique_ptr<File> file) : file_(std::move(file)) {}

  Result<void> add(BytesView key, BytesView head, BytesView rest) override {
    constexpr std::size_t buffer_bytes = 4096;
    ByteWriter writer(buffer_);
    writer.sized(key);
    writer.varint(head.size() + rest.size());
    writer.raw(head);
    writer.raw(rest);
    return buffer_.size() < buffer_bytes ? Result<void>() : write_out();
  }

  Result<void> finish(BytesView filter) override {
    buffer_.append(1, '\0').append(filter);
    ByteWriter(buffer_).u32(static_cast<std::uint32_t>(filter.size()));
    const auto written = write_out();
    return written ? file_->sync() : written;
  }

 private:
  Result<void> write_out() {
    const Bytes bytes = std::exchange(buffer_, {});
    return file_->write_at(std::exchange(end_, end_ + bytes.size()), bytes);
  }

  std::unique_ptr<File> file_;
  Bytes buffer_;
  std::uint64_t end_ = 0;
};

}  // namespace

Result<Bytes> PlainFiles::read(const std::string& path) {
  const auto file = files_.open(path, FileSystem::Mode::read);
  if (!file) return std::unexpected(file.error());
  const auto size = (*file)->size();
  return size ? (*file)->read_at(0, *size) : std::unexpected(size.error());
}

Result<std::unique_ptr<runs::SortedWriter>> PlainFiles::create(const std::string& path,
                                                               std::uint64_t /*expected_bytes*/) {
  auto file = files_.open(path, FileSystem::Mode::create);
  if (!file) return std::unexpected(std::move(file).error());
  return std::make_unique<PlainWriter>(*std::move(file));
}

Result<std::shared_ptr<const runs::SortedFile>> PlainFiles::open(const std::string& path) {
  auto content = read(path);
  if (!content) return std::unexpected(std::move(content).error());
  return std::make_shared<const PlainFile>(*std::move(content), entries_read_);
}

Result<runs::MainFile> PlainFiles::open_main(const std::string& path) {
  const auto content = read(path);
  if (!content) return std::unexpected(content.error());
  ByteReader reader(*content);
  runs::MainFile out{.format = reader.u16(), .position = {reader.u64()}, .parts = {}};
  for (std::size_t number = 1; number <= spaces; ++number) {
    const BytesView bytes = reader.sized();
    const auto file = std::make_shared<const PlainFile>(Bytes(bytes), entries_read_);
    if (file->items().empty()) continue;
    out.parts.push_back({.space = static_cast<Space>(number),
                         .file = file,
                         .first = Bytes(file->items().front().key),
                         .last = Bytes(file->items().back().key),
                         .entries = file->items().size(),
                         .entry_bytes = bytes.size()});
  }
  return out;
}

Result<void> PlainFiles::set_format(const std::string& path, std::uint16_t format) {
  const auto file = files_.open(path, FileSystem::Mode::create);
  if (!file) return std::unexpected(file.error());
  Bytes encoded;
  ByteWriter(encoded).u16(format);
  const auto written = (*file)->write_at(0, encoded);
  return written ? (*file)->sync() : written;
}

}  // namespace coterie
