#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/error.h"
#include "base/histogram.h"

namespace coterie::bench {

/// The result of a probe. A probe measures the machine's speed without a database, as an upper
/// bound for a cluster's results.
struct ProbeResult {
  std::uint64_t operations = 0;
  double seconds = 0;
  Histogram latency;
  double server_cpu_seconds = 0;  // CPU time of the servers; 0 for probe_sync()

  [[nodiscard]] double rate() const {
    return seconds > 0 ? static_cast<double>(operations) / seconds : 0;
  }
  [[nodiscard]] double server_cpu_us() const {
    return operations == 0 ? 0 : server_cpu_seconds * 1e6 / static_cast<double>(operations);
  }
};

/// Makes an error from errno. `what` names the operation that has just failed.
[[nodiscard]] std::unexpected<Error> io(const std::string& what);

struct EchoOptions {
  std::size_t connections = 50;
  std::size_t pipeline = 1;
  std::size_t message_bytes = 128;
  std::chrono::milliseconds duration{2000};
};
/// Measures the speed of round trips between two threads over loopback TCP. In each turn, both
/// threads do one read and one write per connection, and nothing else.
[[nodiscard]] Result<ProbeResult> probe_echo(const EchoOptions& options);

struct SyncOptions {
  /// The directory for the probe's temporary file, which is removed afterwards.
  std::string directory = ".";
  std::size_t write_bytes = 4096;
  std::chrono::milliseconds duration{2000};
};
/// Repeatedly writes to a preallocated file, calling fdatasync after each write.
[[nodiscard]] Result<ProbeResult> probe_sync(const SyncOptions& options);

/// What the floor (bench/floor) can do: three processes that keep three copies with quorums of two.
struct FloorProbes {
  ProbeResult put;
  ProbeResult put_messages;  // a put without the log and its syncs
  ProbeResult get;
};

/// The results that `coterie-bench probe` prints.
struct Probed {
  ProbeResult echo;
  FloorProbes floor;
  ProbeResult sync;
};

}  // namespace coterie::bench
