#include "node/transfer/purge/purge_round.h"

#include <algorithm>
#include <map>
#include <utility>
#include "base/planted.h"

namespace coterie::transfer {

PurgeRound::PurgeRound(std::size_t owners, std::size_t bystanders)
    : owners_(owners),
      bystanders_(bystanders),
      answers_(owners + bystanders, Answer::given),
      listings_(owners) {
  ask(Step::list);
}

std::vector<PurgeRound::Question> PurgeRound::take_questions() {
  return std::exchange(questions_, {});
}

void PurgeRound::ask(Step step) {
  step_ = step;
  first_id_ = last_id_ + 1;
  const bool are_bystanders = step == Step::clear;
  for (std::size_t owner = 0; owner < owners_ + bystanders_; ++owner) {
    ++last_id_;
    if (are_bystanders != (owner >= owners_)) continue;
    if (answers_[owner] == Answer::left_out) continue;
    answers_[owner] = Answer::waiting;
    questions_.push_back({.id = last_id_, .owner = owner});
  }
}

std::optional<std::size_t> PurgeRound::take(std::uint64_t id) {
  if (step_ == Step::done || step_ == Step::abandoned) return std::nullopt;
  if (id < first_id_ || id > last_id_) return std::nullopt;
  const auto owner = static_cast<std::size_t>(id - first_id_);
  if (answers_[owner] != Answer::waiting) return std::nullopt;
  answers_[owner] = Answer::given;
  return owner;
}

void PurgeRound::on_listed(std::uint64_t id, PurgeListing listing) {
  const auto owner = take(id);
  if (!owner) return;
  listings_[*owner] = std::move(listing);
  advance();
}

void PurgeRound::on_raised(std::uint64_t id, Generation generation) {
  const auto owner = take(id);
  if (!owner) return;
  if (generation < generation_) {
    step_ = Step::abandoned;
    blamed_ = *owner;
    reason_ = "an owner did not prepare for the purge";
    return;
  }
  advance();
}

void PurgeRound::on_applied(std::uint64_t id, const PurgeCompared& compared) {
  const auto owner = take(id);
  if (!owner) return;
  // An owner that has restarted may have passed a late addition on, and then lost it.
  const bool is_same_copy = compared.actor == actor(*owner) || is_planted("fold after restart");
  if (!is_planted("fold compares once") && !is_planted("fold of unequal owners")) {
    std::erase_if(foldable_, [&](std::uint16_t entry) {
      return !is_same_copy || !std::ranges::binary_search(compared.foldable, entry);
    });
  }
  advance();
}

void PurgeRound::on_failed(std::uint64_t id, const Error& error) {
  const auto owner = take(id);
  if (!owner) return;
  blamed_ = *owner;
  reason_ = error.message;
  if (is_planted("purge away")) {
    answers_[*owner] = Answer::left_out;
    return advance();
  }
  // An owner has failed while the purge was being applied. The other owners may still purge the
  // records already selected, because all owners have raised their generation. Then the round ends.
  if (step_ == Step::apply || step_ == Step::fold) {
    foldable_.clear();
    reach_.clear();
    return advance();
  }
  step_ = Step::abandoned;
}

void PurgeRound::advance() {
  if (std::ranges::find(answers_, Answer::waiting) != answers_.end()) return;
  if (step_ == Step::list) {
    compare();
    // If one owner has a lower generation than the others, ask the owners to raise theirs even if
    // there is nothing to purge. If that owner was restored from an old disk, it refuses, which
    // reveals the restore. If it only missed a purge, it catches up. Until then, its records cannot
    // be used to replace damaged ones on other owners.
    if (!batch_.empty() || is_one_behind_) return ask(Step::raise);
  } else if (step_ == Step::raise && bystanders_ > 0 && !is_planted("purge skips fallbacks")) {
    return ask(Step::clear);
  } else if (step_ == Step::raise || step_ == Step::clear) {
    return ask(Step::apply);
  } else if (step_ == Step::apply && keep_foldable()) {
    return ask(Step::fold);
  }
  if (reach_.empty()) {
    step_ = reason_.empty() ? Step::done : Step::abandoned;
    return;
  }
  from_ = reach_;
  ask(Step::list);
}

/// Reduces the batch to the entries that may be folded. Returns false if there are none.
bool PurgeRound::keep_foldable() {
  std::vector<PurgeEntry> kept;
  for (const std::uint16_t entry : std::exchange(foldable_, {})) kept.push_back(batch_[entry]);
  if (kept.empty()) return false;
  batch_ = std::move(kept);
  return true;
}

/// Selects the records to purge: those that all owners have listed with the same content. The lists
/// may end at different keys, so only keys up to the end of the shortest list are compared.
void PurgeRound::compare() {
  batch_.clear();
  reach_.clear();
  struct Listed {
    std::size_t alike = 0;
    bool is_erased = false;
  };
  std::map<BytesView, Listed> listed;
  const PurgeListing* first = nullptr;
  std::size_t asked = 0;
  Generation greatest;
  for (std::size_t owner = 0; owner < owners_; ++owner) {
    if (answers_[owner] == Answer::left_out) continue;
    const PurgeListing& listing = listings_[owner];
    if (first == nullptr) first = &listing;
    ++asked;
    greatest = std::max(greatest, listing.generation);
    purged_ = std::max(purged_, listing.purged);
    if (listing.reach.empty()) continue;
    reach_ = reach_.empty() ? listing.reach : std::min(reach_, listing.reach);
  }
  if (first == nullptr) return;
  is_one_behind_ = false;
  for (std::size_t owner = 0; owner < owners_; ++owner) {
    if (answers_[owner] == Answer::left_out) continue;
    if (listings_[owner].generation < greatest) is_one_behind_ = true;
  }
  for (std::size_t owner = 0; owner < owners_; ++owner) {
    if (answers_[owner] == Answer::left_out) continue;
    for (const PurgeEntry& entry : listings_[owner].entries) {
      if (!reach_.empty() && entry.key >= reach_) break;
      const auto same = std::ranges::lower_bound(first->entries, entry.key, {}, &PurgeEntry::key);
      const bool is_alike = same != first->entries.end() && *same == entry;
      Listed& seen = listed[entry.key];
      if (is_alike) ++seen.alike;
      if (entry.what == wire::Purging::erase) seen.is_erased = true;
    }
  }
  for (const PurgeEntry& entry : first->entries) {
    const auto found = listed.find(entry.key);
    if (found == listed.end()) continue;
    const bool is_fold = entry.what == wire::Purging::fold;
    if (found->second.alike != asked && !(is_fold && is_planted("fold of unequal owners")))
      continue;
    if (is_fold) foldable_.push_back(static_cast<std::uint16_t>(batch_.size()));
    batch_.push_back(entry);
    listed.erase(found);
  }
  unequal_ += static_cast<std::uint64_t>(
      std::ranges::count_if(listed, [](const auto& each) { return each.second.is_erased; }));
  // The next batch of records must begin at a higher key, or the purge would never end. If it does
  // not, make the current batch the last one.
  if (!reach_.empty() && reach_ <= from_) reach_.clear();
  generation_ = Generation{greatest.value + 1};
}

}  // namespace coterie::transfer
