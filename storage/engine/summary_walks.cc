#include "storage/engine/summary_walks.h"

#include <utility>

namespace coterie {

SummaryWalks::SummaryWalks(const Walker::Parts& parts, ShardData& data,
                           std::function<void()> on_counted)
    : store_(parts.store),
      data_(data),
      on_counted_(std::move(on_counted)),
      deepening_(
          parts, [this] { deepen(); }, limits::request_deadline_default),
      recounting_(
          parts, [this] { recount(); }, limits::request_deadline_default) {}

void SummaryWalks::stop() {
  deepening_.stop();
  recounting_.stop();
}

void SummaryWalks::deepen() {
  const auto page = data_.trees().next_page();
  if (!page) return;
  deepening_.read_ahead({*page}, [this] {
    // After an error, the next append notices that the tree is still too shallow.
    if (data_.trees().deepen(store_)) wake();
  });
}

void SummaryWalks::recount() {
  const auto page = data_.uncounted_page();
  if (page) recounting_.read_ahead({*page}, [this] { recount_page(); });
}

void SummaryWalks::recount_page() {
  if (!data_.recount_page(store_)) recounting_.wake_after(limits::full_retry);
  wake();
  if (!data_.counts().wants_recount()) on_counted_();
}

}  // namespace coterie
