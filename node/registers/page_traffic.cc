#include "node/registers/page_traffic.h"

#include <algorithm>
#include <utility>

#include "base/limits.h"

namespace coterie::registers {

std::vector<PageOrder> PageFetch::begin(BytesView key, std::span<const PageName> missing,
                                        transition::Places owners) {
  owners_ = owners;
  refused_ = 0;
  wanted_.clear();
  std::vector<PageOrder> orders;
  for (const PageName& page : missing.first(std::min(missing.size(), limits::register_step))) {
    if (std::ranges::find(wanted_, page, &Wanted::page) != wanted_.end()) continue;
    // If a page is reported missing again after it was fetched, the fetched content did not match
    // the B-tree. Treat the page as if no owner had it.
    if (fetched_.contains(page)) gone_.insert(page);
    wanted_.push_back({.page = page});
    orders.push_back({.key = page_key(key, page.number)});
  }
  return orders;
}

PageFetch::State PageFetch::on_page(BytesView key, std::size_t place, std::size_t index,
                                    BytesView record) {
  Wanted& wanted = wanted_[index];
  if (fetched_.contains(wanted.page)) return state();
  const auto page = decode_register(page_key(key, wanted.page.number), record);
  const Ballot theirs = page ? page->accepted : Ballot{};
  if (theirs == page_ballot(wanted.page.version)) {
    fetched_.emplace(wanted.page, record);
    return state();
  }
  wanted.lacking |= transition::Places{1} << place;
  if (wanted.lacking != owners_ && theirs.counter < wanted.page.version) return state();
  gone_.insert(wanted.page);
  return State::failed;
}

PageFetch::State PageFetch::on_refused(std::size_t place) {
  refused_ |= transition::Places{1} << place;
  return state();
}

PageFetch::State PageFetch::state() const {
  for (const Wanted& wanted : wanted_) {
    if (fetched_.contains(wanted.page)) continue;
    return (wanted.lacking | refused_) == owners_ ? State::failed : State::waiting;
  }
  return State::done;
}

Result<Bytes> PageFetch::find(const PageName& page) const {
  if (gone_.contains(page)) {
    return fail(ErrorCode::corrupt,
                "some records of this partition key are lost on all owners; "
                "docs/guides/coordination.md, After a loss of data, says what to do");
  }
  const auto found = fetched_.find(page);
  return found == fetched_.end() ? Bytes() : found->second;
}

void PageFetch::describe(ByteWriter& writer) const {
  writer.varint(refused_);
  writer.varint(gone_.size());
  writer.varint(wanted_.size());
  for (const Wanted& wanted : wanted_) writer.varint(wanted.lacking);
  for (const auto& [page, record] : fetched_) writer.sized(record);
}

PageStoring::PageStoring(BytesView key, const Register& contents)
    : through_(contents.page_counter) {
  for (const HeldPage& held : contents.held) {
    left_.push_back({.key = page_key(key, held.page.number), .record = Bytes(held.record)});
  }
}

std::vector<PageOrder> PageStoring::next_step() {
  std::vector<PageOrder> step;
  std::size_t bytes = 0;
  while (!left_.empty() && step.size() < limits::register_step &&
         bytes < limits::register_round_bytes) {
    bytes += left_.back().record.size();
    step.push_back(std::move(left_.back()));
    left_.pop_back();
  }
  stored_at_.assign(step.size(), 0);
  return step;
}

bool PageStoring::on_stored(std::size_t place, std::size_t index) {
  const transition::Places owner = transition::Places{1} << place;
  stored_at_[index] |= owner;
  return std::ranges::all_of(stored_at_, [owner](auto places) { return (places & owner) != 0; });
}

void PageStoring::describe(ByteWriter& writer) const {
  writer.varint(left_.size());
  for (const transition::Places places : stored_at_) writer.varint(places);
}

}  // namespace coterie::registers
