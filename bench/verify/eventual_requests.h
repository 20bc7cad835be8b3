#pragma once

#include <cstdint>
#include <optional>

#include "bench/verify/caller.h"

/// The requests for keys that hold siblings, the winner of last write wins, or the members of a
/// set. Each function records its request.
namespace coterie::bench::verify {

struct WriteManner {
  Reach reach = Reach::usual;
  /// The write replaces all that the key has. It needs can_omit_context().
  bool lacks_context = false;
  /// The change of a set begins with a read. If true, that read has R = 1.
  bool reads_one_owner = false;
};

[[nodiscard]] client::Key key_of(const Area& area, std::uint32_t key);
/// Returns true if the caller's port offers this write without a context.
[[nodiscard]] bool can_omit_context(const Caller& caller, const Area& area, Action action);

std::optional<Known> read_key(Caller& caller, Area& area, std::uint32_t key,
                              Reach reach = Reach::usual);
/// Replaces or deletes the known values. In a set, adds a new member or removes a known one.
/// Returns what the client knows after a put.
std::optional<Known> write_key(Caller& caller, const Known& known, Action action,
                               WriteManner manner = {});

/// In a linearizable bucket: replaces the known value, and changes another key at the same moment.
void write_in_transaction(Caller& caller, const Known& known, Action action);
/// Reads the group of `key` by a range, or by a query for one of its tags.
void read_group(Caller& caller, Area& area, std::uint32_t key, Action action);
/// Deletes the group of `key` as a range. Returns true if that is acknowledged in full.
bool delete_group(Caller& caller, Area& area, std::uint32_t key, Reach reach = Reach::usual);

}  // namespace coterie::bench::verify
