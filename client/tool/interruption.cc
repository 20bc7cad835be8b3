#include "client/tool/interruption.h"

#include <csignal>
#include <cstdio>
#include <initializer_list>

namespace coterie::tool {
namespace {

// The number of the last signal that arrived, or 0 if none has. It is global, because a signal
// handler can reach only global variables.
volatile std::sig_atomic_t arrived = 0;

void set_handler(void (*handler)(int)) {
  for (const int signal : {SIGINT, SIGTERM}) {
    struct sigaction action {};
    sigaction(signal, nullptr, &action);
    // If the parent process has set the signal to be ignored, leave it so. Shells do this for
    // commands that a script runs in the background.
    if (action.sa_handler == SIG_IGN) continue;
    action = {};
    action.sa_handler = handler;
    action.sa_flags = static_cast<int>(SA_RESETHAND);
    sigaction(signal, &action, nullptr);
  }
}

}  // namespace

Interruption::Interruption() {
  set_handler([](int signal) { arrived = signal; });
}

Interruption::~Interruption() {
  set_handler(SIG_DFL);
}

int Interruption::signal() const {
  return arrived;
}

void Interruption::end_by(int signal) {
  std::fflush(stdout);
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

}  // namespace coterie::tool
