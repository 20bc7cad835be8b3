#include "client/tool/guarded_program.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>

namespace coterie::tool {
namespace {

[[noreturn]] void become(const std::vector<char*>& words, pid_t parent, bool has_terminal) {
  if (!has_terminal) setpgid(0, 0);
  std::signal(SIGPIPE, SIG_DFL);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(1);  // the parent died before the prctl() call
  execvp(words[0], words.data());
  const int error = errno;
  dprintf(STDERR_FILENO, "coterie: cannot run %s: %s\n", words[0], std::strerror(error));
  _exit(error == ENOENT ? 127 : 126);
}

}  // namespace

GuardedProgram::GuardedProgram(const std::vector<std::string>& words)
    : has_terminal_(isatty(STDIN_FILENO) != 0) {
  std::vector<char*> pointers;
  pointers.reserve(words.size() + 1);
  for (const auto& word : words) pointers.push_back(const_cast<char*>(word.c_str()));
  pointers.push_back(nullptr);
  const pid_t self = getpid();
  process_ = fork();
  if (process_ == 0) become(pointers, self, has_terminal_);
  if (process_ < 0) {
    std::fprintf(stderr, "coterie: cannot start a process: %s\n", std::strerror(errno));
    exit_code_ = 126;
    return;
  }
  // The child process calls setpgid(), too, in become(). So the process group exists no matter
  // whether the parent or the child runs first.
  if (!has_terminal_) setpgid(process_, process_);
}

std::optional<int> GuardedProgram::exit_code() {
  int status = 0;
  if (!exit_code_ && waitpid(process_, &status, WNOHANG) == process_) {
    exit_code_ = WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
  }
  return exit_code_;
}

void GuardedProgram::send(int signal) const {
  if (process_ > 0) ::kill(has_terminal_ ? process_ : -process_, signal);
}

}  // namespace coterie::tool
