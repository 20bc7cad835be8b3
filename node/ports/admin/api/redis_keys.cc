#include "node/ports/admin/api/redis_keys.h"

#include <algorithm>
#include <map>
#include <utility>

#include "node/common/shared_settings.h"

namespace coterie::admin {
namespace {

/// The pages of one register. Each is fetched once, from all owners.
class InspectedPages {
 public:
  explicit InspectedPages(const InspectKey& inspect) : inspect_(inspect) {}

  /// Returns no bytes if the owner lacks the page, or does not answer.
  BytesView of(NodeId owner, const Bytes& key) {
    auto page = pages_.find(key);
    if (page == pages_.end()) {
      page = pages_.emplace(key, inspect_(key).value_or(std::vector<Inspection>())).first;
    }
    const auto answer = std::ranges::find(page->second, owner, &Inspection::node);
    return answer != page->second.end() && answer->found ? answer->found->record : BytesView();
  }

 private:
  const InspectKey& inspect_;
  std::map<Bytes, std::vector<Inspection>> pages_;
};

RedisCopy find_at_owner(BytesView sort_key, BytesView key, const Inspection& owner,
                        InspectedPages& pages, std::uint64_t flushes) {
  if (!owner.found) return {};
  if (owner.found->record.empty()) return {.state = RedisCopy::State::absent};
  const auto root = decode_register(key, owner.found->record);
  if (!root) return {};
  if (root->flushes < flushes)
    return {.state = RedisCopy::State::absent, .accepted = root->accepted};
  RedisCopy out{.accepted = root->accepted, .has_records = records_in(*root) > 0};
  Register page = *root;
  bool is_exact = true;
  while (page.height > 0 && !page.links.empty()) {
    const auto after = std::ranges::upper_bound(page.links.begin() + 1, page.links.end(), sort_key,
                                                {}, &PageLink::from);
    const PageName name = std::prev(after)->page;
    const Bytes stored = page_key(key, name.number);
    const auto held = std::ranges::find(root->held, name, &HeldPage::page);
    auto below = decode_register(
        stored, held != root->held.end() ? held->record : pages.of(owner.node, stored));
    const bool is_usable =
        below && below->height < page.height && below->accepted.counter >= name.version;
    if (!is_usable) return out;
    // A newer page still shows a key that is there, but the key may have moved to another page.
    is_exact = is_exact && below->accepted.counter == name.version;
    page = *std::move(below);
  }
  const auto entry = std::ranges::find(page.entries, sort_key, &RegisterEntry::sort_key);
  const auto head =
      entry == page.entries.end() ? std::nullopt : redis::head_in(sort_key, entry->value);
  if (!head) {
    if (is_exact) out.state = RedisCopy::State::absent;
    return out;
  }
  return {.state = RedisCopy::State::present,
          .accepted = root->accepted,
          .has_records = true,
          .type = head->type,
          .revision = entry->revision,
          .expires_ms = head->key_expires_ms(entry->expires_ms),
          .text_bytes = head->length};
}

}  // namespace

std::vector<KeyLayout> layouts_of(const Bucket& bucket, const RingView& view) {
  if (!bucket.is_linearizable()) return {};
  if (bucket.key_layout != KeyLayout::none) return {bucket.key_layout};
  const auto names_it = [&bucket](const redis::NodeFile& file) {
    return std::ranges::count(file.settings.databases, bucket.name) > 0;
  };
  if (!bucket.database_number && std::ranges::none_of(redis_files(view).files, names_it)) return {};
  return {KeyLayout::tags, KeyLayout::atomic};
}

std::vector<RedisCopy> find_redis_key(BytesView redis_key, BytesView key,
                                      std::span<const Inspection> owners, const InspectKey& inspect,
                                      std::uint64_t flushes) {
  const Bytes sort_key = redis::head_key(redis_key);
  InspectedPages pages(inspect);
  std::vector<RedisCopy> out;
  out.reserve(owners.size());
  for (const Inspection& owner : owners) {
    out.push_back(find_at_owner(sort_key, key, owner, pages, flushes));
  }
  return out;
}

}  // namespace coterie::admin
