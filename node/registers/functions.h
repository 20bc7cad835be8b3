#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/bytes.h"
#include "base/error.h"
#include "base/wire/batch.h"
#include "node/registers/draft.h"

namespace coterie::registers {

/// A function that atomically reads and updates the records of one partition key, through a Draft.
/// It must depend only on the Draft and its arguments, because it may run several times for one
/// request. If a page of the register is missing or a limit is reached, the Draft's reads return
/// nothing from then on (Draft::is_stuck()). The function must still terminate safely.
struct Function {
  std::string_view name;
  /// Runs the function and returns the reply for the client. On an error, the caller discards the
  /// function's writes.
  Result<Bytes> (*run)(Draft& draft, BytesView arguments);
  /// Returns true if a call with these arguments changes nothing, so that a read is enough.
  bool (*only_reads)(BytesView arguments);
  /// The part that the function plays in transactions (transactions/rpcs.h).
  enum class Role : std::uint8_t {
    plain,    ///< waits while the register is locked
    passing,  ///< runs although the register is locked, and before the other calls of its round
    settling,
    locking,
  };
  Role role = Role::plain;
  /// True if the function may run only when all members of the cluster know transactions.
  bool needs_transactions = false;
  bool callers_say_goodbye = true;  ///< false if its callers never call `goodbye_function`
  /// The right that a native client needs to call the function.
  enum class Right : std::uint8_t {
    node,          ///< no client may call it, not even in a cluster without accounts
    admin,         ///< the role `admin`
    write_bucket,  ///< the role `write` for the whole bucket
    write,         ///< the role `write` for the partition key
    read,          ///< the role `read` for the partition key
    of_steps,      ///< `read` or `write`, as the steps in its arguments demand
  };
  Right right = Right::node;
  /// The format of the arguments, for code outside the function.
  enum class Form : std::uint8_t { opaque, batch, transact, lock };
  Form form = Form::opaque;
  bool keeps_records = false;  ///< true if no call changes or removes a record
  bool is_restore = false;     ///< true if it writes a backup's records; it needs a staging bucket
  bool ends_caller = false;    ///< true if a call makes the register forget the caller
  /// How a bucket that evicts treats the calls.
  enum class Pacing : std::uint8_t {
    paced,    ///< its lookups count as uses, and its changes wait while eviction is behind
    unpaced,  ///< it never waits, because its transaction holds locks
    unseen,   ///< it is background work, so its lookups are no uses
  };
  Pacing pacing = Pacing::paced;
};

/// The name of the function with which a client says that it has ended (Outcomes::end()).
inline constexpr std::string_view goodbye_function = "goodbye";

/// Looks up a function by name in the list in functions.cc, and then in `more`. Returns null if it
/// is not found.
[[nodiscard]] const Function* find_function(std::string_view name,
                                            std::span<const Function> more = {});
/// Like find_function(), but an unknown name gets a row without `run`. A node may have to pass such
/// a call on to a node of a newer release.
[[nodiscard]] const Function& describe_function(std::string_view name,
                                                std::span<const Function> more);
/// Returns the steps in the arguments of a call; those of a batch have no partition keys. Returns
/// nullopt if the function takes no steps, or if the arguments are malformed.
[[nodiscard]] std::optional<wire::Transact> steps_of(const Function& function, BytesView arguments);

}  // namespace coterie::registers
