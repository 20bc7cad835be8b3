#include "node/registers/transactions/other_drafts.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/check.h"
#include "base/limits/transaction_limits.h"
#include "base/wire/error_texts.h"
#include "node/registers/large_change_limits.h"

namespace coterie::registers {
namespace {

std::unique_ptr<Draft> draft_of_root(Register&& root, const ReadEntry& entry,
                                     Draft::Options options) {
  if (entry.no_room) options.no_room = &*entry.no_room;
  options.key = entry.key;
  options.source = [&entry](const PageName& name) -> Result<Bytes> {
    const auto page = entry.pages.find(name);
    return page == entry.pages.end() ? Bytes() : page->second;
  };
  auto draft = std::make_unique<Draft>(std::move(root), options);
  draft->set_revision_base(entry.next_revision - 1);
  return draft;
}

}  // namespace

std::unique_ptr<Draft> draft_of(const ReadEntry& entry, Draft::Options options) {
  auto root = entry.record.empty() ? Result<Register>() : decode_register(entry.key, entry.record);
  if (root) return draft_of_root(*std::move(root), entry, std::move(options));
  auto draft = draft_of_root({}, entry, std::move(options));
  draft->pages().refuse(root.error());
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
    : home_(home), home_key_(home_key) {
  home.set_others(this);
  for (const auto& [partition_key, entry] : read_set) lend(partition_key, entry);
}

void OtherDrafts::lend(BytesView partition_key, const ReadEntry& entry, Register* root) {
  others_.emplace_hint(others_.end(), partition_key, Other{.read = &entry, .root = root});
  ++borrowed_;
}

bool OtherDrafts::announce(BytesView partition_key) {
  if (partition_key == home_key_) return true;
  const auto found = others_.find(partition_key);
  if (found != others_.end()) return found->second.read != nullptr;
  needs_.try_emplace(Bytes(partition_key));
  return false;
}

Draft& OtherDrafts::open(BytesView partition_key) {
  if (partition_key == home_key_) return home_;
  auto found = others_.find(partition_key);
  if (found == others_.end()) {
    if (++guesses_ > limits::transaction_guesses + 2 * borrowed_) {
      // Guesses can lead a function astray, as in a search for the first key that exists. The home
      // is stuck from here on, and ignores all writes.
      home_.pages().refuse({.code = ErrorCode::too_large, .message = "too many guesses"});
      return home_;
    }
    const Bytes& needed = needs_.try_emplace(Bytes(partition_key)).first->first;
    found = others_.emplace(needed, Other{}).first;
  }
  Other& other = found->second;
  if (other.draft == nullptr) other.draft = make_draft(other);
  if (!std::exchange(other.is_open, true)) {
    open_.push_back(&*found);
    if (home_.pages().is_hurried()) other.draft->pages().hurry();
  }
  return *other.draft;
}

std::unique_ptr<Draft> OtherDrafts::make_draft(const Other& other) {
  const Draft::Options options{.roles = home_.roles(),
                               .now = home_.now(),
                               .default_time_to_live_ms = home_.default_time_to_live_ms(),
                               .page_bytes = home_.page_bytes(),
                               .no_room = home_.no_room(),
                               .home = &home_,
                               .is_large = home_.is_large()};
  if (other.read == nullptr) return std::make_unique<Draft>(Register{}, options);
  auto draft = other.root == nullptr ? draft_of(*other.read, options)
                                     : draft_of_root(std::move(*other.root), *other.read, options);
  if (draft->flush_stamp() != home_.flushes()) spans_flush_ = true;
  return draft;
}

void OtherDrafts::for_each(const std::function<void(const Bytes&, Draft&)>& visit) {
  for (const auto& [partition_key, other] : others_) {
    if (other.draft != nullptr) visit(Bytes(partition_key), *other.draft);
  }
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
  if (other.noted_pages == 0) want_spare_pages(*other.draft, *other.read);
  const auto fresh = std::span(missing).subspan(std::exchange(other.noted_pages, missing.size()));
  needs_[Bytes(entry.first)].insert(fresh.begin(), fresh.end());
}

std::vector<RegisterDecision> OtherDrafts::decisions(std::uint64_t holder) const {
  std::vector<RegisterDecision> out;
  for (const auto& [partition_key, other] : others_) {
    if (other.draft == nullptr || other.draft->journal().empty()) continue;
    check(other.read != nullptr, "only a run without guesses has decisions");
    out.push_back({.partition_key = Bytes(partition_key),
                   .holder = holder,
                   .revision = other.read->next_revision,
                   .writes = other.draft->journal()});
  }
  return out;
}

}  // namespace coterie::registers
