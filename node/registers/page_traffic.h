#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "base/codec.h"
#include "node/registers/pages.h"
#include "ring/transition/place_quorum.h"

/// The pages of one register on their way between a coordinator and the owners. Pages travel in
/// steps of limited size. An answer names its page by the page's index in the step.
namespace coterie::registers {

/// A page that all owners shall send or store.
struct PageOrder {
  Bytes key;
  Bytes record;  ///< empty if the owners shall send the page
};

/// Gets pages that this node lacks. One owner with the right version is enough, because a version
/// of a page has only one content.
class PageFetch {
 public:
  enum class State : std::uint8_t { waiting, done, failed };

  [[nodiscard]] std::vector<PageOrder> begin(BytesView key, std::span<const PageName> missing,
                                             transition::Places owners);
  [[nodiscard]] State on_page(BytesView key, std::size_t place, std::size_t index,
                              BytesView record);
  [[nodiscard]] State on_refused(std::size_t place);
  /// Returns a fetched page, or empty bytes. Errors: corrupt, if no owner has this version. A newer
  /// version may just have replaced it, so the error counts only if another round needs it too.
  [[nodiscard]] Result<Bytes> find(const PageName& page) const;
  void describe(ByteWriter& writer) const;

 private:
  struct Wanted {
    PageName page;
    transition::Places lacking = 0;  // the owners that have answered without this version
  };
  [[nodiscard]] State state() const;

  std::vector<Wanted> wanted_;
  transition::Places owners_ = 0;
  transition::Places refused_ = 0;
  std::map<PageName, Bytes> fetched_;
  std::set<PageName> gone_;
};

/// Makes the owners store a register's held pages as separate records. Each page overwrites its
/// earlier version, so the register's contents must already be chosen.
class PageStoring {
 public:
  PageStoring() = default;
  PageStoring(BytesView key, const Register& contents);

  /// Returns the pages of the next step, or none if all are stored.
  [[nodiscard]] std::vector<PageOrder> next_step();
  /// Returns true if this owner has now stored all pages of the step.
  [[nodiscard]] bool on_stored(std::size_t place, std::size_t index);
  /// Returns an upper bound for the versions of these pages.
  [[nodiscard]] std::uint64_t through() const { return through_; }
  void describe(ByteWriter& writer) const;

 private:
  std::vector<PageOrder> left_;
  std::vector<transition::Places> stored_at_;  // for each page of the step
  std::uint64_t through_ = 0;
};

}  // namespace coterie::registers
