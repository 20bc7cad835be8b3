#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace coterie::sim {

/// A transaction that reads lists, and appends its own number to some of them. A list is a text
/// such as "3,17,4,". The number of a transaction is its index in the history.
struct ListTransaction {
  struct Use {
    Bytes key;
    bool appends = false;
    std::optional<Bytes> seen = {};  ///< the list after the transaction, if the client was told
  };
  std::vector<Use> uses;  ///< at most one for each key
  std::uint64_t begin = 0;
  std::uint64_t end = std::numeric_limits<std::uint64_t>::max();  ///< when the client was answered
  bool is_refused = false;  ///< the client was told that nothing was executed
};

/// Returns what a transaction appends.
[[nodiscard]] inline Bytes list_element(std::size_t transaction) {
  return std::to_string(transaction) + ",";
}
[[nodiscard]] std::vector<std::size_t> elements_of_list(BytesView list);

/// Returns what keeps a history from being strictly serializable, or an empty string. `lists` has
/// each list after all transactions. The lists show the order of the writes, so no search is
/// needed: that order, the reads and real time must form no cycle. This is the method of Elle
/// (Kingsbury and Alvaro, 2020).
[[nodiscard]] std::string judge_lists(const std::vector<ListTransaction>& history,
                                      const std::map<Bytes, Bytes>& lists);

}  // namespace coterie::sim
