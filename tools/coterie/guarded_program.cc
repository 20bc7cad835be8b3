#include "tools/coterie/guarded_program.h"

#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <thread>
#include <utility>

#include "tools/coterie/process_tree.h"

namespace coterie::tool {

GuardedProgram::GuardedProgram(const std::vector<std::string>& words)
    : strangers_(children_of(getpid())) {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0) return;
  // If the caller has left SIGCHLD ignored, the kernel discards exit codes.
  std::signal(SIGCHLD, SIG_DFL);
  // If the guard is killed, its children become children of this process.
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  guard_ = fork();
  if (guard_ == 0) {
    close(ends[0]);
    become_guard(ends[1], words, before);
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  close(ends[1]);
  link_ = ends[0];
}

GuardedProgram::~GuardedProgram() {
  if (link_ >= 0) close(link_);
  if (has_guard()) waitpid(guard_, nullptr, 0);
}

void GuardedProgram::tell(const GuardOrder& order) const {
  const int error = errno;
  send(link_, &order, sizeof order, MSG_NOSIGNAL | MSG_DONTWAIT);
  errno = error;
}

GuardReport GuardedProgram::wait() {
  GuardReport report;
  ssize_t size = 0;
  // ECONNRESET only says that the guard has left orders unread. Its report may still follow.
  do {
    size = recv(link_, &report, sizeof report, 0);
  } while (size < 0 && (errno == EINTR || errno == ECONNRESET));
  waitpid(std::exchange(guard_, -1), nullptr, 0);
  if (size > 0) return report;
  kill_orphans();
  std::fprintf(stderr, "coterie: the program is ended, because its lock-guard was killed\n");
  return {.exit_code = 128 + SIGKILL};
}

void GuardedProgram::kill_orphans() const {
  while (sees_children()) {
    auto orphans = children_of(getpid());
    std::erase_if(orphans, [this](pid_t each) { return std::ranges::count(strangers_, each) > 0; });
    if (orphans.empty()) return;
    signal_trees(orphans, SIGKILL);
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
    for (const pid_t orphan : orphans) waitpid(orphan, nullptr, WNOHANG);
  }
}

}  // namespace coterie::tool
