#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <utility>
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

  /// Adds a borrowed register, like those of the read set. If `root` is not null, the draft moves
  /// from it, and does not decode the entry's record. All arguments must outlive this object.
  void lend(BytesView partition_key, const ReadEntry& entry, Register* root = nullptr);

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
  /// Returns needs() without a copy. This object must not be used afterwards.
  [[nodiscard]] Needs take_needs() { return std::move(needs_); }
  /// Returns true if the current change, or an earlier one, has missed a register or a page.
  [[nodiscard]] bool is_guessing() const;
  /// Returns true if a flush lies between the home's round and a register that was opened.
  [[nodiscard]] bool spans_flush() const { return spans_flush_; }
  /// Returns the size of the writes and the changed pages of the finished changes.
  [[nodiscard]] std::size_t finished_bytes() const { return finished_bytes_; }
  /// Returns the writes of the finished changes.
  [[nodiscard]] std::vector<RegisterDecision> decisions(std::uint64_t holder) const;

  /// Calls `visit` with the partition key and the draft of each opened register.
  void for_each(const std::function<void(const Bytes&, Draft&)>& visit);

 private:
  struct Other {
    const ReadEntry* read = nullptr;    // null for a guess
    Register* root = nullptr;           // see lend()
    std::unique_ptr<Draft> draft = {};  // null until the register is opened
    bool is_open = false;               // true if the current change uses it
    std::size_t journal_bytes = 0;      // the size of the journal before the current change
    std::size_t noted_pages = 0;        // how many of its missing pages are in needs_
  };
  using Entry = std::pair<const BytesView, Other>;

  [[nodiscard]] std::unique_ptr<Draft> make_draft(const Other& other);
  void close(Entry& entry);

  Draft& home_;
  BytesView home_key_;
  // The borrowed registers and the guesses. The key of a guess points into needs_.
  std::map<BytesView, Other> others_;
  std::vector<Entry*> open_;
  Needs needs_;
  std::size_t borrowed_ = 0;
  std::size_t guesses_ = 0;
  std::size_t finished_bytes_ = 0;
  bool spans_flush_ = false;
};

}  // namespace coterie::registers
