#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "node/registers/draft.h"
#include "node/registers/transactions/rpcs.h"

namespace coterie::registers {

/// Returns a draft of a borrowed register. The entry must outlive it.
[[nodiscard]] std::unique_ptr<Draft> draft_of(const ReadEntry& entry, Draft::Options options);
/// Makes a borrowed draft that lacks pages miss further ones, if each run has found only a few.
void want_spare_pages(Draft& draft, const ReadEntry& entry);

/// The drafts that Draft::other() returns while functions run at a transaction's home. A register
/// that is not borrowed yet gets an empty draft, which is called a *guess*.
class OtherDrafts {
 public:
  /// Serves `home`, which has the partition key `home_key`. All arguments must outlive this object.
  OtherDrafts(Draft& home, BytesView home_key, const ReadSet& read_set);
  OtherDrafts(const OtherDrafts&) = delete;
  OtherDrafts& operator=(const OtherDrafts&) = delete;
  ~OtherDrafts() { home_.set_others(nullptr); }

  [[nodiscard]] Draft& open(BytesView partition_key);
  [[nodiscard]] bool announce(BytesView partition_key);

  // These three functions are those of Draft, for all drafts that the current change has opened.
  [[nodiscard]] Result<void> check_change() const;
  void finish();
  void undo();
  [[nodiscard]] bool has_written() const;

  /// Returns the registers and pages that the ended changes have missed. If there are any, the
  /// results of these changes mean nothing.
  [[nodiscard]] const Needs& needs() const { return needs_; }
  /// Returns true if the current change, or an earlier one, has missed a register or a page.
  [[nodiscard]] bool is_guessing() const;
  /// Returns true if a flush lies between the home's round and a register that was opened.
  [[nodiscard]] bool spans_flush() const { return spans_flush_; }
  /// Returns the size of the writes and the changed pages of the finished changes.
  [[nodiscard]] std::size_t finished_bytes() const { return finished_bytes_; }
  /// Returns the writes of the finished changes.
  [[nodiscard]] std::vector<RegisterDecision> decisions(std::uint64_t holder) const;

  /// Calls `visit` with the partition key and the draft of each opened register.
  void for_each(const std::function<void(const Bytes&, Draft&)>& visit) {
    for (const auto& [partition_key, other] : others_) visit(partition_key, *other.draft);
  }

 private:
  struct Other {
    std::unique_ptr<Draft> draft;
    bool is_open = false;           // true if the current change uses it
    std::size_t journal_bytes = 0;  // the size of the journal before the current change
    std::size_t noted_pages = 0;    // how many of its missing pages are in needs_
  };
  using Entry = std::pair<const Bytes, Other>;

  [[nodiscard]] std::unique_ptr<Draft> make_draft(BytesView partition_key);
  void close(Entry& entry);

  Draft& home_;
  BytesView home_key_;
  const ReadSet& read_set_;
  std::map<Bytes, Other, std::less<>> others_;
  std::vector<Entry*> open_;
  Needs needs_;
  std::size_t guesses_ = 0;
  std::size_t finished_bytes_ = 0;
  bool spans_flush_ = false;
};

}  // namespace coterie::registers
