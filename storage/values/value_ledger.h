#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/error.h"
#include "storage/table/table.h"
#include "storage/values/packer.h"

/// What the space `meta` says about value files (docs/reference/storage-formats.md). These entries
/// are committed together with the references that they describe.
namespace coterie::value_ledger {

/// The use of one file. The figures only decide when the file is inspected. No byte is given up
/// because of them.
struct Account {
  std::uint64_t live_bytes = 0;
  std::uint64_t dead_bytes = 0;  // since the last inspection

  /// How much of a file is dead. A file at one level is also at all lower levels.
  enum class Dead : std::uint8_t { some, an_eighth_of_live, as_much_as_live };
  static constexpr std::array levels = {Dead::some, Dead::an_eighth_of_live, Dead::as_much_as_live};

  [[nodiscard]] bool has(Dead level) const;
  void on_death(std::uint64_t bytes);
  [[nodiscard]] Bytes encode() const;
};
using Accounts = std::map<std::uint64_t, Account>;

[[nodiscard]] Bytes account_key(std::uint64_t file);
[[nodiscard]] Result<Accounts> read_accounts(const Table& table);

/// A list has the names of the values that one commit has put into a file. `offset` is that of any
/// of them.
[[nodiscard]] Bytes list_key(std::uint64_t file, std::uint64_t offset);
[[nodiscard]] Bytes encode_list(const std::vector<ValueName>& names);
/// The names point into `bytes`. Errors: corrupt, unsupported_version.
[[nodiscard]] Result<std::vector<ValueName>> decode_list(BytesView bytes);
/// Returns each list of a file, encoded, with its key in `meta`. Any thread may call this.
[[nodiscard]] Result<std::vector<std::pair<Bytes, Bytes>>> read_lists(const Table& table,
                                                                      std::uint64_t file);
/// Makes an encoded list of all values in a file by reading the whole table. It can stand in for
/// damaged lists. Any thread may call this.
[[nodiscard]] Result<Bytes> list_by_scan(const Table& table, std::uint64_t file);

}  // namespace coterie::value_ledger
