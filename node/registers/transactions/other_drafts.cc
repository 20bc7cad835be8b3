#include "node/registers/transactions/other_drafts.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/transaction_limits.h"
#include "base/wire/error_texts.h"
#include "node/registers/large_change_limits.h"

namespace coterie::registers {

std::unique_ptr<Draft> draft_of(const ReadEntry& entry, Draft::Options options) {
  if (entry.no_room) options.no_room = &*entry.no_room;
  options.key = entry.key;
  options.source = [&entry](const PageName& name) -> Result<Bytes> {
    const auto page = entry.pages.find(name);
    return page == entry.pages.end() ? Bytes() : page->second;
  };
  auto root = entry.record.empty() ? Register{} : decode_register(entry.key, entry.record);
  const std::optional<Error> error = root ? std::nullopt : std::optional(root.error());
  auto draft = std::make_unique<Draft>(std::move(root).value_or(Register{}), options);
  if (error) draft->pages().refuse(*error);
  draft->set_revision_base(entry.next_revision - 1);
  return draft;
}

void want_spare_pages(Draft& draft, const ReadEntry& entry) {
  const bool is_large = draft.is_large();
  if (draft.pages().missing().empty() ||
      entry.fetches <
          (is_large ? limits::large_change_exact_fetches : limits::transaction_exact_fetches) ||
      entry.pages.size() >=
          (is_large ? limits::large_change_spare_pages : limits::transaction_spare_pages)) {
    return;
  }
  // Fetch twice as many each time.
  draft.want_pages(std::max(entry.pages.size(), limits::register_step / 8));
  draft.undo();
}

OtherDrafts::OtherDrafts(Draft& home, BytesView home_key, const ReadSet& read_set)
    : home_(home), home_key_(home_key), read_set_(read_set) {
  home.set_others(this);
}

bool OtherDrafts::announce(BytesView partition_key) {
  if (partition_key == home_key_ || read_set_.contains(partition_key)) return true;
  needs_.try_emplace(Bytes(partition_key));
  return false;
}

Draft& OtherDrafts::open(BytesView partition_key) {
  if (partition_key == home_key_) return home_;
  auto found = others_.find(partition_key);
  if (found == others_.end()) {
    const bool is_known = read_set_.contains(partition_key);
    if (!is_known && ++guesses_ > limits::transaction_guesses + 2 * read_set_.size()) {
      // Guesses can lead a function astray, as in a search for the first key that exists. The home
      // is stuck from here on, and ignores all writes.
      home_.pages().refuse({.code = ErrorCode::too_large, .message = "too many guesses"});
      return home_;
    }
    if (!is_known) needs_.try_emplace(Bytes(partition_key));
    found = others_.emplace(partition_key, Other{.draft = make_draft(partition_key)}).first;
  }
  if (!std::exchange(found->second.is_open, true)) {
    open_.push_back(&*found);
    if (home_.pages().is_hurried()) found->second.draft->pages().hurry();
  }
  return *found->second.draft;
}

std::unique_ptr<Draft> OtherDrafts::make_draft(BytesView partition_key) {
  const Draft::Options options{.roles = home_.roles(),
                               .now = home_.now(),
                               .default_time_to_live_ms = home_.default_time_to_live_ms(),
                               .page_bytes = home_.page_bytes(),
                               .no_room = home_.no_room(),
                               .home = &home_,
                               .is_large = home_.is_large()};
  const auto found = read_set_.find(partition_key);
  if (found == read_set_.end()) return std::make_unique<Draft>(Register{}, options);
  auto draft = draft_of(found->second, options);
  if (draft->flush_stamp() != home_.flushes()) spans_flush_ = true;
  return draft;
}

bool OtherDrafts::is_guessing() const {
  const auto lacks_pages = [](Entry* each) {
    return !each->second.draft->pages().missing().empty();
  };
  return !needs_.empty() || std::ranges::any_of(open_, lacks_pages);
}

bool OtherDrafts::has_written() const {
  return std::ranges::any_of(open_, [](Entry* each) { return each->second.draft->has_written(); });
}

Result<void> OtherDrafts::check_change() const {
  std::size_t bytes = 0;
  for (const Entry* each : open_) {
    const Other& other = each->second;
    if (auto fits = other.draft->check_change(0); !fits) return fits;
    bytes += other.draft->journal().size() - other.journal_bytes;
  }
  if (bytes <= limits::transaction_write_bytes || home_.is_large()) return {};
  if (home_.pages().is_hurried())
    return std::unexpected(wire::error_with(ErrorReason::exceeds_round));
  return fail(ErrorCode::too_large, "a transaction over several partition keys may write at most " +
                                        std::to_string(limits::transaction_write_bytes) + " bytes");
}

void OtherDrafts::finish() {
  for (Entry* each : std::exchange(open_, {})) {
    Draft& draft = *each->second.draft;
    finished_bytes_ += draft.pages().change_bytes();
    draft.is_stuck() ? draft.undo() : draft.finish();
    close(*each);
  }
}

void OtherDrafts::undo() {
  for (Entry* each : std::exchange(open_, {})) {
    each->second.draft->undo();
    close(*each);
  }
}

void OtherDrafts::close(Entry& entry) {
  Other& other = entry.second;
  other.is_open = false;
  finished_bytes_ += other.draft->journal().size() - other.journal_bytes;
  other.journal_bytes = other.draft->journal().size();
  const auto& missing = other.draft->pages().missing();
  if (missing.empty()) return;
  if (other.noted_pages == 0) want_spare_pages(*other.draft, read_set_.at(entry.first));
  const auto fresh = std::span(missing).subspan(std::exchange(other.noted_pages, missing.size()));
  needs_[entry.first].insert(fresh.begin(), fresh.end());
}

std::vector<RegisterDecision> OtherDrafts::decisions(std::uint64_t holder) const {
  std::vector<RegisterDecision> out;
  for (const auto& [partition_key, other] : others_) {
    if (other.draft->journal().empty()) continue;
    out.push_back({.partition_key = partition_key,
                   .holder = holder,
                   .revision = read_set_.at(partition_key).next_revision,
                   .writes = other.draft->journal()});
  }
  return out;
}

}  // namespace coterie::registers
