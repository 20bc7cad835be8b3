#include "storage/engine/recounter.h"

#include <cstddef>
#include <utility>

#include "storage/counts/weight.h"
#include "storage/records/record.h"

namespace coterie {

Recounter::Recounter(const LogStoreParts& parts, ShardData& data, std::function<void()> on_step)
    : parts_(parts),
      data_(data),
      on_step_(std::move(on_step)),
      timer_(parts.timers, [this] { step(); }) {}

void Recounter::stop() {
  lifeline_.cut();
  timer_.cancel();
}

void Recounter::step() {
  auto range = data_.counts().unread();
  if (!range) return;
  if (parts_.pages == nullptr || !parts_.pages->is_cold()) return read_page();
  // If the workers refuse or take too long, the timer repeats this step.
  constexpr Duration patience = limits::request_deadline_default;
  timer_.start(patience);
  Wanted page{.key = std::move(range->from),
              .to = std::move(range->to),
              .records = limits::scan_page_records,
              .bytes = limits::scan_page_bytes};
  (void)parts_.pages->fetch({std::move(page)}, parts_.clock.now() + patience,
                            lifeline_.guard([this] { read_page(); }));
}

void Recounter::read_page() {
  timer_.cancel();
  ShardCounts& counts = data_.counts();
  const auto range = counts.unread();
  if (!range) return;
  std::size_t records = 0;
  std::size_t bytes = 0;
  bool is_at_end = true;
  const auto visit = [&](BytesView key, BytesView record) {
    // A damaged record weighs nothing. Its repair has the partition counted again.
    counts.recount(key, open_record(key, record) ? weigh(parts_.roles, key, record) : Weight());
    bytes += record.size();
    is_at_end = ++records < limits::scan_page_records && bytes < limits::scan_page_bytes;
    return is_at_end;
  };
  if (!data_.scan(Space::records, range->from, range->to, visit)) {
    counts.put_off_recount();
    timer_.start(limits::full_retry);
  } else if (is_at_end) {
    counts.finish_recount();
  }
  if (parts_.pages != nullptr) parts_.pages->look();
  on_change();
  on_step_();
}

}  // namespace coterie
