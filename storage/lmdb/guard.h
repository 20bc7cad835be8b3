#pragma once

#include <lmdb.h>

#include <atomic>
#include <csetjmp>

/// LMDB trusts its pages. A damaged page can fail an assertion or make LMDB follow a wild pointer,
/// and a bad sector under a map raises SIGBUS in any reader. A guarded read gets an error instead.
/// Otherwise a merge, which reads every page, would end the process again after each start.
namespace coterie::lmdb {

/// Where a fault continues while this thread is in guarded().
inline thread_local sigjmp_buf* fault_exit = nullptr;

/// Installs handlers for SIGBUS, SIGSEGV and SIGFPE (LMDB divides by the stored page size). They
/// pass a fault outside guarded() on to the handler that was there before.
void catch_faults();
/// Makes the assertions of an environment leave guarded().
void catch_assertions(MDB_env* environment);

/// Runs `call`, which reads mapped pages, and returns its result. Returns `after_fault` after a
/// fault. `call` must hold no lock, and no object with a destructor.
template <class Outcome, class Call>
Outcome guarded(Outcome after_fault, const Call& call) {
  sigjmp_buf exit;
  if (sigsetjmp(exit, 0) != 0) {
    fault_exit = nullptr;
    return after_fault;
  }
  fault_exit = &exit;
  std::atomic_signal_fence(std::memory_order_seq_cst);
  const Outcome outcome = call();
  std::atomic_signal_fence(std::memory_order_seq_cst);
  fault_exit = nullptr;
  return outcome;
}

/// The same for a call that returns an error code of LMDB.
template <class Call>
int guarded(const Call& call) {
  return guarded(MDB_CORRUPTED, call);
}

}  // namespace coterie::lmdb
