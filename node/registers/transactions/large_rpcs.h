#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "node/registers/transactions/rpcs.h"

/// The RPCs that only large changes send, and the functions that they run.
namespace coterie::registers {

/// Like the RPC `lock`. If the ticket is 0, the register is the home and chooses the ticket.
[[nodiscard]] Result<Bytes> run_large_lock(Draft& draft, BytesView arguments);
/// Shows that the lock's holder is alive.
[[nodiscard]] Result<Bytes> run_renew(Draft& draft, BytesView arguments);
/// Gives names to new pages, and has them stored. They count as unused until a commit links them.
[[nodiscard]] Result<Bytes> run_store(Draft& draft, BytesView arguments);
/// Stores the decisions at the home. Answers nothing if it is too late for that.
[[nodiscard]] Result<Bytes> run_commit(Draft& draft, BytesView arguments);

/// The conditions under which a large change can commit. The home states them when it is locked.
struct LargeTerms {
  std::uint64_t ticket = 0;
  std::uint64_t flushes = 0;  ///< see Draft::flushes()
};
/// Consumes the beginning of the answer to run_large_lock(). A ReadEntry follows.
[[nodiscard]] LargeTerms read_terms(BytesView& answer);

/// The names that run_store() has given to consecutive pages of a Graft.
struct StoredPages {
  std::size_t first_index = 0;
  std::size_t count = 0;
  PageName first_name;  ///< further pages have the next numbers, and the same version
};
/// Returns nullopt if the lock is gone.
[[nodiscard]] std::optional<StoredPages> read_stored(BytesView answer);

[[nodiscard]] Bytes renew_arguments(std::uint64_t holder);
/// `pages` is Graft::Part::pages. If the change `grows`, full owners refuse them.
[[nodiscard]] Bytes store_arguments(std::uint64_t holder, bool grows, std::size_t first_index,
                                    BytesView pages);
[[nodiscard]] Bytes commit_arguments(std::uint64_t holder, const LargeTerms& terms,
                                     std::span<const RegisterDecision> decisions);

}  // namespace coterie::registers
