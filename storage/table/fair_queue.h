#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <utility>

#include "base/ids.h"

namespace coterie {

/// A queue in which the buckets take turns. The items of one bucket keep their order.
template <class Item>
class FairQueue {
 public:
  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t size(BucketId bucket) const {
    const auto found = items_.find(bucket);
    return found == items_.end() ? 0 : found->second.size();
  }
  /// Returns the number of items that may leave before a new item of this bucket.
  [[nodiscard]] std::size_t ahead_of(BucketId bucket) const {
    const std::size_t turns = size(bucket) + 1;
    std::size_t ahead = 0;
    for (const auto& [other, items] : items_) ahead += std::min(items.size(), turns);
    return ahead;
  }

  void push(BucketId bucket, Item item) {
    items_[bucket].push_back(std::move(item));
    ++size_;
  }
  /// The queue must not be empty.
  [[nodiscard]] Item pop() {
    auto next = items_.upper_bound(last_);
    if (next == items_.end()) next = items_.begin();
    last_ = next->first;
    Item item = std::move(next->second.front());
    next->second.pop_front();
    if (next->second.empty()) items_.erase(next);
    --size_;
    return item;
  }
  void erase_if(const auto& is_unwanted) {
    for (auto& [bucket, items] : items_) size_ -= std::erase_if(items, is_unwanted);
    std::erase_if(items_, [](const auto& each) { return each.second.empty(); });
  }

 private:
  std::map<BucketId, std::deque<Item>> items_;
  BucketId last_;  // the bucket that had the last turn
  std::size_t size_ = 0;
};

}  // namespace coterie
