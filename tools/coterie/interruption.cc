#include "tools/coterie/interruption.h"

#include <poll.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <initializer_list>
#include <thread>

namespace coterie::tool {
namespace {

// The number of the last signal that arrived, or 0 if none has. It is global, because a signal
// handler can reach only global variables.
std::atomic<int> arrived = 0;

constexpr std::chrono::milliseconds stalled_errors_time{3000};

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

void Interruption::guard_against_stalled_errors() {
  // The thread is never joined, because the program's last message can block too.
  std::thread([] {
    pollfd errors{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
    while (arrived == 0 || ::poll(&errors, 1, stalled_errors_time.count()) != 0) {
      std::this_thread::sleep_for(stalled_errors_time / 10);
    }
    std::raise(arrived);
  }).detach();
}

void Interruption::end_by(int signal) {
  std::fflush(stdout);
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

}  // namespace coterie::tool
