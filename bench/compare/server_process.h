#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/error.h"

namespace coterie::bench {

/// A directory that is removed with everything in it when this object is destroyed.
class TemporaryDirectory {
 public:
  /// Creates a directory inside `below`, or inside the system's temp directory if `below` is empty.
  [[nodiscard]] static Result<TemporaryDirectory> make(const std::string& below);
  TemporaryDirectory(TemporaryDirectory&& other) noexcept : path_(std::move(other.path_)) {
    other.path_.clear();
  }
  TemporaryDirectory& operator=(TemporaryDirectory&&) = delete;
  TemporaryDirectory(const TemporaryDirectory&) = delete;
  ~TemporaryDirectory();

  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  explicit TemporaryDirectory(std::string path) : path_(std::move(path)) {}
  std::string path_;
};

/// A program that runs in the background until this object is destroyed. Start it from the main
/// thread: the kernel kills the program when the starting thread exits, which ensures that it never
/// outlives the benchmark.
class ServerProcess {
 public:
  /// Starts a program. `command` is the program's path followed by its arguments. The program's
  /// output is appended to the file `log`.
  [[nodiscard]] static Result<std::unique_ptr<ServerProcess>> start(
      const std::vector<std::string>& command, const std::string& log);
  ServerProcess(const ServerProcess&) = delete;
  ServerProcess& operator=(const ServerProcess&) = delete;
  /// Asks the program to exit and waits for it. Kills it after a timeout.
  ~ServerProcess();

  [[nodiscard]] int pid() const { return pid_; }
  [[nodiscard]] bool has_ended();
  /// Asks the program to exit without waiting for it, so that several can shut down in parallel.
  void ask_to_end();
  /// Returns the last part of the program's output, for error messages.
  [[nodiscard]] std::string last_words() const;

 private:
  ServerProcess(int pid, std::string log) : pid_(pid), log_(std::move(log)) {}
  int pid_;
  std::string log_;
  bool has_ended_ = false;
};

/// Returns the path of a program, or nullopt if it is not installed. A `name` that contains a slash
/// is treated as a path. Any other name is looked up in PATH, /usr/bin and /usr/sbin.
[[nodiscard]] std::optional<std::string> find_program(const std::string& name);
/// Returns the path of a file in the directory of the running program.
[[nodiscard]] std::string beside_this_program(const std::string& name);

/// Returns `count` distinct loopback ports that are free for both TCP and UDP. They are below the
/// ephemeral port range, so the kernel will not hand them to other programs.
[[nodiscard]] Result<std::vector<std::uint16_t>> free_ports(std::size_t count);

/// Returns true if a server on loopback accepts connections at this port.
[[nodiscard]] bool accepts(std::uint16_t port);
[[nodiscard]] bool all_accept(const std::vector<std::uint16_t>& ports);
/// Sends a request to a server on loopback. Returns the bytes that have arrived when `is_whole`
/// accepts them, or when the server closes the connection or is silent for two seconds.
[[nodiscard]] std::string ask_server(std::uint16_t port, std::string_view request,
                                     const std::function<bool(std::string_view)>& is_whole);
/// Sends a request without a body to an HTTP server on loopback, and returns the whole response.
/// `start` is the method and the path. Each line of `headers` ends with "\r\n".
std::string http_request(std::uint16_t port, const std::string& start, const std::string& headers);
/// Sends GET `path` to an HTTP server on loopback. Returns the body of its answer, or nullopt if
/// the status is not 200.
[[nodiscard]] std::optional<std::string> http_get(std::uint16_t port, const std::string& path,
                                                  const std::string& headers = {});

/// Waits until `is_ready` returns true. Fails if a server process exits first, or after a timeout
/// of `seconds`. The error message includes the end of a server's output.
[[nodiscard]] Result<void> wait_until_ready(
    const std::vector<std::unique_ptr<ServerProcess>>& processes,
    const std::function<bool()>& is_ready, double seconds);

}  // namespace coterie::bench
