#include "tools/coterie/bulk/export.h"

#include <chrono>
#include <utility>

namespace coterie::tool {

void BucketReader::start(Instant now) {
  now_ = now;
  if (failure_ || is_stopped_) {
    active_ -= static_cast<std::uint32_t>(std::exchange(later_, {}).size());
  }
  while (!later_.empty() && later_.begin()->first < now) {
    ask(std::move(later_.extract(later_.begin()).mapped()), 0);
  }
  while (!failure_ && !is_stopped_ && active_ < options_.in_flight && next_ < parts()) {
    ++active_;
    client::Range range = options_.range;
    if (range.partition_key.empty()) range.partition = PartitionId{next_};
    ++next_;
    ask({Place{.range = std::move(range)}}, 0);
  }
}

void BucketReader::ask(std::vector<Place> places, std::uint32_t failures) {
  // Copy the range and the cursor, because the callback needs them to repeat a failed request.
  Place place = places.back();
  scan_(std::move(place.range), std::move(place.cursor),
        [this, left = std::move(places), failures](Result<client::ScanPage> page) mutable {
          if (page) {
            on_page(left, *std::move(page));
            if (!left.empty() && !is_stopped_) return ask(std::move(left), 0);
          } else if (client::is_over_rate_limit(page.error())) {
            const std::chrono::milliseconds wait(page.error().retry_after_ms);
            later_.emplace(now_ + wait, std::move(left));
            return;
          } else if (client::may_retry(page.error()) && !failure_ && !is_stopped_ &&
                     failures + 1 < options_.tries) {
            return ask(std::move(left), failures + 1);
          } else if (!failure_) {
            failure_ = page.error();
          }
          --active_;
        });
}

void BucketReader::on_page(std::vector<Place>& places, client::ScanPage page) {
  const bool is_partition = places.back().range.partition_key.empty();
  places.back().cursor = std::move(page.next);
  if (page.is_last) places.pop_back();
  for (auto& record : page.records) {
    if (is_partition && record.siblings.empty()) {
      // This record is only a placeholder. The scan of a partition returns one for a register that
      // is large or is being changed (see Client::scan). Fetch that register with a scan of its
      // own.
      places.push_back({.range = {.bucket = options_.range.bucket,
                                  .partition_key = std::move(record.partition_key)}});
    } else {
      take_(std::move(record));
    }
  }
}

}  // namespace coterie::tool
