#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/address.h"
#include "base/bytes.h"
#include "base/error.h"
#include "base/instant.h"
#include "client/options.h"
#include "tools/coterie/outage.h"

namespace coterie {
class Tls;
}

namespace coterie::tool {

using Words = std::vector<Bytes>;

/// An answer in RESP2.
struct Answer {
  enum class Kind : std::uint8_t { missing, null, error, value, in_doubt };

  Kind kind = Kind::missing;
  Bytes text = {};
  std::int64_t number = 0;
  std::vector<Answer> items = {};
  /// True if an earlier try of the command may have taken effect.
  bool is_repeat = false;

  [[nodiscard]] bool is_error() const { return kind == Kind::error; }
  // These functions return an empty answer if there is no such item.
  [[nodiscard]] const Answer& operator[](std::size_t index) const;
  /// Looks into a list of names and values.
  [[nodiscard]] const Answer& field(BytesView name) const;
};

/// A blocking connection to a Redis server, or to one of the Redis ports of a cluster.
///
/// The functions fail with `unavailable` if a connection breaks or the server says "try again".
/// They fail with `unauthenticated` or `read_only` if all further commands would be refused. Other
/// errors of the server are answers.
class Server {
 public:
  struct Options {
    std::vector<Address> addresses = {};
    /// If there are node ids, a server gets the password and commands only if it has one of them.
    std::vector<std::string> node_ids = {};
    std::shared_ptr<Tls> tls = {};
    client::Account account = {};
    Patience patience = Patience(Duration());
    /// If true, a command whose outcome is unknown is repeated only when it can no longer run.
    bool waits_out_doubt = false;
  };

  explicit Server(Options options);
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;
  ~Server();

  /// Tries each address once, until one accepts the connection and the log-in.
  [[nodiscard]] Result<void> connect();
  /// Chooses the database of all later commands. Errors: also `unknown_bucket` if the server has
  /// no such database, and `refused` if it gives another reason.
  [[nodiscard]] Result<void> select(std::uint32_t database);

  /// Sends the commands together, and repeats them if necessary. A repeat must do no harm.
  [[nodiscard]] Result<std::vector<Answer>> ask_all(std::span<const Words> commands);
  /// Like ask_all(), but a command that may have run is not repeated. Its answer is `in_doubt`.
  [[nodiscard]] Result<std::vector<Answer>> ask_at_most_once(std::span<const Words> commands);
  [[nodiscard]] Result<Answer> ask(const Words& command);
  /// Sends the commands together, and never repeats them.
  [[nodiscard]] Result<std::vector<Answer>> ask_once(std::span<const Words> commands);
  /// Calls `work` again if it fails with `unavailable`, while the patience lasts.
  [[nodiscard]] Result<void> repeat(const std::function<Result<void>()>& work) const;

  [[nodiscard]] bool is_stopped() const { return options_.patience.is_interrupted(); }

 private:
  class Link;

  /// Fails with `refused` if the server is not one of the nodes.
  Result<void> check_identity();
  Result<void> log_in();
  /// Sends the commands whose answers are missing.
  Result<void> exchange(std::span<const Words> commands, std::span<Answer> answers);
  void wait_out_doubt(const Error& cause) const;

  Options options_;
  std::size_t next_address_ = 0;
  std::uint32_t database_ = 0;
  std::unique_ptr<Link> link_;
};

/// Returns the time of this machine in milliseconds since 1970.
[[nodiscard]] std::uint64_t wall_ms();

}  // namespace coterie::tool
