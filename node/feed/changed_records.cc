#include "node/feed/changed_records.h"

#include <algorithm>
#include <forward_list>
#include <set>
#include <utility>

#include "base/check.h"
#include "base/codec.h"
#include "base/wire/messages_feed.h"
#include "redis_formats/records.h"
#include "redis_formats/string_records.h"
#include "storage/records/key.h"
#include "storage/records/register.h"

namespace coterie::feed {
namespace {

const HeldPage* held_page(const Register& root, std::uint64_t number) {
  const auto number_of = [](const HeldPage& held) { return held.page.number; };
  const auto found = std::ranges::lower_bound(root.held, number, {}, number_of);
  return found != root.held.end() && found->page.number == number ? &*found : nullptr;
}

std::optional<std::uint64_t> collection_in(const RegisterEntry* entry) {
  const auto head = entry ? redis::head_in(entry->sort_key, entry->value) : std::nullopt;
  if (!head || !redis::is_fed_in_elements(*head)) return std::nullopt;
  return head->object;
}

/// Returns the type, the id and the expiry of a key with elements. It leaves out the length of a
/// string, and when the fields of a hash expire, because the elements have notes of their own.
std::pair<Bytes, std::uint64_t> essence_of(const RegisterEntry& entry) {
  const redis::Head head = redis::decode_head({}, entry.value);
  return {redis::collection_head(head.type, head.object), head.key_expires_ms(entry.expires_ms)};
}

/// Collects the records of the pages that a write changes, before and after it.
class Comparison {
 public:
  explicit Comparison(const StoredRecord& stored) : stored_(stored) {}

  BytesView load(BytesView key) { return kept_.emplace_front(stored_(key).record); }

  /// A record that is absent or damaged counts as empty.
  static Register contents(BytesView key, BytesView record) {
    return record.empty() ? Register{} : decode_register(key, record).value_or(Register{});
  }

  void add(const Register& before, const Register& after) {
    before_.insert(before_.end(), before.entries.begin(), before.entries.end());
    after_.insert(after_.end(), after.entries.begin(), after.entries.end());
  }

  void add_page(BytesView key, BytesView before, BytesView after) {
    if (before != after) add(contents(key, before), contents(key, after));
  }

  void add_held_pages(BytesView key, const Register& before, const Register& after) {
    for (const HeldPage& page : after.held) {
      const HeldPage* old = held_page(before, page.page.number);
      if (old != nullptr && old->record == page.record) continue;
      const Bytes name = page_key(key, page.page.number);
      add_page(name, old != nullptr ? old->record : load(name), page.record);
    }
    for (const HeldPage& page : before.held) {
      if (held_page(after, page.page.number) != nullptr) continue;
      const Bytes name = page_key(key, page.page.number);
      add_page(name, page.record, load(name));
    }
  }

  /// A record that has only moved to another page is on both sides, and is left out.
  std::vector<ChangedRecord> differences() {
    std::ranges::stable_sort(before_, {}, &RegisterEntry::sort_key);
    std::ranges::stable_sort(after_, {}, &RegisterEntry::sort_key);
    for (const RegisterEntry& entry : after_) {
      if (const auto object = collection_in(&entry)) living_.insert(*object);
    }
    auto old = before_.begin();
    auto now = after_.begin();
    while (old != before_.end() || now != after_.end()) {
      const bool was_there =
          old != before_.end() && (now == after_.end() || old->sort_key <= now->sort_key);
      const bool is_there =
          now != after_.end() && (old == before_.end() || now->sort_key <= old->sort_key);
      compare(was_there ? &*old++ : nullptr, is_there ? &*now++ : nullptr);
    }
    return std::move(out_);
  }

 private:
  void compare(const RegisterEntry* old, const RegisterEntry* now) {
    check(old != nullptr || now != nullptr, "a record is on one side at least");
    if (old != nullptr && now != nullptr && *old == *now) return;
    // Heads sort before elements. One note for a deleted collection stands for all its elements.
    const bool is_deleted = old != nullptr && now == nullptr;
    const auto element = is_deleted ? redis::element_in(old->sort_key) : std::nullopt;
    if (element && voided_.contains(element->object)) return;

    const auto old_collection = collection_in(old);
    const bool is_collection = collection_in(now).has_value();
    bool is_other = true;
    bool has_other_expiry = false;
    if (old_collection && is_collection) {
      const auto [before, after] = std::pair(essence_of(*old), essence_of(*now));
      is_other = before.first != after.first;
      has_other_expiry = before.second != after.second;
    }
    std::uint8_t flags = 0;
    if (is_other && old != nullptr && (old_collection || is_collection)) {
      flags |= wire::Note::voids_key;
      // After FLUSHDB, the head in an erased page may have the number of a new collection.
      if (old_collection && !living_.contains(*old_collection)) voided_.insert(*old_collection);
    }
    if (old != nullptr && !old_collection && redis::head_in(old->sort_key, old->value)) {
      flags |= wire::Note::held_string;
    }
    if (is_collection && (is_other || has_other_expiry)) {
      flags |= wire::Note::renews_key;
    }
    out_.push_back({.sort_key = Bytes((now != nullptr ? now : old)->sort_key),
                    .flags = flags,
                    .revision = now != nullptr ? now->revision : 0,
                    .old_expires_ms = old != nullptr ? old->expires_ms : 0});
  }

  const StoredRecord& stored_;
  std::forward_list<Bytes> kept_;
  std::vector<RegisterEntry> before_;
  std::vector<RegisterEntry> after_;
  // The numbers of the collections whose heads are in `after_`, and of those that were deleted.
  std::set<std::uint64_t> living_;
  std::set<std::uint64_t> voided_;
  std::vector<ChangedRecord> out_;
};

bool holds_page(BytesView root_key, StoredVersion root, std::uint64_t number, HeldPages& known) {
  if (root.written == 0 || root.written != known.written || root_key != known.root_key) {
    known = {.root_key = Bytes(root_key), .written = root.written, .numbers = {}};
    const Register contents = Comparison::contents(root_key, root.record);
    for (const HeldPage& held : contents.held) known.numbers.push_back(held.page.number);
  }
  return std::ranges::binary_search(known.numbers, number);
}

}  // namespace

StoredRecord records_in_store(const Store& store) {
  return [&store](BytesView key) {
    const Store::Stored held = store.read(Space::records, key).value_or(Store::Stored{});
    return StoredVersion{held.value.value_or(BytesView()), held.rests_on.value};
  };
}

RegisterChanges changed_records(BytesView key, BytesView record, const StoredRecord& stored,
                                HeldPages& last_root) {
  Comparison comparison(stored);
  const BytesView page = decode_key(key).value_or(KeyParts{}).sort_key;
  const BytesView root_key = key.substr(0, key.size() - page.size());
  if (!page.empty()) {
    if (holds_page(root_key, stored(root_key), ByteReader(page).u64_sorted(), last_root)) return {};
    comparison.add_page(key, comparison.load(key), record);
    return {.records = comparison.differences()};
  }
  const Register root = Comparison::contents(key, comparison.load(key));
  const Register next = Comparison::contents(key, record);
  comparison.add(root, next);
  comparison.add_held_pages(key, root, next);
  RegisterChanges out{.records = comparison.differences(), .revision = next.revision};
  if (out.records.empty() && next.marks.lock && next.marks.lock != root.marks.lock) {
    out.records.push_back({.sort_key = {}, .flags = wire::Note::is_lock});
  }
  return out;
}

}  // namespace coterie::feed
