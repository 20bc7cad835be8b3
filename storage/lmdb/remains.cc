#include "storage/lmdb/remains.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <optional>
#include <vector>

#include "base/limits.h"
#include "storage/lmdb/environment.h"
#include "storage/lmdb/guard.h"
#include "storage/lmdb/layout.h"

namespace coterie::lmdb {
namespace remains {
namespace {

using Item = runs::SortedCursor::Item;

/// Reads one byte in each 4 KiB of `bytes`. Returns false if the disk cannot deliver one of them.
bool is_readable(BytesView bytes) {
  constexpr std::size_t step_bytes = 4096;
  return guarded([bytes] {
           [[maybe_unused]] volatile char seen = 0;
           for (std::size_t at = 0; at < bytes.size(); at += step_bytes) seen = bytes[at];
           if (!bytes.empty()) seen = bytes.back();
           return 0;
         }) == 0;
}

class Pages final : public runs::SortedFile {
 public:
  struct Leaf {
    std::size_t offset = 0;
    std::size_t nodes = 0;
    Bytes middle_key = {};
  };

  /// Takes the map of a whole file over.
  explicit Pages(BytesView map) : map_(map) { find_leaves(); }
  ~Pages() override { ::munmap(const_cast<char*>(map_.data()), map_.size()); }
  Pages(const Pages&) = delete;
  Pages& operator=(const Pages&) = delete;

  [[nodiscard]] std::unique_ptr<runs::SortedCursor> cursor() const override;

  [[nodiscard]] bool read_filter(std::size_t offset, std::span<char> out) const override {
    if (offset + out.size() > filter_.size()) return false;
    const BytesView part = filter_.substr(offset, out.size());
    if (!is_readable(part)) return false;
    std::ranges::copy(part, out.begin());
    return true;
  }

  /// Returns the leaves in the order of their keys. A transaction copies the last leaf of the one
  /// before it, so some keys are in two leaves.
  [[nodiscard]] const std::vector<Leaf>& leaves() const { return leaves_; }

  [[nodiscard]] bool is_empty() const { return leaves_.empty() && filter_.empty(); }

  /// Returns an empty item if the node is unreadable. The caller's checksum rejects that.
  [[nodiscard]] Item item_at(const Leaf& leaf, std::size_t index) const {
    const std::size_t at = node_at(leaf, index);
    const auto head = read<NodeHead>(at);
    if (!head || head->key_bytes > limits::table_key_bytes) return {};
    std::size_t value_at = at + sizeof(NodeHead) + head->key_bytes;
    if (head->flags == large_value_node) {
      value_at = read<std::size_t>(value_at).value_or(0) * page_bytes_ + sizeof(PageHead);
    }
    return {.key = bytes_at(at + sizeof(NodeHead), head->key_bytes),
            .value = bytes_at(value_at, head->value_bytes)};
  }

 private:
  /// Returns an empty view if the bytes lie outside the file, or are unreadable.
  [[nodiscard]] BytesView bytes_at(std::size_t at, std::size_t size) const {
    if (at > map_.size() || size > map_.size() - at) return {};
    return is_readable(map_.substr(at, size)) ? map_.substr(at, size) : BytesView();
  }

  template <class Fields>
  [[nodiscard]] std::optional<Fields> read(std::size_t at) const {
    const BytesView bytes = bytes_at(at, sizeof(Fields));
    if (bytes.empty()) return std::nullopt;
    Fields fields{};
    std::memcpy(&fields, bytes.data(), sizeof fields);
    return fields;
  }

  [[nodiscard]] std::size_t node_at(const Leaf& leaf, std::size_t index) const {
    const std::size_t at = leaf.offset + sizeof(PageHead) + index * sizeof(std::uint16_t);
    return leaf.offset + read<std::uint16_t>(at).value_or(0);
  }

  void find_leaves() {
    for (std::size_t at = 0; at < map_.size(); at += page_bytes_) {
      const auto head = read<PageHead>(at);
      if (!head || head->number != at / page_bytes_) continue;
      if (head->flags == leaf_page && head->lower > sizeof(PageHead) &&
          head->lower <= page_bytes_) {
        add({.offset = at, .nodes = (head->lower - sizeof(PageHead)) / sizeof(std::uint16_t)});
      }
      const std::size_t pages = std::size_t{head->upper} << 16 | head->lower;
      if (head->flags != overflow_page || pages == 0 || at + pages * page_bytes_ > map_.size()) {
        continue;
      }
      // If the main database is lost, a large filter is still known by its padding.
      const BytesView value = map_.substr(at, pages * page_bytes_).substr(sizeof(PageHead));
      const BytesView padding = bytes_at(at + sizeof(PageHead), filter_padding_bytes);
      if (padding == Bytes(filter_padding_bytes, '\0')) take_filter(value);
      // The pages of a value hold a user's bytes, which may look like a leaf.
      at += (pages - 1) * page_bytes_;
    }
    std::ranges::stable_sort(leaves_, {}, &Leaf::middle_key);
  }

