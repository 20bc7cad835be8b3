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

/// Transfers the pages of one register between a coordinator and the owners. Pages are sent in
/// batches of limited size, called steps. An answer names its page by the index in the batch.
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
  /// version may just have replaced it, so the error is final only if a retry needs the same
  /// version.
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

/// Makes the owners store the pages in Register::held as separate records. Each page overwrites its
/// earlier version, so a majority must already have accepted the register's new contents.
class PageStoring {
 public:
  PageStoring() = default;
  PageStoring(BytesView key, const Register& contents);

  /// Returns the next batch of pages to store, or none if all are stored.
  [[nodiscard]] std::vector<PageOrder> next_step();
  /// Returns true if this owner has now stored all pages from the last next_step().
  [[nodiscard]] bool on_stored(std::size_t place, std::size_t index);
  /// Returns an upper bound for the versions of these pages.
  [[nodiscard]] std::uint64_t through() const { return through_; }
  void describe(ByteWriter& writer) const;

 private:
  std::vector<PageOrder> left_;
  // For each page from the last next_step(), the owners that have stored it.
  std::vector<transition::Places> stored_at_;
  std::uint64_t through_ = 0;
};

}  // namespace coterie::registers
