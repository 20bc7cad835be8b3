#include "node/registers/pages.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/limits.h"
#include "base/planted.h"
#include "base/wire/error_texts.h"
#include "node/registers/large_change_limits.h"
#include "storage/counts/weight.h"

namespace coterie::registers {
namespace {

std::uint64_t number_of(const HeldPage& held) {
  return held.page.number;
}

}  // namespace

std::size_t bytes_of(const RegisterEntry& entry) {
  return entry.sort_key.size() + entry.value.size() + entry.owns.size() + 12;
}

std::size_t bytes_of(const PageLink& link) {
  return link.from.size() + 20;
}

std::size_t bytes_of(const Page& page) {
  std::size_t bytes = 0;
  for (const RegisterEntry& entry : page.entries) bytes += bytes_of(entry);
  for (const PageLink& link : page.links) bytes += bytes_of(link);
  return bytes;
}

Pages::Pages(Register& from, Options options)
    : options_(std::move(options)),
      root_{.page = {.entries = std::move(from.entries),
                     .height = from.height,
                     .links = std::move(from.links)}},
      held_(std::move(from.held)),
      dropped_(std::move(from.dropped)),
      version_(std::max(from.page_counter, options_.floor) + 1),
      last_number_(version_),
      may_count_(from.is_counted),
      finished_drops_(dropped_.size()) {
  std::erase_if(
      held_, [this](const HeldPage& held) { return held.page.version <= options_.stored_through; });
  for (const HeldPage& held : held_) held_bytes_ += held.record.size();
}

/// Updates the counts in the links to changed pages, and returns the counts of the whole subtree.
RecordCounts Pages::count_records(Page& page) {
  RecordCounts sum;
  for (const RegisterEntry& entry : page.entries) sum += counts_of(roles(), entry, options_.key);
  for (PageLink& link : page.links) {
    const auto child = slots_.find(link.page.number);
    if (child != slots_.end() && child->second.is_changed) {
      link.counts = count_records(child->second.page);
    }
    sum += link.counts;
  }
  return sum;
}

RecordCounts Pages::count_changes() {
  for (auto& [number, each] : slots_) {
    if (each.is_changed) each.page.is_counted = may_count_ && records_in(each.page) > 0;
  }
  root_.page.is_counted = may_count_ && root_.page.height > 0;
  return root_.page.is_counted ? count_records(root_.page) : RecordCounts();
}

void Pages::move_into(Register& to) {
  const RecordCounts counts = count_changes();
  to.is_counted = root_.page.is_counted;
  to.heads.reset();
  if (to.is_counted && counts.records == records_in(root_.page)) to.heads = counts.heads;
  std::erase_if(held_, [this](const HeldPage& held) {
    const auto found = slots_.find(held.page.number);
    return found != slots_.end() && found->second.is_changed;
  });
  for (auto& [number, each] : slots_) {
    if (!each.is_changed) continue;
    held_.push_back(hold({number, version_}, each.page));
    to.page_counter = last_number_;
  }
  std::ranges::sort(held_, {}, number_of);
  to.height = root_.page.height;
  to.entries = std::move(root_.page.entries);
  to.links = std::move(root_.page.links);
  to.held = std::move(held_);
  to.dropped = std::move(dropped_);
}

HeldPage Pages::hold(const PageName& name, Page& page) {
  page.accepted = page_ballot(name.version);
  kept_.push_front(encode_register(page_key(options_.key, name.number), page));
  return {.page = name, .record = kept_.front()};
}

Register Pages::snapshot() {
  count_changes();
  Register out{.entries = root().entries,
               .height = root().height,
               .links = root().links,
               .page_counter = last_number_,
               .is_counted = root().is_counted};
  std::map<std::uint64_t, HeldPage> shown;
  for (const HeldPage& held : held_) shown[held.page.number] = held;
  for (auto& [number, each] : slots_) {
    if (each.is_changed) shown[number] = hold({number, version_}, each.page);
  }
  for (const bool is_last : {false, true}) {
    for (const Page* page = &root(); page != nullptr && page->height > 0;) {
      const PageName name = (is_last ? page->links.back() : page->links.front()).page;
      page = read(name, static_cast<std::uint8_t>(page->height - 1));
      if (page == nullptr || bytes_of(*page) > limits::register_held_bytes) break;
      if (!shown.contains(name.number)) shown[name.number] = hold(name, slot(name.number).page);
    }
  }
  for (const auto& [number, held] : shown) out.held.push_back(held);
  return out;
}

BytesView Pages::stored(const PageName& name) {
  const BytesView record = record_of(name);
  const auto page = decode_register(page_key(options_.key, name.number), record);
  if (!error_ && (!page || page->accepted != page_ballot(name.version))) missing_.push_back(name);
  return record;
}

const Page* Pages::read(const PageName& name, std::uint8_t height) {
  if (const auto found = slots_.find(name.number); found != slots_.end()) {
    return &found->second.page;
  }
  const BytesView record = record_of(name);
  if (error_) return nullptr;
  auto page = decode_register(page_key(options_.key, name.number), record);
  bool is_right = page && page->accepted == page_ballot(name.version) && page->height == height;
  if (is_planted("any page version")) is_right = is_right || (page && page->height == height);
  if (is_right) return &(slots_[name.number].page = *std::move(page));
  missing_.push_back(name);
  return nullptr;
}

BytesView Pages::record_of(const PageName& name) {
  const auto held = std::ranges::lower_bound(held_, name.number, {}, number_of);
  if (held != held_.end() && held->page == name) return held->record;
  if (!options_.source || error_) return {};
  auto stored = options_.source(name);
  if (!stored) {
    refuse(stored.error());
    return {};
  }
  count_work(stored->size());
  return kept_.emplace_front(*std::move(stored));
}

Page& Pages::change(std::uint64_t number) {
  Slot& changed = slot(number);
  if (!changed.is_saved) saved_.emplace_back(&changed, changed);
  changed.is_saved = true;
  changed.is_changed = true;
  return changed.page;
}

PageName Pages::add(Page page) {
  change(++last_number_) = std::move(page);
  return {.number = last_number_, .version = version_};
}

void Pages::erase_dropped() {
  // Each round writes the rest of the list again, so a long list goes in larger steps.
  const std::size_t step =
      std::clamp(dropped_.size() / 8, limits::register_step, 8 * limits::register_step);
  for (std::size_t i = 0; i < step && !dropped_.empty(); ++i) {
    const DroppedPage next = dropped_.back();
    const Page* page = next.height == 0 ? nullptr : read(next.page, next.height);
    if (!missing_.empty()) return;
    // If no owner has this dropped page, ignore the read error, so that it does not block the
    // register. The page's children are then unknown and are not erased.
    error_.reset();
    dropped_.pop_back();
    for (std::size_t below = 0; page != nullptr && below < page->links.size(); ++below) {
      drop({.page = page->links[below].page, .height = static_cast<std::uint8_t>(next.height - 1)});
    }
    erase(next.page.number);
    finish();
  }
}

std::vector<DroppedPage> Pages::replaced() const {
  std::vector<DroppedPage> out;
  // The stored form of a changed page has other links than the page has now. So it goes alone, and
  // the links that it has now are followed.
  for (std::vector<DroppedPage> open = dropped_; !open.empty();) {
    const DroppedPage next = open.back();
    open.pop_back();
    if (next.page.version != version_) {
      out.push_back(next);
      continue;
    }
    for (const PageLink& link : slots_.at(next.page.number).page.links) {
      open.push_back({.page = link.page, .height = static_cast<std::uint8_t>(next.height - 1)});
    }
  }
  for (const auto& [number, each] : slots_) {
    if (each.is_changed && number <= version_) out.push_back({.page = {.number = number}});
  }
  return out;
}

void Pages::graft(Register root, std::uint64_t staged_after) {
  may_count_ = may_count_ || root.is_counted;
  if (!is_planted("graft stays unused")) {
    std::erase_if(dropped_, [staged_after](const DroppedPage& each) {
      return each.page.number > staged_after;
    });
  }
  dropped_.insert(dropped_.end(), root.dropped.begin(), root.dropped.end());
  change(0) = {
      .entries = std::move(root.entries), .height = root.height, .links = std::move(root.links)};
}

BytesView Pages::keep(BytesView bytes) {
  count_work(bytes.size() + sizeof(Bytes));
  return bytes.empty() ? BytesView() : kept_.emplace_front(bytes);
}

void Pages::count_work(std::size_t bytes) {
  work_ += bytes;
  if (work_ <= (is_hurried_ ? limits::round_work_bytes : options_.work_bytes) || error_) return;
  if (is_hurried_) return refuse(wire::error_with(ErrorReason::exceeds_round));
  refuse({.code = ErrorCode::too_large,
          .message = "one call may read and write at most " + std::to_string(options_.work_bytes) +
                     " bytes of a partition key"});
}

bool Pages::forgive_lost_page() {
  const bool is_lost = error_ && error_->code == ErrorCode::corrupt;
  if (is_lost) error_.reset();
  return is_lost;
}

void Pages::finish() {
  for (const auto& [changed, before] : saved_) {
    changed->is_saved = false;
    if (changed == &root_) continue;
    held_bytes_ += bytes_of(changed->page);
    if (before.is_changed) held_bytes_ -= bytes_of(before.page);
  }
  saved_.clear();
  finished_drops_ = dropped_.size();
  earlier_work_ += std::exchange(work_, 0);
  is_hurried_ = false;
}

void Pages::undo() {
  for (auto& [changed, before] : saved_) *changed = std::move(before);
  saved_.clear();
  dropped_.resize(finished_drops_);
  error_.reset();
  finish();
}

bool Pages::has_grown() const {
  // Dropped pages were not read, so their size is unknown, and they are erased only later. So they
  // make up for a little growth only.
  const std::size_t dropped_bytes =
      dropped_.size() > finished_drops_ ? limits::register_held_bytes : 0;
  // A time to live does not count, because it helps to free space.
  const auto record_bytes = [](const Page& page) {
    std::size_t bytes = 0;
    for (const RegisterEntry& entry : page.entries) bytes += bytes_of(entry) - entry.owns.size();
    return bytes;
  };
  std::size_t bytes_before = 0;
  std::size_t bytes_now = 0;
  for (const auto& [changed, before] : saved_) {
    bytes_before += record_bytes(before.page);
    bytes_now += record_bytes(changed->page);
  }
  return bytes_now > bytes_before + dropped_bytes;
}

std::size_t Pages::change_bytes() const {
  std::size_t bytes = 0;
  for (const auto& [changed, before] : saved_) bytes += bytes_of(changed->page);
  return bytes;
}

}  // namespace coterie::registers
