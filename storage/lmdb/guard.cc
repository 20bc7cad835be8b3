#include "storage/lmdb/guard.h"

#include <csignal>
#include <mutex>

namespace coterie::lmdb {
namespace {

struct sigaction& earlier_action(int signal) {
  static struct sigaction of_bus {};
  static struct sigaction of_segv {};
  static struct sigaction of_fpe {};
  if (signal == SIGFPE) return of_fpe;
  return signal == SIGBUS ? of_bus : of_segv;
}

extern "C" void on_memory_fault(int signal, siginfo_t* facts, void* /*context*/) {
  const bool was_sent = facts->si_code <= 0;
  if (fault_exit != nullptr && !was_sent) siglongjmp(*fault_exit, 1);
  // After the return, the faulting instruction runs again and reaches the earlier handler.
  ::sigaction(signal, &earlier_action(signal), nullptr);
  if (was_sent) ::raise(signal);
}

extern "C" void on_failed_assertion(MDB_env* /*environment*/, const char* /*what*/) {
  if (fault_exit != nullptr) siglongjmp(*fault_exit, 1);
}

}  // namespace

void catch_faults() {
  static std::mutex mutex;
  const std::scoped_lock lock(mutex);
  for (const int signal : {SIGBUS, SIGSEGV, SIGFPE}) {
    struct sigaction action {};
    ::sigaction(signal, nullptr, &action);
    if (action.sa_sigaction == on_memory_fault) continue;
    earlier_action(signal) = action;
    action = {};
    action.sa_sigaction = on_memory_fault;
    // The jump does not restore the signal mask, so the handler must not block the signal.
    action.sa_flags = SA_SIGINFO | SA_NODEFER | SA_ONSTACK;
    ::sigaction(signal, &action, nullptr);
  }
}

void catch_assertions(MDB_env* environment) {
  mdb_env_set_assert(environment, on_failed_assertion);
}

}  // namespace coterie::lmdb
