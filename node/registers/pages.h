#pragma once

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "storage/register.h"

namespace coterie::registers {

/// Returns the stored record of a page, which may have another version, or empty bytes. An error
/// means that no owner has the page.
using PageSource = std::function<Result<Bytes>(const PageName& page)>;

/// One page of a register's tree. Only `height`, `entries` and `links` are used.
using Page = Register;

/// These functions return about how many bytes their argument takes when it is stored.
[[nodiscard]] std::size_t bytes_of(const RegisterEntry& entry);
[[nodiscard]] std::size_t bytes_of(const PageLink& link);
[[nodiscard]] std::size_t bytes_of(const Page& page);

/// The pages of one register while it is changed. This class loads pages, knows which ones have
/// changed, and can take changes back. PageTree decides what is in them.
class Pages {
 public:
  struct Options {
    BytesView key;            ///< the register's stored key
    std::uint64_t floor = 0;  ///< new pages get numbers and versions above this
    /// A majority of the owners has stored the pages up to this version as separate records. So
    /// these pages are removed from Register::held.
    std::uint64_t stored_through = 0;
    PageSource source;
  };

  /// Takes the tree out of `from`.
  Pages(Register& from, Options options);
  /// Moves the B-tree into `to`, with the changed pages in `to.held`. Call nothing else afterwards.
  void move_into(Register& to);

  [[nodiscard]] const Page& root() const { return root_.page; }
  /// Returns null if the page cannot be loaded. is_stuck() is true then.
  [[nodiscard]] const Page* read(const PageName& name, std::uint8_t height);
  /// Returns a page that was read before, so that the caller can change it.
  [[nodiscard]] Page& change(std::uint64_t number);
  [[nodiscard]] PageName add(Page page);
  /// Leaves a wide gap before the next page number, so that no number is used twice. After changes
  /// were lost, owners may still have pages whose numbers the register does not know.
  void skip_numbers() { last_number_ += 1U << 24; }
  /// Erases one page, but not the pages below it.
  void erase(std::uint64_t number) { change(number) = {}; }
  /// Notes that a page and all pages below it are unused. erase_dropped() erases them later.
  void drop(const DroppedPage& page) { dropped_.push_back(page); }
  /// Erases up to limits::register_step unused pages. This cannot be undone.
  void erase_dropped();
  /// The version that all changed pages get.
  [[nodiscard]] std::uint64_t version() const { return version_; }
  /// Returns a copy of `bytes` that lives as long as this object. Its size counts towards the
  /// memory limit of the current change.
  [[nodiscard]] BytesView keep(BytesView bytes);

  /// Ends the current change.
  void finish();
  /// Takes back everything since the last finish(), and forgets error().
  void undo();

  /// Returns true if the current change cannot go on, because of missing() or error().
  [[nodiscard]] bool is_stuck() const { return !missing_.empty() || error_.has_value(); }
  /// The pages that must be fetched from other owners.
  [[nodiscard]] const std::vector<PageName>& missing() const { return missing_; }
  [[nodiscard]] const std::optional<Error>& error() const { return error_; }
  void refuse(Error error) { error_ = std::move(error); }

  /// Returns the size of the pages that the current change has touched.
  [[nodiscard]] std::size_t change_bytes() const;
  /// Returns the size that Register::held would have after the finished changes.
  [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }
  /// Returns how many bytes the finished changes have loaded and written.
  [[nodiscard]] std::size_t work_bytes() const { return earlier_work_; }

 private:
  struct Slot {
    Page page;
    bool is_changed = false;
    bool is_saved = false;  // whether saved_ has this page as it was before the current change
  };

  [[nodiscard]] Slot& slot(std::uint64_t number) { return number == 0 ? root_ : slots_[number]; }
  [[nodiscard]] BytesView record_of(const PageName& name);
  void count_work(std::size_t bytes);

  Options options_;
  Slot root_;
  std::map<std::uint64_t, Slot> slots_;  // by page number
  std::vector<HeldPage> held_;
  std::vector<DroppedPage> dropped_;
  std::uint64_t version_;
  std::uint64_t last_number_;
  std::forward_list<Bytes> kept_;
  std::vector<std::pair<Slot*, Slot>> saved_;
  std::size_t finished_drops_;  // the size of dropped_ before the current change
  std::size_t held_bytes_ = 0;
  std::size_t work_ = 0;
  std::size_t earlier_work_ = 0;
  std::vector<PageName> missing_;
  std::optional<Error> error_;
};

}  // namespace coterie::registers
