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
/// batches of limited size, called steps. Each reply identifies a page by its index in the batch.
namespace coterie::registers {

/// A request to all owners to either return or store one page.
struct PageOrder {
  Bytes key;
  Bytes record;  ///< the page to store, or empty to fetch the page from the owners
};

/// Fetches the register pages that this node lacks. One owner with the right version is enough,
/// because a given version of a page is identical on all owners.
class PageFetch {
 public:
  enum class State : std::uint8_t { waiting, done, failed };

  [[nodiscard]] std::vector<PageOrder> begin(BytesView key, std::span<const PageName> missing,
                                             transition::Places owners);
  [[nodiscard]] State on_page(BytesView key, std::size_t place, std::size_t index,
                              BytesView record);
  [[nodiscard]] State on_refused(std::size_t place);
  /// Returns the page, or empty bytes if it has not been fetched. Fails with `corrupt` if no owner
  /// has this version of the page. The page may just have been overwritten by a newer version, so
  /// the error is permanent only if a retry still needs the same version.
  [[nodiscard]] Result<Bytes> find(const PageName& page) const;
  void describe(ByteWriter& writer) const;

 private:
  struct Wanted {
    PageName page;
    transition::Places lacking = 0;  // owners that replied but lack this version of the page
  };
  [[nodiscard]] State state() const;

  std::vector<Wanted> wanted_;
  transition::Places owners_ = 0;
  transition::Places refused_ = 0;
  std::map<PageName, Bytes> fetched_;
  std::set<PageName> gone_;
};

/// Moves a register's changed pages out of its main record (Register::held), by asking the owners
/// to store each page as a record of its own. This overwrites the old version of the page, so use
/// this class only after a majority has accepted the register's new contents.
class PageStoring {
 public:
  PageStoring() = default;
  PageStoring(BytesView key, const Register& contents);

  /// Returns the next batch of pages to store, or none if all are stored.
  [[nodiscard]] std::vector<PageOrder> next_step();
  /// Records that the owner at `place` has stored page `index` of the batch that next_step() last
  /// returned. Returns true if that owner has now stored the whole batch.
  [[nodiscard]] bool on_stored(std::size_t place, std::size_t index);
  /// Returns an upper bound on the versions of the pages being stored.
  [[nodiscard]] std::uint64_t through() const { return through_; }
  void describe(ByteWriter& writer) const;

 private:
  std::vector<PageOrder> left_;
  // For each page in the current batch, the set of owners that have stored it.
  std::vector<transition::Places> stored_at_;
  std::uint64_t through_ = 0;
};

}  // namespace coterie::registers
