#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/env/posix/system.h"
#include "bench/machine/probe.h"
#include "bench/machine/synced_file.h"

namespace coterie::bench {

std::unexpected<Error> io(const std::string& what) {
  return fail(ErrorCode::io, what + ": " + std::strerror(errno));
}

Result<ProbeResult> probe_sync(const SyncOptions& options) {
  auto file = SyncedFile::make(options.directory);
  if (!file) return std::unexpected(file.error());
  const std::string data(std::clamp<std::size_t>(options.write_bytes, 1, SyncedFile::file_bytes),
                         'p');
  const SystemClock clock;
  const Instant begun = clock.now();
  ProbeResult result;
  for (Instant now = begun; now - begun < options.duration; ++result.operations) {
    if (auto synced = file->append(data); !synced) return std::unexpected(synced.error());
    const Instant ended = clock.now();
    result.latency.add(ended - now);
    now = ended;
  }
  result.seconds = std::chrono::duration<double>(clock.now() - begun).count();
  return result;
}

}  // namespace coterie::bench
