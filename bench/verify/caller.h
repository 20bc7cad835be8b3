#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/random.h"
#include "bench/verify/http_client.h"
#include "bench/verify/recorder.h"
#include "client/client.h"

namespace coterie::bench::verify {

/// The keys of one part of a workload. All clients of that workload share it.
struct Area {
  std::uint16_t index = 0;  ///< in History::parts
  std::string name{};
  std::string bucket{};
  bool is_last_write_wins = false;
  bool has_sets = false;
  client::Quorum r{};
  client::Quorum w{};
  std::atomic<std::uint64_t> steps = 0;
  std::atomic<Value> writes = 0;
};

/// Where a client leaves its session for the next client that comes by.
struct SessionShelf {
  std::mutex mutex;
  std::string token;
  std::uint32_t number = 0;    ///< of the session on the shelf
  std::uint32_t sessions = 0;  ///< how many have begun
};

/// The values of a key that a client knows, and the context that covers them.
struct Known {
  Area* area = nullptr;
  std::uint32_t key = 0;
  client::Context context{};
  std::vector<Value> values{};
};

/// One client of a workload. It makes one request at a time, and records each.
struct Caller {
  std::variant<client::Client, HttpClient> port;
  Recorder& recorder;
  SessionShelf& shelf;
  Random random;
  std::uint32_t number = 0;  ///< Operation::client
  bool is_final = false;     ///< true when all writes have ended
  std::uint64_t requests = 0;
  client::Session session{};
  std::optional<Known> kept{};  ///< an old context for a later write

  /// Lets the SDK follow the ring. It has no thread of its own.
  void poll() {
    if (auto* sdk = std::get_if<client::Client>(&port)) sdk->poll({});
  }

  /// Goes on with the token of the last HTTP answer. The SDK updates a session by itself.
  void take_token() {
    auto* http = std::get_if<HttpClient>(&port);
    const auto token = http != nullptr ? http->take_token() : std::nullopt;
    // A session that loses its token reads as a new one would, and the check then reports that.
    if (token) session = client::Session::resume(*token).value_or(client::Session::begin());
  }

  /// Calls `send` with the port, and records it as `operation`. After a success, `note` first adds
  /// the answer to the operation. Returns the recorded operation.
  template <class Send, class Note>
  Operation record(const Area& area, Operation operation, const Send& send, const Note& note) {
    ++requests;
    operation.part = area.index;
    operation.client = number;
    operation.is_final = is_final;
    operation.start = recorder.now();
    const auto answer = std::visit(send, port);
    operation.end = recorder.now();
    if (const auto* http = std::get_if<HttpClient>(&port)) operation.route = http->route();
    take_token();
    if (answer) {
      note(operation, *answer);
    } else {
      const bool is_in_doubt = operation.is_write() && client::in_doubt(answer.error());
      operation.outcome = is_in_doubt ? Outcome::unknown : Outcome::failed;
      operation.error = answer.error().code;
    }
    recorder.add(operation, answer ? "" : answer.error().message);
    return operation;
  }
};

}  // namespace coterie::bench::verify