  void add(Leaf leaf) {
    const Item last = item_at(leaf, leaf.nodes - 1);
    const auto first_head = read<NodeHead>(node_at(leaf, 0));
    if (first_head && first_head->flags == database_node && leaf.nodes <= 2) {
      // This is the main database, which has the database of entries and the filter.
      if (last.key == filter_key) take_filter(last.value);
      return;
    }
    // Damaged keys must not move the whole leaf, so the median of the readable ones decides.
    std::vector<BytesView> keys;
    for (std::size_t index = 0; index < leaf.nodes; ++index) {
      const Item item = item_at(leaf, index);
      if (!item.key.empty() && !item.value.empty()) keys.push_back(item.key);
    }
    if (keys.empty()) return;
    const auto middle = keys.begin() + std::ssize(keys) / 2;
    std::ranges::nth_element(keys, middle);
    leaf.middle_key = *middle;
    leaves_.push_back(std::move(leaf));
  }

  void take_filter(BytesView value) {
    if (value.size() > filter_padding_bytes) filter_ = value.substr(filter_padding_bytes);
  }

  const BytesView map_;
  const std::size_t page_bytes_ =
      std::min(static_cast<std::size_t>(::sysconf(_SC_PAGESIZE)), largest_page_bytes);
  std::vector<Leaf> leaves_;
  BytesView filter_;
};

class LeafCursor final : public runs::SortedCursor {
 public:
  explicit LeafCursor(const Pages& pages) : pages_(pages), leaves_(pages.leaves()) {}

  Found seek(BytesView /*key*/, Item& /*item*/) override { return Found::damage; }

  Found move(Move where, Item& item) override {
    if (leaves_.empty()) return Found::end;
    if (where == Move::first || where == Move::last) {
      leaf_ = where == Move::first ? 0 : leaves_.size();
      node_ = 0;
    }
    if (where == Move::next && ++node_ == leaves_[leaf_].nodes) {
      node_ = 0;
      if (++leaf_ == leaves_.size()) return Found::end;
    }
    if (where == Move::previous || where == Move::last) {
      if (leaf_ == 0 && node_ == 0) return Found::end;
      if (node_ == 0) node_ = leaves_[--leaf_].nodes;
      --node_;
    }
    item = pages_.item_at(leaves_[leaf_], node_);
    return Found::item;
  }

 private:
  const Pages& pages_;
  const std::vector<Pages::Leaf>& leaves_;
  std::size_t leaf_ = 0;
  std::size_t node_ = 0;
};

std::unique_ptr<runs::SortedCursor> Pages::cursor() const {
  return std::make_unique<LeafCursor>(*this);
}

/// Returns an empty view if the file is empty, or if the disk has lost it.
Result<BytesView> map_file(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  struct stat facts {};
  void* map = nullptr;
  int code = file < 0 || ::fstat(file, &facts) != 0 ? errno : 0;
  const auto bytes = static_cast<std::size_t>(facts.st_size);
  if (code == 0 && bytes > 0) {
    map = ::mmap(nullptr, bytes, PROT_READ, MAP_SHARED, file, 0);
    if (map == MAP_FAILED) code = errno;
  }
  if (file >= 0) ::close(file);
  if (code == ENOENT || code == EIO || code == EUCLEAN || code == EBADMSG) return BytesView();
  if (code != 0) return refuse(code, "cannot open " + path);
  return BytesView(static_cast<const char*>(map), bytes);
}

}  // namespace
}  // namespace remains

Result<std::shared_ptr<const runs::SortedFile>> open_remains(const std::string& path) {
  const auto map = remains::map_file(path);
  if (!map) return std::unexpected(map.error());
  if (map->empty()) return nullptr;
  auto pages = std::make_shared<const remains::Pages>(*map);
  if (pages->is_empty()) return nullptr;
  return pages;
}

}  // namespace coterie::lmdb
