#include "node/index/register_versions.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "base/codec.h"
#include "base/planted.h"
#include "node/index/entry_format.h"

namespace coterie::index {
namespace {

using Versions = std::vector<RegisterEntry>;

Register decoded(BytesView key, BytesView bytes) {
  return bytes.empty() ? Register() : decode_register(key, bytes).value_or(Register());
}

void add_versions(Versions& out, const Register& page) {
  out.insert(out.end(), page.entries.begin(), page.entries.end());
}

const HeldPage* held_in(const Register& root, std::uint64_t number) {
  const auto at = std::ranges::lower_bound(root.held, number, {},
                                           [](const HeldPage& held) { return held.page.number; });
  return at != root.held.end() && at->page.number == number ? &*at : nullptr;
}

/// Two proposals may give different values the same revision.
bool is_before(const RegisterEntry& one, const RegisterEntry& other) {
  if (is_planted("same value needs no entry")) {
    return std::tie(one.sort_key, one.value) < std::tie(other.sort_key, other.value);
  }
  return std::tie(one.sort_key, one.revision, one.value) <
         std::tie(other.sort_key, other.revision, other.value);
}

/// Both lists must be sorted.
Versions without(const Versions& all, const Versions& others) {
  Versions out;
  std::ranges::set_difference(all, others, std::back_inserter(out), is_before);
  return out;
}

bool is_same_lock(const std::optional<RegisterLock>& one,
                  const std::optional<RegisterLock>& other) {
  return one && other && one->holder == other->holder && one->revision == other->revision;
}

class Comparison {
 public:
  Comparison(const PageWrite& write, StoredPages& stored) : write_(write), stored_(stored) {}

  VersionChange run() && {
    const BytesView root_key = register_of(write_.key);
    write_.key == root_key ? compare_roots() : compare_pages(root_key);
    return std::move(out_);
  }

 private:
  /// A build would miss a record that moves to a page which the build has already read.
  [[nodiscard]] bool lists_all() const {
    return write_.reason == PageWrite::Reason::build ||
           (write_.reason == PageWrite::Reason::write_in_build && !is_planted("moves pass builds"));
  }

  BytesView read(BytesView key) { return out_.kept.emplace_front(stored_.get(key)); }

  void take(Versions before, Versions after) {
    std::ranges::sort(before, is_before);
    std::ranges::sort(after, is_before);
    out_.gone = without(before, after);
    out_.come = without(after, before);
    out_.listed = lists_all() ? std::move(after) : out_.come;
  }

  void compare_roots() {
    const Register old_root = decoded(write_.key, write_.before);
    const Register new_root = decoded(write_.key, write_.after);
    Versions before = old_root.entries;
    Versions after = new_root.entries;
    const auto compare = [&](std::uint64_t number, const HeldPage* was, const HeldPage* is) {
      if (is_planted("held pages unlisted")) return;
      const Bytes key = page_key(write_.key, number);
      const bool has_no_past = write_.reason == PageWrite::Reason::build;
      const BytesView old_page = was != nullptr ? was->record : has_no_past ? "" : read(key);
      const BytesView new_page = is != nullptr ? is->record : read(key);
      if (old_page == new_page && !lists_all()) return;
      add_versions(before, decoded(key, old_page));
      add_versions(after, decoded(key, new_page));
    };
    for (const HeldPage& held : new_root.held) {
      compare(held.page.number, held_in(old_root, held.page.number), &held);
    }
    for (const HeldPage& held : old_root.held) {
      if (held_in(new_root, held.page.number) == nullptr) compare(held.page.number, &held, nullptr);
    }
    take(std::move(before), std::move(after));
    compare_locks(old_root, new_root);
  }

  void compare_locks(const Register& old_root, const Register& new_root) {
    const bool stays = is_same_lock(old_root.marks.lock, new_root.marks.lock);
    if (!stays || lists_all()) out_.new_lock = new_root.marks.lock;
    if (stays || !old_root.marks.lock) return;
    out_.old_lock = old_root.marks.lock;
    // After a second change, the transaction's values may be overwritten already. The first change
    // after a purge skips many revisions.
    out_.shows_outcome = new_root.revision <= old_root.revision + 1 ||
                         new_root.revision == out_.old_lock->revision ||
                         is_planted("mark goes with its lock");
  }

  void compare_pages(BytesView root_key) {
    const Register& root = stored_.root(root_key);
    const std::uint64_t number = ByteReader(write_.key.substr(root_key.size())).u64_sorted();
    const HeldPage* held = is_planted("held pages unlisted") ? nullptr : held_in(root, number);
    if (held != nullptr && held->record == write_.after && !lists_all()) return;
    take(decoded(write_.key, write_.before).entries, decoded(write_.key, write_.after).entries);
    if (held == nullptr) return;
    // The root may never be chosen, so the page that it hides needs entries, too.
    out_.hidden = without(out_.listed, decoded(write_.key, held->record).entries);
    if (is_planted("hidden pages unlisted")) out_.hidden.clear();
    if (!lists_all() || is_planted("hidden pages unlisted")) out_.listed = out_.hidden;
    out_.come.clear();
    out_.gone.clear();
  }

  const PageWrite& write_;
  StoredPages& stored_;
  VersionChange out_;
};

}  // namespace

Bytes StoredPages::get(BytesView key) {
  Bytes page = store_.get(Space::records, key).value_or(std::nullopt).value_or(Bytes());
  bytes_read_ += page.size();
  return page;
}

const Register& StoredPages::root(BytesView key) {
  if (root_key_ == key) return root_;
  root_key_ = key;
  root_bytes_ = get(key);
  return root_ = decoded(key, root_bytes_);
}

void StoredPages::forget_root() {
  root_key_.clear();
  root_ = {};
  Bytes().swap(root_bytes_);
}

VersionChange compare_versions(const PageWrite& write, StoredPages& stored) {
  return Comparison(write, stored).run();
}

std::optional<Bytes> own_value(BytesView key, BytesView sort_key, StoredPages& stored) {
  const Register& root = stored.root(key);
  const Register* page = &root;
  Register below;
  Bytes bytes;
  for (std::uint8_t height = root.height; height > 0 && !page->links.empty(); --height) {
    // The first link has no lower bound.
    const auto after = std::ranges::upper_bound(std::next(page->links.begin()), page->links.end(),
                                                sort_key, {}, &PageLink::from);
    const std::uint64_t number = std::prev(after)->page.number;
    const Bytes child = page_key(key, number);
    const HeldPage* held = held_in(root, number);
    bytes = held != nullptr ? Bytes(held->record) : stored.get(child);
    below = decoded(child, bytes);
    page = &below;
  }
  const auto at = std::ranges::lower_bound(page->entries, sort_key, {}, &RegisterEntry::sort_key);
  if (at == page->entries.end() || at->sort_key != sort_key) return std::nullopt;
  return Bytes(at->value);
}

}  // namespace coterie::index
