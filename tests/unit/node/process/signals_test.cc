#include "node/process/signals.h"

#include <doctest/doctest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <condition_variable>
#include <cstdlib>

namespace coterie::signals_test {

namespace {

/// A clock that the test moves while another thread reads it.
class SharedClock final : public Clock {
 public:
  [[nodiscard]] Instant now() const override { return Instant(now_.load()); }
  [[nodiscard]] WallTime wall_now() const override { return {}; }
  void advance(Duration by) { now_ = now_.load() + by; }

 private:
  std::atomic<Duration> now_{std::chrono::hours(1)};
};

/// Counts the calls of a function on another thread. The test can wait for them.
class Calls {
 public:
  void note() {
    const std::scoped_lock lock(mutex_);
    ++count_;
    changed_.notify_all();
  }
  void wait_for(int count) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return count_ >= count; });
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  int count_ = 0;
};

struct Process {
  SharedClock clock;
  NoLog log;
  Calls reopened;
  Calls stopped;
  Signals signals{clock, log, [this] { reopened.note(); }};

  void serve() {
    signals.serve([this] { stopped.note(); });
  }
};

/// Runs `body` in a separate process and returns the exit code.
template <class Body>
int exit_code_of(Body body) {
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(30);  // ends a process that hangs
    {
      Process process;
      body(process);
    }
    std::_Exit(77);
  }
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}

void send(int signal) {
  ::kill(::getpid(), signal);
}

}  // namespace

TEST_CASE("signals that mean nothing here end nothing, and SIGTERM still stops") {
  CHECK(exit_code_of([](Process& process) {
          process.serve();
          for (const int stray : {SIGUSR1, SIGUSR2, SIGPIPE, SIGXFSZ, SIGHUP}) send(stray);
          process.reopened.wait_for(1);
          send(SIGTERM);
          process.stopped.wait_for(1);
        }) == 77);
}

TEST_CASE("a second SIGINT ends the process at once, unless it is the same press") {
  CHECK(exit_code_of([](Process& process) {
          process.serve();
          send(SIGINT);
          process.stopped.wait_for(1);
          process.clock.advance(std::chrono::milliseconds(900));
          send(SIGINT);
          process.stopped.wait_for(2);
          process.clock.advance(std::chrono::milliseconds(100));
          send(SIGINT);
          process.stopped.wait_for(3);
        }) == 128 + SIGINT);
}

TEST_CASE("a process that does not serve yet has nothing to finish") {
  CHECK(exit_code_of([](Process& process) {
          send(SIGTERM);
          process.stopped.wait_for(1);
        }) == 0);
}

TEST_CASE("once the service has ended SIGTERM changes nothing") {
  CHECK(exit_code_of([](Process& process) {
          process.serve();
          process.signals.end_service();
          send(SIGTERM);
          send(SIGHUP);
          process.reopened.wait_for(1);
        }) == 77);
}

}  // namespace coterie::signals_test
